/** Records a call's requests to other AWS services, and replays their responses in repeats. That includes mocked clients. */

import { createRequire } from "node:module";
import { Readable } from "node:stream";
import { type Attempt, currentAttempt } from "./attempt.js";
import { intercept } from "./intercept.js";
import { plain } from "./results.js";
import { isObject, isPlain, tryRead } from "./values.js";

export interface Exchange {
  operation: string;
  input: string;
  /** Returns a new copy of the response, since the code may change or consume it. */
  respond: Promise<() => unknown>;
}

const PACKAGE = /@aws-sdk\/client-(?!dynamodb)[a-z\d-]+/g;
const DYNAMO_PACKAGE = /@aws-sdk\/(?:client|lib)-dynamodb(?!-)/g;
const DYNAMO_CLIENTS = ["DynamoDB", "DynamoDBClient", "DynamoDBDocument", "DynamoDBDocumentClient"];
const READ = /^(Batch|Admin)?(Get|List|Describe|Head|Query|Scan|Search|Receive|Lookup|Select|Decrypt|Assume)/;

/** The names of the services, by the prototypes of their clients. */
const services = new Map<object, string>();

/** The prototypes of DynamoDB's clients. One has its own `send` only if that is a mock. */
export const dynamoClients = new Set<object>();

/** Notes the clients that a module imports. */
export function findClients(path: string, source: string): void {
  for (const name of new Set(source.match(DYNAMO_PACKAGE))) {
    const prototypes = DYNAMO_CLIENTS.map((key) => tryRead(() => createRequire(path)(name)[key].prototype));
    for (const each of prototypes.filter(isObject)) dynamoClients.add(each);
  }
  for (const name of new Set(source.match(PACKAGE))) {
    const exports = tryRead(() => createRequire(path)(name)) ?? {};
    for (const key of Object.keys(exports).filter((each) => /^[A-Z]\w*Client$/.test(each))) {
      if (exports[key]?.prototype?.send) services.set(exports[key].prototype, name.replace("@aws-sdk/client-", ""));
    }
  }
}

/** It is called for each call, to get in front of the test's present mocks. Returns functions that undo it. */
export function watchServices(mocked: Iterable<object>): (() => void)[] {
  const owners = new Map(services);
  for (const client of mocked) {
    const service = services.get(Object.getPrototypeOf(client));
    if (service) owners.set(client, service);
  }
  return [...owners].map(([owner, service]) =>
    intercept(owner, "send", (proceed, args) => {
      const attempt = currentAttempt();
      if (!attempt) return proceed(args);
      if (typeof args.at(-1) === "function") {
        attempt.obstacle = "services";
        return attempt.role ? undefined : proceed(args);
      }
      const command = args[0] as { input?: unknown };
      const operation = command.constructor.name.replace(/^_|Command$/g, "");
      const parameters = plain(command.input);
      if (!READ.test(operation)) attempt.messages.push({ service, operation, parameters });
      const input = JSON.stringify(parameters);
      if (attempt.role) return replay(attempt, operation, input);
      const respond = attempt.track(async () => copier(await proceed(args)));
      attempt.call.exchanges.push({ operation, input, respond });
      return respond.then((copy) => copy());
    }),
  );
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
