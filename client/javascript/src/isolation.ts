/**
 * Decides when the sandbox of a file gets a checkpoint, and when it is reset.
 *
 * 1. The setup of a suite gets a checkpoint when its first test or inner suite begins. Each test ends with a reset to it.
 * 2. A suite's checkpoint is dropped when something outside it begins, so its `afterAll` still sees its data.
 * 3. Concurrent tests that follow each other share the sandbox. It is reset when something else begins.
 */

import type { Suite, Test } from "./plan.js";
import type { Ending, Outcome, Sandbox } from "./sandbox.js";

export class Isolation {
  /** The suites whose setup has run, each with the checkpoint from before that. */
  readonly #entered: { suite: Suite; before: number }[] = [];
  #checkpoint = 0;
  #hasNewSetup = false;
  #concurrent: Ending | undefined;
  #isShared = false;
  #steps: Promise<void> = Promise.resolve();

  constructor(private readonly sandbox: Sandbox) {}

  /** Call this before the `beforeAll` hooks of a suite that has hooks for all its tests. */
  enter(suite: Suite): Promise<void> {
    return this.#inTurn(async () => {
      await this.#prepare(suite, suite.isConcurrent);
      if (suite.isConcurrent) return;
      this.#entered.push({ suite, before: this.#checkpoint });
      this.#hasNewSetup = true;
    });
  }

  begin(test: Test): Promise<void> {
    return this.#inTurn(() => this.#prepare(test.suite, test.isConcurrent));
  }

  end(test: Test, outcome: Outcome): Promise<void> {
    return this.#inTurn(async () => {
      if (!test.isConcurrent) await this.sandbox.reset(this.#checkpoint, { test: test.name, outcome });
      else if (!this.#concurrent || this.#concurrent.outcome === "skipped" || outcome === "failed") {
        this.#concurrent = { test: test.name, outcome };
      }
    });
  }

  close(): Promise<void> {
    return this.#inTurn(async () => {
      await this.#endSharing();
      await this.sandbox.delete();
    });
  }

  async #prepare(suite: Suite, isConcurrent: boolean): Promise<void> {
    await this.sandbox.open();
    if (!isConcurrent) await this.#endSharing();
    const { path } = suite;
    const index = this.#entered.findIndex((each) => !path.includes(each.suite));
    const [left] = index < 0 ? [] : this.#entered.splice(index);
    if (left || this.#hasNewSetup) {
      this.#checkpoint = left ? left.before : await this.sandbox.checkpoint();
      this.#hasNewSetup = false;
      await this.sandbox.reset(this.#checkpoint); // this also keeps the setup out of the next test's usage
    }
    this.#isShared = isConcurrent;
  }

  async #endSharing(): Promise<void> {
    const [wasShared, ending] = [this.#isShared, this.#concurrent];
    this.#isShared = false;
    this.#concurrent = undefined;
    if (wasShared) await this.sandbox.reset(this.#checkpoint, ending);
  }

  #inTurn(step: () => Promise<void>): Promise<void> {
    const done = this.#steps.then(step);
    this.#steps = done.catch(() => {}); // the caller gets the error
    return done;
  }
}
