/** What repeats need from the private parts of Vitest and Jest: longer timeouts, and modules that have already loaded. */

import { types } from "node:util";
import type { TestFile } from "../test-file.js";
import type { Repeater } from "./repeater.js";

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

export function prepareVitest({ repeater }: TestFile): void {
  if (!repeater) return;
  const worker: VitestWorker | undefined = Reflect.get(globalThis, "__vitest_worker__");
  const modules = worker?.evaluatedModules?.idToModuleMap ?? worker?.moduleCache;
  for (const [path, { exports, code, meta }] of modules ?? []) {
    if (exports) repeater.registerExports(path, exports, code ?? meta?.code ?? "");
  }
  // Vitest also checks the duration of a test at its end. That failure is harmless, unless it stops the run.
  if (worker?.config) worker.config.bail = 0;
  for (const key of Object.getOwnPropertySymbols(globalThis)) {
    if (key.description === "vitest:SAFE_TIMERS") Reflect.get(globalThis, key).setTimeout = repeater.setTimeout;
  }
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
