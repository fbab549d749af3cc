/** What chaos needs from the private parts of Vitest and Jest: longer timeouts, snapshots, and modules that have already loaded. */

import { createRequire } from "node:module";
import { types } from "node:util";
import type { TestFile } from "../test-file.js";
import type { Repeater } from "./repeater.js";
import { tryRead } from "./values.js";

interface VitestModule {
  exports?: object;
  code?: string;
  meta?: { code?: string };
}

interface VitestWorker {
  config?: { bail?: number };
  /** Vitest 3. */
  moduleCache?: Map<string, VitestModule>;
  evaluatedModules?: { idToModuleMap?: Map<string, VitestModule> };
}

interface JestTest {
  fn: (...args: unknown[]) => unknown;
  timeout?: number;
}

const EXTRA_MS = 600_000;
const SUPPORTED = { vitest: [3, 5], jest: [29, 30] } as const;

/** Sets the file's warning if chaos does not know this runner. `needed` has the private parts that chaos uses. */
export function checkRunner(file: TestFile, path: string, runner: "vitest" | "jest", needed: object): void {
  if (!file.stacks) return;
  const version: string | undefined = tryRead(() => createRequire(path)(`${runner}/package.json`).version);
  const major = Number.parseInt(version ?? "", 10);
  const [oldest, newest] = SUPPORTED[runner];
  const [missing] = Object.entries(needed).find(([, each]) => each === undefined) ?? [];
  const effect = "so it may have to rerun whole tests, which finds fewer bugs";
  if (major < oldest || major > newest) {
    file.warning = `chaos supports ${runner} ${oldest} to ${newest} and not ${version}, ${effect}`;
  } else if (missing) {
    file.warning = `chaos cannot find the ${missing} of this version of ${runner}, ${effect}`;
  }
}

/** With `--update`, Vitest and Jest would save what a disturbed test has seen. `state` is that of `expect`. */
export function keepSnapshots(file: TestFile, state: object): void {
  const { snapshotState } = state as { snapshotState?: object };
  if (snapshotState && file.watcher?.stopsEffects) Reflect.set(snapshotState, "_updateSnapshot", "none");
}

export function prepareVitest(file: TestFile, path: string): void {
  const { repeater } = file;
  const worker: VitestWorker | undefined = Reflect.get(globalThis, "__vitest_worker__");
  const modules = worker?.evaluatedModules?.idToModuleMap ?? worker?.moduleCache;
  const timers = Object.getOwnPropertySymbols(globalThis).find((each) => each.description === "vitest:SAFE_TIMERS");
  checkRunner(file, path, "vitest", { "list of modules": modules, timers });
  if (!repeater) return;
  for (const [id, { exports, code, meta }] of modules ?? []) {
    if (exports) repeater.registerExports(id, exports, code ?? meta?.code ?? "");
  }
  // Vitest also checks the duration of a test at its end. That failure is harmless, unless it stops the run.
  if (worker?.config) worker.config.bail = 0;
  if (timers) Reflect.get(globalThis, timers).setTimeout = repeater.setTimeout;
}

/** A test that hangs still ends after its own timeout, unless it takes a callback. */
export function extendJestTimeout(repeater: Repeater, test: JestTest, defaultMs: number): void {
  const { fn, timeout = defaultMs } = test;
  test.timeout = timeout + EXTRA_MS;
  if (!fn || fn.length || types.isGeneratorFunction(fn)) return;
  test.fn = function (this: unknown) {
    return repeater.awaitAtMost(timeout, Promise.resolve(fn.call(this)));
  };
}
