/**
 * Makes a call of each request that a test sends to an HTTP server in its own process, as with supertest.
 *
 * The test's own request and its repeats all reach the server through a `Link`. So the server's code runs in the async
 * context of the attempt, and the guards against side effects apply as for a function. The test's connection gets the
 * response after the examination.
 */

import http, { type IncomingMessage, type ServerResponse } from "node:http";
import { PassThrough } from "node:stream";
import zlib from "node:zlib";
import { asOneCall } from "../callers/calls.js";
import { shared } from "../routing/shared.js";
import { type Attempt, context, currentAttempt, realTimers } from "./attempt.js";
import { intercept } from "./intercept.js";
import { type Addresses, addressesOf, Link } from "./link.js";
import type { Repeater } from "./repeater.js";
import { responseOf } from "./results.js";
import { tryRead } from "./values.js";

/** The argument of the call. The server may vary it. */
interface Sent {
  method: string;
  url: string;
  body: string | Buffer;
}

/** Only the test's own attempt has one. */
interface TestSide {
  response: ServerResponse;
  hold(incoming: IncomingMessage, attempt: Attempt | undefined): void;
}

const BODY_MAX = 1 << 20; // of a request
const STREAM_MS = 2_000; // a response that takes longer after its headers may never end
const OF_CONNECTION = /^(connection|keep-alive|transfer-encoding|expect)$/i;
const DECODERS: Record<string, (bytes: Buffer) => Buffer> = {
  gzip: zlib.gunzipSync,
  deflate: zlib.inflateSync,
  br: zlib.brotliDecompressSync,
};

const attempts = new WeakMap<object, Attempt | undefined>();

export function watchServers(): void {
  intercept(http.Server.prototype, "emit", (proceed, args, server) => {
    const [event, request, response] = args as [string, IncomingMessage, ServerResponse];
    if (event !== "request" || !request?.socket) return proceed(args);
    const attempt = attempts.get(request.socket);
    if (attempt) return context.run(attempt, proceed, args);
    const repeater = shared.file?.repeater;
    if (attempts.has(request.socket) || !mayBeCall(request) || !repeater?.takesExchange)
      return asOneCall(() => proceed(args));
    relay(repeater, server as http.Server, request, response).catch(() => response.destroy());
    return true;
  });
}

/** A request of the AWS SDK is for a server that stands in for another service. */
function mayBeCall({ headers }: IncomingMessage): boolean {
  return Number(headers["content-length"] ?? 0) <= BODY_MAX && !headers["amz-sdk-invocation-id"];
}

async function relay(repeater: Repeater, server: http.Server, request: IncomingMessage, response: ServerResponse) {
  const { method = "GET", url = "/", rawHeaders } = request;
  const addresses = addressesOf(request.socket);
  const bytes = await bodyOf(request);
  const isText = Buffer.from(bytes.toString()).equals(bytes);
  const sent: Sent = { method, url, body: isText ? bytes.toString() : bytes };
  let release = () => {};
  const hold: TestSide["hold"] = (incoming, attempt) => {
    release = holdResponse(incoming, response, attempt);
  };
  const target = async (given: unknown) => {
    const test = currentAttempt()?.role ? undefined : { response, hold };
    return exchange(server, given as Sent, rawHeaders, addresses, test);
  };
  await repeater.enterExchange({ entry: `${method} ${routeOf(url)}`, target, self: undefined, args: [sent] });
  release();
}

/** Returns the function that passes the response on. A stream is passed on early, and its call gets no repeat. */
function holdResponse(incoming: IncomingMessage, response: ServerResponse, attempt: Attempt | undefined): () => void {
  const held = incoming.pipe(new PassThrough({ highWaterMark: 2 ** 30 }));
  const release = () => {
    realTimers.clearTimeout(timer);
    if (response.headersSent) return;
    response.writeHead(incoming.statusCode ?? 500, incoming.statusMessage, forwarded(incoming.rawHeaders));
    if (!incoming.complete) response.flushHeaders();
    held.pipe(response);
  };
  const isEventStream = incoming.headers["content-type"]?.startsWith("text/event-stream");
  const releaseStream = () => {
    if (incoming.complete) return;
    if (attempt) attempt.obstacle ||= "blocked";
    release();
  };
  const timer = realTimers.setTimeout(releaseStream, isEventStream ? 0 : STREAM_MS);
  return release;
}

function exchange(server: http.Server, sent: Sent, raw: string[], addresses: Addresses, test?: TestSide) {
  const attempt = currentAttempt();
  const [client, accepted] = Link.open(addresses);
  attempts.set(accepted, attempt);
  const hasBody = raw.some((each, at) => at % 2 === 0 && /^(content-length|transfer-encoding)$/i.test(each));
  const length = hasBody ? ["Content-Length", String(Buffer.byteLength(sent.body))] : [];
  const headers = [...forwarded(raw, "content-length"), ...length];
  const options = { method: sent.method, path: sent.url, headers, createConnection: () => client };
  return new Promise((resolve, reject) => {
    const hangUp = () => reject(new Error("the client has closed its connection"));
    if (attempt?.role) Object.assign(attempt, { onCrash: reject, onEnd: hangUp });
    test?.response.on("close", () => {
      if (attempt) attempt.obstacle ||= "blocked";
      hangUp();
    });
    server.emit("connection", accepted);
    const request = shared.request(options as unknown as http.RequestOptions, (incoming) => {
      test?.hold(incoming, attempt);
      const decode = DECODERS[incoming.headers["content-encoding"] ?? ""];
      const textOf = (bytes: Buffer) => (tryRead(() => decode?.(bytes)) ?? bytes).toString();
      bodyOf(incoming).then(
        (bytes) => resolve(responseOf(incoming.statusCode, textOf(bytes), incoming.headers)),
        reject,
      );
    });
    request.on("error", reject).end(sent.body);
  }).finally(() => client.destroy());
}

function bodyOf(message: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  return new Promise((resolve, reject) => {
    message.on("data", (each) => chunks.push(each)).on("error", reject);
    message.on("end", () => resolve(Buffer.concat(chunks)));
  });
}

/** Both lists have names and values by turns. */
function forwarded(raw: string[], alsoDropped = ""): string[] {
  const isKept = (name = "") => !OF_CONNECTION.test(name) && name.toLowerCase() !== alsoDropped;
  return raw.filter((_, at) => isKept(raw[at - (at % 2)]));
}

/** A part with a digit may be a generated ID, and the name of a call must be the same in every run. */
export function routeOf(url: string): string {
  return (url.split("?")[0] ?? "").replace(/[^/]+/g, (part) => (/\d/.test(part) && !/^v\d$/.test(part) ? "*" : part));
}
