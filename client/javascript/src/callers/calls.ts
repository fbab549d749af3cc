/**
 * Groups the requests of a test into calls. A call is one entry from test code into the code under test.
 *
 * 1. If the test's frame is running, the test is entering the code right now. That begins a call, unless the code sends
 *    several requests before its first `await`.
 * 2. A later request finds its call in the async context, also if calls overlap or the stack has lost the test.
 * 3. If the code awaits something before its first request, only the place where the test waits identifies the call.
 * 4. The test is not on the stack of an HTTP server. There, each request to the server is a call.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import type { Frame } from "./frames.js";

interface Call {
  id: string;
  owner: Calls;
  /** The line of the test. */
  origin: string;
  /** The functions under test that have sent its requests, and their callers. */
  functions: Set<string>;
}

const CALLS_MAX = 10_000; // `find` knows no later call of a test

const context = new AsyncLocalStorage<Call>();

const exchanges = new AsyncLocalStorage<{ call?: Call }>();

/** Runs the listeners of an HTTP server for one request. */
export function asOneCall<T>(handle: () => T): T {
  return exchanges.run({}, handle);
}

const lineOf = (frame?: Frame) => (frame ? `${frame.path}:${frame.line}` : "unknown");
const placeOf = (frames: Frame[]) => frames.map((each) => `${lineOf(each)}:${each.column}:${each.branch}`).join();
const functionOf = (frame?: Frame) => `${frame?.path}:${frame?.name}`;

/** The calls of one test. */
export class Calls {
  readonly #counts = new Map<string, number>();
  readonly #awaited = new Map<string, Call>();
  readonly #all: Call[] = [];
  #entering: { call: Call; place: string; stacks: Set<string> } | undefined;

  get count(): number {
    return this.#all.length;
  }

  /** Returns the id of the call to which a request of the code under test belongs. */
  identify(frames: Frame[]): string {
    const boundary = frames.findIndex((frame) => frame.isTestCode);
    const [code, test] = boundary < 0 ? [frames, []] : [frames.slice(0, boundary), frames.slice(boundary)];
    const call = test[0]?.isWaiting === false ? this.#entered(code, test) : this.#continued(code, test);
    for (const frame of code) call.functions.add(functionOf(frame));
    return call.id;
  }

  /** Returns the id of the first call from a line of the test in which a function has run. An empty line matches all. */
  find(origin: string, entry: Frame): string | undefined {
    const matches = (call: Call) => !origin || [origin, "unknown"].includes(call.origin);
    return this.#all.find((call) => matches(call) && call.functions.has(functionOf(entry)))?.id;
  }

  #entered(code: Frame[], test: Frame[]): Call {
    const [place, stack] = [placeOf(test), placeOf(code)];
    // The same stack twice is a loop. With `map`, the stack shows whether the loop is the test's.
    const isNext = test.some((each) => each.iterates) && !code.some((each) => each.iterates);
    if (this.#entering?.place !== place || (isNext && this.#entering.stacks.has(stack))) {
      this.#entering = { call: this.#begin(test), place, stacks: new Set() };
      context.enterWith(this.#entering.call);
      void Promise.resolve().then(() => {
        this.#entering = undefined;
      });
    }
    this.#entering.stacks.add(stack);
    return this.#entering.call;
  }

  #continued(code: Frame[], test: Frame[]): Call {
    const exchange = exchanges.getStore();
    if (exchange && !test[0]) {
      if (exchange.call?.owner !== this) exchange.call = this.#begin(test);
      return exchange.call;
    }
    // The test inherits the context of its last call, so the context alone does not prove that the call goes on.
    const call = context.getStore();
    if (call?.owner === this) {
      if (!test[0] || call.origin === lineOf(test[0]) || call.functions.has(functionOf(code.at(-1)))) return call;
    }
    const place = placeOf(test);
    const awaited = this.#awaited.get(place) ?? this.#begin(test);
    this.#awaited.set(place, awaited);
    return awaited;
  }

  #begin(test: Frame[]): Call {
    const origin = lineOf(test[0]);
    const count = (this.#counts.get(origin) ?? 0) + 1;
    this.#counts.set(origin, count);
    const call = { id: `${origin}#${count}`, owner: this, origin, functions: new Set<string>() };
    if (this.#all.length < CALLS_MAX) this.#all.push(call);
    return call;
  }
}
