/**
 * Decides when the sandbox of a file gets a checkpoint, and when it is reset. The tests of the file run one at a time.
 *
 * 1. The setup of a suite gets a checkpoint when its first test or inner suite begins. Each test ends with a reset to it.
 * 2. A suite's checkpoint is dropped when something outside it begins, so its `afterAll` still sees its data.
 * 3. If the tests of a file share their data, a reset ends only the test's faults and usage.
 */

import type { Suite, Test } from "./plan.js";
import type { Outcome, Sandbox } from "./sandbox.js";

export class Isolation {
  /** The suites whose setup has run, each with the checkpoint from before that. */
  readonly #entered: { suite: Suite; before: number }[] = [];
  #checkpoint = 0;
  #hasNewSetup = false;
  #file: string | undefined;

  constructor(
    private readonly sandbox: Sandbox,
    readonly sharesData: boolean,
  ) {}

  /** The innermost suite whose setup has begun. */
  get suite(): Suite | undefined {
    return this.#entered.at(-1)?.suite;
  }

  /** For a runner that has several files in one sandbox. Each begins with the data from before the first. */
  async switchTo(file: string): Promise<void> {
    if (!this.sharesData || file === this.#file) return;
    if (this.#file === undefined) this.#checkpoint = await this.sandbox.checkpoint();
    this.#file = file;
    await this.sandbox.reset(this.#checkpoint);
  }

  /** Call this before the `beforeAll` hooks of a suite that has hooks for all its tests. */
  async enter(suite: Suite): Promise<void> {
    await this.prepare(suite);
    this.#entered.push({ suite, before: this.#checkpoint });
    this.#hasNewSetup = true;
  }

  /** Gives the sandbox the data with which the contents of a suite begin. */
  async prepare({ path }: Suite): Promise<void> {
    await this.sandbox.open();
    const index = this.#entered.findIndex((each) => !path.includes(each.suite));
    const [left] = index < 0 ? [] : this.#entered.splice(index);
    if (!left && !this.#hasNewSetup) return;
    this.#hasNewSetup = false;
    const dropsCheckpoint = left && left.before !== this.#checkpoint;
    if (!dropsCheckpoint && !this.sandbox.needsReset()) return;
    if (this.sharesData) await this.sandbox.awaitSetup();
    else this.#checkpoint = left ? left.before : await this.sandbox.checkpoint();
    await this.sandbox.reset(this.#target()); // this also keeps the setup out of the next test's usage
  }

  async end(test: Test, outcome: Outcome): Promise<void> {
    if (this.sandbox.needsReset()) await this.sandbox.reset(this.#target(), { test: test.name, outcome });
  }

  #target(): number | "keep" {
    return this.sharesData ? "keep" : this.#checkpoint;
  }
}
