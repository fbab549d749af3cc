/** Records a call's requests to other AWS services, and replays their responses in repeats. That includes mocked clients. */

import { Readable } from "node:stream";
import { type Attempt, currentAttempt } from "./attempt.js";
import { clientsAndPrototypes } from "./constructors.js";
import { interceptSend } from "./intercept.js";
import { plain } from "./results.js";
import { isObject, isPlain } from "./values.js";

export interface Exchange {
  operation: string;
  input: string;
  /** Returns a new copy of the response, since the code may change or consume it. */
  respond: Promise<() => unknown>;
}

const READ = /^(Batch|Admin)?(Get|List|Describe|Head|Query|Scan|Search|Receive|Lookup|Select|Decrypt|Assume)/;

/** It is called for each call, to get in front of the test's present mocks. Returns functions that undo it. */
export function watchServices(): (() => void)[] {
  const isPrototype = (owner: object) => Object.hasOwn(owner, "constructor");
  return [...clientsAndPrototypes()]
    .filter(([owner, service]) => !/^dynamodb/.test(service) && (isPrototype(owner) || Object.hasOwn(owner, "send")))
    .map(([owner, service]) => interceptSend(owner, (args, proceed) => send(service, args, proceed)));
}

/** Makes a call of a mock function that stands for the `send` of a client. */
export function sendToService(client: object, args: unknown[], proceed: () => unknown): unknown {
  const name = /^(\w+)Client$/.exec(client.constructor?.name ?? "")?.[1] ?? "AWS";
  const isOurs = name.startsWith("DynamoDB") || Reflect.get(client, "config")?.serviceId?.startsWith?.("DynamoDB");
  return isOurs ? proceed() : send(name.toLowerCase(), args, proceed);
}

function send(service: string, args: unknown[], proceed: () => unknown): unknown {
  const attempt = currentAttempt();
  if (!attempt) return proceed();
  if (typeof args.at(-1) === "function") {
    attempt.obstacle = "services";
    return attempt.role ? undefined : proceed();
  }
  const command = args[0] as { input?: unknown };
  const operation = command.constructor.name.replace(/^_|Command$/g, "");
  const parameters = plain(command.input);
  if (!READ.test(operation)) attempt.messages.push({ service, operation, parameters });
  const input = JSON.stringify(parameters);
  if (attempt.role) return replay(attempt, operation, input);
  const respond = attempt.track(async () => copier(await proceed()));
  attempt.call.exchanges.push({ operation, input, respond });
  return respond.then((copy) => copy());
}

async function replay(attempt: Attempt, operation: string, input: string): Promise<unknown> {
  const similar = attempt.call.exchanges.filter((each) => each.operation === operation);
  const unused = similar.filter((each) => !attempt.replayed.has(each));
  const exchange = [...unused, ...similar].find((each) => each.input === input) ?? unused[0] ?? similar.at(-1);
  if (exchange) {
    attempt.replayed.add(exchange);
    return (await exchange.respond)();
  }
  if (READ.test(operation)) attempt.obstacle = "services";
  return { $metadata: { httpStatusCode: 200 } }; // such as a message that only an error path sends
}

async function copier(response: unknown): Promise<() => unknown> {
  const body = (response as { Body?: unknown } | undefined)?.Body;
  if (!(body instanceof Readable)) return () => copyOf(response);
  const bytes = Buffer.concat((await body.toArray()).map((each) => Buffer.from(each)));
  const methods = {
    transformToString: async (encoding?: BufferEncoding) => bytes.toString(encoding),
    transformToByteArray: async () => new Uint8Array(bytes),
    transformToWebStream: () => Readable.toWeb(Readable.from(bytes)),
  };
  return () => ({ ...(response as object), Body: Object.assign(Readable.from(bytes), methods) });
}

function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOf);
  if (!isObject(value) || !isPlain(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, copyOf(each)]));
}
