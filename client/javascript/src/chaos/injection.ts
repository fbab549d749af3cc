/** Makes a call of each request that a test sends with Fastify's `inject`, which bypasses the HTTP server. */

import { channel } from "node:diagnostics_channel";
import { asOneCall } from "../callers/calls.js";
import { shared } from "../routing/shared.js";
import { context, currentAttempt } from "./attempt.js";
import { intercept } from "./intercept.js";
import type { Repeater } from "./repeater.js";
import { responseOf } from "./results.js";
import { routeOf } from "./servers.js";
import { isObject, isPlain } from "./values.js";
import { leaveUnwrapped } from "./wrappers.js";

interface App {
  inject: object;
  ready(): PromiseLike<unknown>;
}

interface Options {
  method?: string;
  url?: unknown;
  path?: unknown;
  payload?: unknown;
  body?: unknown;
  payloadAsStream?: boolean;
  signal?: unknown;
  autoStart?: boolean;
}

interface Injected {
  statusCode: number;
  body: string;
  headers: object;
}

type Inject = (options: unknown) => PromiseLike<Injected>;

const LISTENER = Symbol.for("trinamo.listener");
const newApps = channel("fastify.initialization");

/** Replaces an earlier listener, since Jest loads this package for each file. */
export function watchInjection(): void {
  const earlier = Reflect.get(newApps, LISTENER);
  const listener = (message: unknown) => watch((message as { fastify: App }).fastify);
  newApps.subscribe(listener);
  if (earlier) newApps.unsubscribe(earlier);
  Reflect.set(newApps, LISTENER, listener);
}

function watch(app: App): void {
  intercept(app, "inject", (proceed, args) => {
    if (currentAttempt() || typeof context.getStore() === "string") return proceed(args);
    const repeater = shared.file?.repeater;
    const options = typeof args[0] === "string" ? { url: args[0] } : args[0];
    if (!repeater?.takesExchange || args.length > 1 || !canRepeat(options)) return asOneCall(() => proceed(args));
    const inject = ((given) => proceed([given])) as Inject;
    return callUnlessChained(
      () => call(repeater, app, inject, options),
      () => asOneCall(() => inject(options)),
    );
  });
  leaveUnwrapped(app.inject);
}

/** A stream can be read only once, and a signal ends only one request. */
function canRepeat(options: unknown): options is Options {
  if (!isObject(options)) return false;
  const { payload, body = payload, payloadAsStream, signal, autoStart } = options as Options;
  const isWhole = !isObject(body) || isPlain(body) || Array.isArray(body) || Buffer.isBuffer(body);
  return isWhole && !payloadAsStream && !signal && autoStart !== false;
}

/** `inject` returns a builder that sends its request on the next tick. A test may await it, or go on as with `.headers()`. */
function callUnlessChained(makeCall: () => object, makeBuilder: () => object): object {
  let chosen: object | undefined;
  process.nextTick(() => {
    chosen ??= makeCall();
  });
  const get = (_: object, name: string | symbol) => {
    chosen ??= name in Promise.prototype ? makeCall() : makeBuilder();
    const member = Reflect.get(chosen, name);
    return typeof member === "function" ? member.bind(chosen) : member;
  };
  return new Proxy({}, { get });
}

async function call(repeater: Repeater, app: App, inject: Inject, options: Options): Promise<Injected | undefined> {
  await app.ready(); // the start of plugins is no part of the call
  let own: Injected | undefined;
  const target = async (given: unknown) => {
    const response = await inject(given);
    own ??= response;
    return responseOf(response.statusCode, response.body, response.headers);
  };
  const url = options.url ?? options.path;
  const entry = `${options.method ?? "GET"} ${typeof url === "string" ? routeOf(url) : "*"}`;
  await repeater.enterExchange({ entry, target, self: undefined, args: [options] });
  return own;
}
