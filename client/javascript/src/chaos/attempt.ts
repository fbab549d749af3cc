/** One execution of a call: the test's own, or a repeat. The async context tells each request its attempt. */

import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import timers from "node:timers";
import { type Frame, lineOf } from "../callers/frames.js";
import type { Noticed } from "../effects/report.js";
import { shared } from "../routing/shared.js";
import type { Environment } from "./environment.js";
import { type Callable, originalOf } from "./intercept.js";
import type { Recording } from "./recording.js";
import { Remainders } from "./remainders.js";
import type { Exchange } from "./services.js";
import type { Snapshot } from "./snapshot.js";
import { isMock } from "./values.js";

/** Fake timers replace these later. */
export const realTimers = {
  ...timers,
  setTimeout: originalOf(timers.setTimeout),
  clearTimeout: originalOf(timers.clearTimeout),
  setImmediate: originalOf(timers.setImmediate),
};

export interface Invocation {
  /** Such as `src/stock.ts:Stock.restock`. */
  entry: string;
  target: Callable;
  self: unknown;
  args: unknown[];
}

/** One entry from a test into the code under test. */
export interface Call extends Invocation {
  id: string;
  /** The lines of the test that have made it. A request to an HTTP server has none. */
  origin: Frame[];
  before: Snapshot;
  environment: Environment;
  /** The requests of the test's own attempt to other AWS services. */
  exchanges: Exchange[];
  mocked: Recording;
}

/** Only a repeat has one. */
export interface Role {
  run: number;
  caller: string;
  requests_max: number;
  is_made_up?: boolean;
}

type Effect = Pick<Noticed, "effect" | "at" | "allowed" | "entry">;

const REJECTIONS_MAX = 10;
const SKIPS_MAX = 1_000; // a timer may set itself again without an end

shared.attempts ??= new AsyncLocalStorage();

/** It holds "setup" in a function that a hook has called, and "request" while the SDK sends a request of an attempt. */
export const context = shared.attempts;

export function currentAttempt(): Attempt | undefined {
  const attempt = context.getStore();
  // A repeat keeps what it has left running, so that this never reaches the tables.
  return typeof attempt === "object" && (attempt.role || !attempt.hasEnded) ? attempt : undefined;
}

export class Attempt {
  readonly messages: unknown[] = [];
  readonly replayed = new Set<Exchange>();
  readonly remainders = new Remainders();
  /** Takes an error that nothing has caught. Only the repeat of an HTTP request has it. */
  onCrash: ((error: unknown) => void) | undefined;
  /** Closes the connection of a repeated HTTP request, so that a server that has not responded cleans up. */
  onEnd: (() => void) | undefined;
  /** Why this attempt proves nothing. */
  obstacle = "";
  /** Its first side effect that is not allowed. */
  effect: Effect | undefined;
  hasAllowedEffects = false;
  mayHoldLock = false;
  requests = 0;
  /** The time that it would have slept. */
  waitedMs = 0;
  hasEnded = false;
  /** The lists in which mocks record their calls, with their lengths before this attempt. */
  readonly #records = new Map<unknown[], number>();
  #inFlight = 0;
  #skips = 0;
  #rejections = 0;
  #onIdle: (() => void) | undefined;
  #timers: { timer: NodeJS.Timeout; dueMs: number; fire: () => void }[] = [];

  constructor(
    readonly call: Call,
    readonly role?: Role,
  ) {}

  get isIdle(): boolean {
    return this.#inFlight === 0;
  }

  /** The members of an offer or a result that say why this attempt proves nothing. */
  get abandonment(): object {
    if (!this.effect) return { abandoned: this.obstacle };
    const { effect, at } = this.effect;
    return { abandoned: "effects", effect: at ? `${effect} at ${at}` : effect, origin: lineOf(this.call.origin[0]) };
  }

  /** Takes a side effect that is about to happen, and that an earlier run may have fed. Returns whether to stop it. */
  addEffect(effect: Effect, isFed = false): boolean {
    const { allowed } = effect;
    if (allowed && !this.role?.is_made_up && !isFed) {
      this.hasAllowedEffects = true;
      return false;
    }
    this.obstacle = allowed ? "made up" : "effects";
    if (!allowed) this.effect ??= effect;
    return !!this.role || isFed;
  }

  /** Call this before a mock function runs. The test must not count the calls of a repeat. */
  noteMock(mock: unknown): void {
    if (!this.role || !isMock(mock)) return;
    for (const list of Object.values(mock.mock)) {
      if (Array.isArray(list) && !this.#records.has(list)) this.#records.set(list, list.length);
    }
  }

  /** Whether it may send no further request. */
  isOver(): boolean {
    const hasSentTooMany = this.requests > (this.role?.requests_max ?? Number.POSITIVE_INFINITY);
    if (hasSentTooMany) this.obstacle ||= "blocked";
    return this.hasEnded || hasSentTooMany || this.obstacle === "blocked";
  }

  /** An error lets the code release its locks. A loop that retries every error ends up waiting forever. */
  reject(): Promise<never> {
    if (this.#rejections++ >= REJECTIONS_MAX) return new Promise(() => {});
    return Promise.reject(new Error("trinamo: this repeat of the call has ended"));
  }

  /** Counts a request until its response. The timers of the SDK's connections stay outside the attempt. */
  track<T>(send: () => T): T {
    const response = context.run("request", send);
    this.#inFlight++;
    return Promise.resolve(response).finally(() => {
      this.#inFlight--;
      this.#checkIdle();
    }) as T;
  }

  /** The timer fires early, when no request is in flight. So a sleep takes no time, and a timeout does not expire. */
  setTimeout(callback: () => void, ms: number): NodeJS.Timeout {
    const timer = realTimers.setTimeout(() => {}, 2 ** 31 - 1).unref();
    this.#timers.push({ timer, dueMs: this.waitedMs + ms, fire: AsyncResource.bind(callback) });
    this.#checkIdle();
    return timer;
  }

  /** Waits for requests that the call has not awaited, such as the rest of a failed `Promise.all`. */
  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#onIdle = resolve;
      this.#checkIdle();
    });
  }

  end(): void {
    this.hasEnded = true;
    this.onEnd?.();
    for (const [list, length] of this.#records) list.splice(length);
    for (const { timer } of this.#timers) realTimers.clearTimeout(timer);
  }

  #checkIdle(): void {
    realTimers.setImmediate(() => {
      if (this.#inFlight || this.hasEnded) return;
      if (this.#onIdle) this.#onIdle();
      else this.#fireNextTimer();
    });
  }

  #fireNextTimer(): void {
    this.#timers = this.#timers.filter(({ timer }) => !Reflect.get(timer, "_destroyed"));
    const [next] = this.#timers.sort((one, other) => one.dueMs - other.dueMs);
    if (!next || this.#skips++ >= SKIPS_MAX) return;
    realTimers.clearTimeout(next.timer);
    this.waitedMs = next.dueMs;
    this.#checkIdle();
    next.fire();
  }
}

/** Returns undefined if the promise is still pending after some real time. */
export function within<T>(
  ms: number,
  promise: Promise<T>,
  setTimer: (callback: () => void, ms: number) => NodeJS.Timeout = realTimers.setTimeout,
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = setTimer(() => resolve(undefined), ms);
    void promise.then(resolve, reject).finally(() => realTimers.clearTimeout(timer));
  });
}
