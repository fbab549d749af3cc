/** Hooks into `send` of the AWS SDK, where the line that sends a request is still on the stack. */

import { type Output, resultOf, resultOfError, type Sent } from "../request-log.js";
import type { TestFile } from "../test-file.js";
import type { RetryConfig } from "./retries.js";
import { patch, shared } from "./shared.js";

interface Request {
  hostname: string;
  port?: number | undefined;
  headers: Record<string, string>;
  body?: unknown;
}
type Handler = (args: { request: Request }) => Promise<unknown>;

interface MiddlewareStack {
  add(middleware: (next: Handler) => Handler, options: object): void;
  remove(name: string): void;
}

interface Command {
  middlewareStack?: MiddlewareStack;
}

interface Client {
  middlewareStack?: MiddlewareStack;
  config?: RetryConfig & { serviceId?: string; credentials?: () => Promise<object> };
  /** With a callback, it returns nothing. */
  send(this: Client, command: Command, ...rest: unknown[]): Promise<unknown> | undefined;
}

// Each package may have its own copy of the base class.
const CLIENTS: Record<string, string> = {
  "client-dynamodb": "DynamoDBClient",
  "lib-dynamodb": "DynamoDBDocumentClient",
  "client-dynamodb-streams": "DynamoDBStreamsClient",
};
const MIDDLEWARE = "trinamo";
const RESULT_MIDDLEWARE = "trinamoResult";
const PLACEHOLDER = { accessKeyId: "trinamo", secretAccessKey: "trinamo" };
const off = async () => false;
const placeholder = async () => PLACEHOLDER;

/** Takes a package of the SDK. `network.ts` catches the requests of a bundled copy. */
export function patchSdk(name: string, exports: Record<string, unknown>): void {
  const prototype = (exports[CLIENTS[name] ?? ""] as { prototype?: object } | undefined)?.prototype;
  const base: Client | undefined = prototype && Object.getPrototypeOf(prototype);
  if (base?.send) patch(base, "send", routed); // a mock of the SDK has none
}

function routed(send: Client["send"]): Client["send"] {
  return function (command, ...rest) {
    const { file } = shared;
    const stack = stackOf(this, command);
    if (!file || !stack || !this.config?.serviceId?.startsWith("DynamoDB")) return send.call(this, command, ...rest);
    // A provider might ask SSO or STS. A client of a host that passes through needs its own keys.
    if (!file.settings.passThrough?.length) this.config.credentials = placeholder;
    // The SDK rejects these together with an endpoint.
    Object.assign(this.config, { useFipsEndpoint: off, useDualstackEndpoint: off });
    file.sandbox.isUsed = true;
    file.mocks?.noteSent(command);
    const caller = file.caller();
    const restoreTables = file.dynamoose.prepare(command);
    let sent: Sent | undefined;
    const middleware = (next: Handler): Handler => {
      return async (args) => {
        const request = await redirect(args.request, file, caller, restoreTables);
        if (request !== args.request) {
          if (this.config) file.clients.add(this.config);
          sent = file.log.note(file.sender(), args.request.headers, request.body);
        }
        return next({ ...args, request });
      };
    };
    // This step comes after signing, and is repeated for each retry. A document command adds its stack twice.
    stack.add(middleware, { name: MIDDLEWARE, step: "deserialize", priority: "low", override: true });
    const first = { name: RESULT_MIDDLEWARE, step: "deserialize", priority: "high", override: true };
    stack.add((next) => notingResult(next, () => sent), first);
    try {
      // With options, a client does not use the middleware that it has cached for an earlier command.
      const [options, callback] = typeof rest[0] === "function" ? [{}, rest[0]] : [rest[0] ?? {}, rest[1]];
      const perform = () => send.call(this, command, options, callback);
      const response =
        file.repeater && !callback ? file.repeater.send(this.config, command, caller, perform) : perform();
      return response && !file.running ? file.sandbox.trackSetup(response) : response;
    } finally {
      stack.remove(MIDDLEWARE);
      stack.remove(RESULT_MIDDLEWARE);
    }
  };
}

/**
 * `next` includes the SDK's parser. `entry` returns the log's entry for the latest attempt.
 *
 * An `await` would add a frame to the stack of each error, and push the test's line out of its ten frames.
 */
function notingResult(next: Handler, entry: () => Sent | undefined): Handler {
  return (args) =>
    Promise.resolve(next(args)).then(
      (response) => {
        const sent = entry();
        if (sent) sent.result = resultOf(sent.operation, (response as { output?: Output }).output ?? {});
        return response;
      },
      (error) => {
        const sent = entry();
        if (sent) sent.result = resultOfError(error);
        throw error;
      },
    );
}

/** An early document command ignores its own stack. That of the client can serve, since `send` reads it before it returns. */
function stackOf(client: Client, command?: Command): MiddlewareStack | undefined {
  const isEarly = command?.middlewareStack && "inputKeyNodes" in command && !("clientCommand" in command);
  return isEarly ? client.middlewareStack : command?.middlewareStack;
}

async function redirect(
  request: Request,
  file: TestFile,
  caller: string,
  restoreTables?: () => Promise<unknown>,
): Promise<Request> {
  if (file.passesThrough(request.hostname, request.port)) return request;
  await file.sandbox.open();
  await restoreTables?.();
  file.sandbox.isUsed = true; // a retry may come after the reset
  const { protocol, hostname, port } = file.server;
  return Object.assign(Object.create(Object.getPrototypeOf(request)), request, {
    protocol,
    hostname,
    port: Number(port) || undefined,
    path: "/",
    headers: file.headers(request.headers, caller),
  });
}
