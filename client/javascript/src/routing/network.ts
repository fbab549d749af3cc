/** Redirects the DynamoDB requests that `sdk.ts` has not seen, and blocks all connections to AWS. */

import http from "node:http";
import https from "node:https";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import { CALLER_HEADER } from "../callers/header.js";
import { passesThrough } from "../settings.js";
import { patch, shared } from "./shared.js";
import { watchUnseenClients } from "./unseen.js";

/** `path` is that of a Unix socket. */
export interface Address {
  host?: string | undefined;
  port?: unknown;
  path?: string | undefined;
}

const AWS_HOST = /\.(amazonaws\.com(\.cn)?|amazonaws\.eu|api\.aws|on\.aws|api\.amazonwebservices\.com\.cn)\.?$/i;
const DYNAMODB_HOST = /(^|\.)(streams-)?(dynamodb|ddb)(-fips)?\./i;
const TARGET = /^DynamoDB(Streams)?_\d+\./;

/** The DynamoDB endpoint of setup code. No name in this domain can be resolved. */
export const NOWHERE = "no-dynamodb-outside-tests.trinamo.invalid";

export function patchConnections(): void {
  patch(net.Socket.prototype, "connect", guarded);
}

export function patchNetwork(): void {
  patch(http, "request", redirected);
  patch(https, "request", redirected);
  patchConnections();
  watchUnseenClients();
  syncBuiltinESMExports();
}

/** AWS's SDKs call `request` with options and a callback. */
function redirected(request: typeof http.request): typeof http.request {
  return function (this: unknown, ...args: unknown[]) {
    const options = args[0] as http.RequestOptions | undefined;
    const headers = Object.fromEntries(
      Object.entries(options?.headers ?? {}).map(([name, value]) => [name.toLowerCase(), String(value)]),
    );
    const { file } = shared;
    if (file) file.sandbox.isUsed = true;
    const isOurs = TARGET.test(headers["x-amz-target"] ?? "") && !(CALLER_HEADER in headers);
    if (!file || !options || !isOurs || file.passesThrough(options.hostname ?? options.host ?? "", options.port)) {
      return Reflect.apply(request, this, args);
    }
    const changed = { method: "POST", agent: false, headers: file.headers(headers, file.caller()) };
    return Reflect.apply(shared.request, http, [file.server.origin, changed, args[1]]);
  };
}

/** All clients end here, also `fetch` and HTTP/2. Mocked requests pass, because they connect to nothing. */
function guarded(connect: net.Socket["connect"]): net.Socket["connect"] {
  return function (this: net.Socket, ...args: unknown[]) {
    if (shared.file) shared.file.sandbox.isUsed = true;
    const { host, port } = addressIn(args);
    const refusal = !isMocked(this) && refusalOf({ host, port });
    if (!refusal) return Reflect.apply(connect, this, args);
    return Reflect.apply(connect, this, [{ host, port, lookup: failingWith(new Error(`trinamo: ${refusal}`)) }]);
  };
}

/**
 * nock and MSW replace the `connect` of a socket, and mark it. If no mock fits, they connect another socket,
 * which has only the mark, and move its handle to the first one.
 */
export function isMocked(socket: object): boolean {
  return (
    Object.hasOwn(socket, "connect") &&
    Object.getOwnPropertySymbols(socket).some((symbol) => symbol.description === "kPatched")
  );
}

function refusalOf({ host = "", port }: Address): string | undefined {
  if (isBlocked({ host, port })) {
    return `a test may not connect to ${host}. Mock that service, or add the host to "trinamo.passThrough" in package.json.`;
  }
  // Reporters run in the same process as setup code, and may use other services of AWS.
  const { setupSettings } = shared;
  const isAtAws = AWS_HOST.test(host) && DYNAMODB_HOST.test(host);
  const isRefused =
    host === NOWHERE || (isAtAws && !shared.file && setupSettings && !passesThrough(setupSettings, host, port));
  if (!isRefused) return undefined;
  return 'code outside the test files may not use DynamoDB. Create tables in beforeAll, or with "trinamo.init" in package.json.';
}

/** Reads the arguments of a socket's `connect`. */
export function addressIn(args: unknown[]): Address {
  const [first, second] = args.flat(); // `net.connect` passes its arguments as one list
  if (typeof first === "string" && Number.isNaN(Number(first))) return { path: first };
  const given = typeof first === "object" ? (first ?? {}) : { port: first, host: second };
  const { host, port, path } = given as Record<string, unknown>;
  const textOf = (value: unknown) => (typeof value === "string" && value) || undefined;
  return { host: textOf(host), port, path: textOf(path) };
}

export function isBlocked({ host, port }: Address): boolean {
  return !!host && AWS_HOST.test(host) && shared.file?.passesThrough(host, port) === false;
}

/** The socket fails as after a failed lookup of the name, for which every client is prepared. */
export function failingWith(error: Error): net.LookupFunction {
  return (_host, _options, done) => void Promise.resolve().then(() => done(error, ""));
}
