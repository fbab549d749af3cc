/**
 * Judges each use of the world outside the process under `trinamo run --chaos` (docs/bugs/chaos.md#side-effects).
 *
 * 1. The ordinary run only reports its side effects.
 * 2. A repeat, or a rerun of a whole test, is stopped before an effect that the user has not allowed.
 * 3. With made-up input, it is also stopped before an allowed effect.
 * 4. Work that began before a disturbed run and goes on after it is stopped like that run. It may be a driver's timer
 *    that sends what the run has queued.
 * 5. So is each later effect that may flush what a repeat has left behind, in a test or in a hook.
 * 6. A hidden execution writes no log. `logs.ts` drops those for files, and a logger's other uses are stopped.
 */

import { type Frame, lineOf } from "../callers/frames.js";
import { context, currentAttempt } from "../chaos/attempt.js";
import { readNames, type Suite } from "../plan.js";
import { control } from "../server/control.js";
import type { Running, TestFile } from "../test-file.js";
import type { Cause } from "./causes.js";
import { allowsEffects } from "./comments.js";
import { ignoreStoppedErrors, installHooks } from "./hooks.js";
import { leftovers, mayFlush, noteCreation } from "./leftovers.js";
import { type Effect, Report } from "./report.js";
import { stoppedError, type Use } from "./uses.js";

/** A body for the route `chaos/effects`. */
export interface Message {
  test: string;
  effects: Effect[];
}

const USES_MAX = 2_000; // of one test; each takes a stack, which would slow a busy test down

export class Watcher {
  readonly #causes = installHooks();
  readonly #allowsAll = process.env.TRINAMO_ALLOW_EFFECTS === "1";
  readonly #reports = process.env.TRINAMO_WATCH_EFFECTS === "1";
  /** The tests that get made-up input. Only reruns of whole tests have this set. */
  readonly #guarded = readNames("TRINAMO_GUARD_EFFECTS");
  readonly #report = new Report();
  /** The origins of the running test's calls that may hold a lock. An empty origin stands for all of them. */
  readonly #lockers = new Set<string>();
  /** The suite whose hooks may be running. It is undefined while the file loads. */
  #suite: Suite | undefined;
  /** Whether the hooks that may be running are those after a test. */
  #hasEndedTest = false;
  #uses = 0;

  constructor(private readonly file: TestFile) {}

  get hasUnreportedEffects(): boolean {
    return !this.#report.isEmpty;
  }

  /** Whether this is a hidden execution. */
  get stopsEffects(): boolean {
    return !!this.#guarded || !!this.file.repeater;
  }

  /** Returns an error if the use must not happen. */
  notice(use: Use): Error | undefined {
    if (use.isLog || this.#hasSeenEnough(use)) return undefined;
    const cause = this.#causes.present();
    if (cause.agent === "runner") return undefined;
    const error = cause.agent === "logger" ? this.#judgeLog(use) : this.#judge(use, cause);
    if (use.resource && !error) this.#causes.assign(use.resource, cause);
    if (error) ignoreStoppedErrors();
    return error;
  }

  isLogging(): boolean {
    return this.#causes.present().agent === "logger";
  }

  /** Returns the fields that the caller header gets for a request with this stack. */
  fields(frames: Frame[]): string {
    const attempt = currentAttempt();
    const origin = lineOf(frames.find((each) => each.isTestCode));
    const hasLocker = origin ? this.#lockers.has(origin) || this.#lockers.has("") : this.#lockers.size > 0;
    const mayHoldLock = attempt ? attempt.mayHoldLock : hasLocker;
    return `${this.#reports ? "&watches-effects=1" : ""}${mayHoldLock ? "&may-hold-lock=1" : ""}`;
  }

  /** Call this when a repeat or a rerun of a test ends. */
  endDisturbedRun(isMadeUp: boolean): void {
    this.#causes.epoch++;
    if (isMadeUp) this.#causes.madeUpEpoch = this.#causes.epoch;
    leftovers.ofRepeats ||= !this.#guarded;
    leftovers.ofMadeUpInput ||= isMadeUp;
  }

  /** Call this before the `beforeAll` hooks of a suite, and before each of its tests. */
  async enter(suite: Suite): Promise<void> {
    const messages = this.takeMessages(suite);
    this.#suite = suite;
    this.#hasEndedTest = false;
    this.#uses = 0;
    this.#lockers.clear();
    this.#causes.beginTest();
    await this.#send(messages);
  }

  /** Call this after the `afterAll` hooks of a suite. Otherwise their effects may count for the outer suites too. */
  async leave({ parent }: Suite): Promise<void> {
    const messages = this.takeMessages(parent);
    this.#suite = parent;
    this.#hasEndedTest = true;
    await this.#send(messages);
  }

  async endTest({ test, calls }: Running): Promise<void> {
    const effects = this.#report.take((origin, entry) => calls.find(origin, entry));
    this.#hasEndedTest = true;
    this.#uses = 0;
    if (this.#guarded) this.endDisturbedRun(this.#guarded.has(test.name));
    await this.#send(effects.length && this.#reports ? [{ test: test.name, effects }] : []);
  }

  close(): Promise<void> {
    return this.#send(this.takeMessages());
  }

  /** Returns the effects since the last test or suite began or ended. `next` is the suite that goes on. */
  takeMessages(next?: Suite): Message[] {
    const effects = this.#report.take();
    if (!effects.length || !this.#reports) return [];
    // The `afterAll` hooks of each suite that has been left may have run.
    const left = this.#suite?.path.find((each) => !next?.path.some(({ name }) => name === each.name));
    const suite = left ?? this.#suite ?? this.file.suite;
    return this.file.namesOf(suite).map((test) => ({ test, effects }));
  }

  #judgeLog({ text, isTemporary, peer }: Use): Error | undefined {
    return this.stopsEffects && !isTemporary && peer !== "own server" ? stoppedError(text) : undefined;
  }

  #judge(use: Use, cause: Cause): Error | undefined {
    const { running, stacks } = this.file;
    const attempt = currentAttempt();
    const frames = stacks?.framesOf(cause.sites) ?? [];
    const entry = frames.findLast((each) => !each.isTestCode);
    if (use.peer === "own server" && !attempt && !entry) return undefined;
    // Repeats replay the requests to other AWS services, so only a rerun of the whole test would send them again.
    const isReplayed = (cause.agent === "aws" || context.getStore() === "request") && !!use.peer;
    // Between tests, an effect without a line of the project is the runner's. Traffic may be a library's flush.
    const isOfProject = !!running || frames.length > 0 || !!use.peer;
    const isInHook = !attempt && !running?.isInBody();
    const isInCall = !!attempt || (!isInHook && !!entry && !isReplayed);
    const origin = lineOf(attempt?.call.origin[0] ?? frames.find((each) => each.isTestCode));
    if (use.mayLock && attempt) attempt.mayHoldLock = true;
    else if (use.mayLock && isInCall) this.#lockers.add(origin);
    if (use.isTemporary) return undefined;

    const allowed = this.#allowsAll || [...frames, ...(attempt?.call.origin ?? [])].some(allowsEffects);
    // A server may be the test's own, with a listener in the test file. Only its stack tells.
    const isOfCodeUnderTest = !!entry || !!attempt?.role || !!attempt?.call.origin.length;
    const effect = {
      call: attempt?.call.id,
      in_call: isInCall,
      entry,
      origin,
      effect: use.text,
      at: lineOf(frames[0]),
      allowed,
      may_flush: isOfProject && !isReplayed && mayFlush(use, isOfCodeUnderTest, isInHook),
      may_clean_up: running ? isInHook : this.#hasEndedTest,
      first: running?.calls.count ?? 0,
      last: running?.calls.count ?? 0,
    };
    const isFed = effect.may_flush && (allowed ? leftovers.ofMadeUpInput : leftovers.ofRepeats);
    // While a repeat runs, any work may act for it, such as a loop that waits for jobs.
    const suspects = attempt ? [attempt] : (this.file.repeater?.repeats ?? []);
    const stops = suspects.map((each) => each.addEffect(effect, isFed));
    const isBarred = this.#isLeftOver(cause, allowed) || (isOfProject && this.#isGuarded(allowed));
    const stopped = isFed || stops.includes(true) || (!attempt && isBarred);
    if (isInHook && !stopped) noteCreation(use);
    const isInResult = suspects.some((each) => each.role && !each.hasEnded);
    if (!isInResult && isOfProject) this.#report.add({ ...effect, stopped });
    return stopped ? stoppedError(use.text) : undefined;
  }

  #isLeftOver({ epoch }: Cause, allowed: boolean): boolean {
    return epoch < (allowed ? this.#causes.madeUpEpoch : this.#causes.epoch);
  }

  #isGuarded(allowed: boolean): boolean {
    const { running, selection, suite } = this.file;
    if (!this.#guarded || !(this.#suite || this.#hasEndedTest)) return false; // the file is loading
    if (selection.skips(suite)) return false; // its hooks only clean up after its loading
    return !allowed || (!!running && this.#guarded.has(running.test.name));
  }

  /** A later execution judges each use again, so the ordinary run may stop looking. */
  #hasSeenEnough(use: Use): boolean {
    if (++this.#uses <= USES_MAX) return false;
    const attempt = currentAttempt();
    if (use.mayLock) this.#lockers.add("");
    if (use.mayLock && attempt) attempt.mayHoldLock = true;
    if (use.isTemporary) return true;
    if (this.stopsEffects || !(this.#allowsAll ? this.hasUnreportedEffects : this.#report.hasForbidden)) return false;
    this.#report.assumeWorst();
    return true;
  }

  /** The result of a test must not depend on chaos. */
  async #send(messages: Message[]): Promise<void> {
    for (const each of messages) {
      await control(this.file.server, "POST", "chaos/effects", each).catch((error) =>
        process.stderr.write(`${error.message}; the side effects of "${each.test}" were not reported\n`),
      );
    }
  }
}
