/** The setup file for Vitest: `setupFiles: ["trinamo/vitest"]`. */

import { isMainThread } from "node:worker_threads";
import type { GetHooks, Hook, Task } from "vitest";
import * as vitest from "vitest";
import { keepSnapshots, prepareVitest } from "./chaos/runners.js";
import { isStoppedError } from "./effects/uses.js";
import type { Suite, Test } from "./plan.js";
import { globalSetupWarning } from "./routing/setup.js";
import type { Outcome } from "./sandbox.js";
import { TIMEOUT_MS } from "./server/control.js";
import { TestFile } from "./test-file.js";

const BEFORE_4_1 = "vitest/suite"; // in a variable, since Vite would fail to resolve it in later versions
const getHooks: GetHooks = vitest.TestRunner?.getSuiteHooks ?? (await import(/* @vite-ignore */ BEFORE_4_1)).getHooks;

// Tests run in a child process of the runner, or in one of its threads.
const file = new TestFile(vitest.expect.getState().testPath, isMainThread ? process.ppid : process.pid, () =>
  globalSetupWarning("vitest", vitest.expect.getState().testPath),
);
prepareVitest(file, vitest.expect.getState().testPath, vitest.vi);
const tests = new Map<Task, Test>();
let root: Task | undefined;
let hasReachedBeforeEach = false;

// Vitest 4.1 passes fixtures before the suite, and rejects a hook whose first parameter does not name fixtures.
vitest.beforeAll(async function () {
  // biome-ignore lint/complexity/noArguments: see above
  root = (arguments[1] ?? arguments[0]) as Task;
  const { beforeAll, afterAll } = getHooks(root);
  // Vitest would run the hooks of the file although all its tests are skipped.
  if (file.skipsHooks()) for (const hooks of [beforeAll, afterAll]) hooks.fill(() => {});
  plan(root, file.suite);
  surroundTests(root);
  afterAll.splice(0, afterAll.length, ...afterAll.map(deletingOnFailure));
  await file.enter(file.suite);
  return () => file.close(); // this runs after all `afterAll` hooks, in any order of hooks
}, TIMEOUT_MS);

vitest.afterAll(async () => {
  if (root?.result?.state === "fail") await file.close(); // a failed `beforeAll` cancels the cleanup above
}, TIMEOUT_MS);

// With a hook, Vitest sets up automatic fixtures before the test's function, so that they count as test code.
vitest.beforeEach(() => {}, TIMEOUT_MS);

/** A hook from `vitest.beforeEach` would run after automatic fixtures, and after the hooks of earlier setup files. */
function surroundTests(root: Task): void {
  const { aroundEach, beforeEach } = getHooks(root);
  const isAround = hasAroundEach(root);
  if (isAround) {
    aroundEach?.unshift(async (runTest, { task }) => {
      await begin(task);
      await runTest();
      await end(task);
    });
  }
  beforeEach.unshift(async ({ task, onTestFinished }) => {
    if (!isAround) {
      onTestFinished(() => end(task), TIMEOUT_MS);
      await begin(task);
    }
    keepSnapshots(file, vitest.expect.getState());
    hasReachedBeforeEach = true;
  });
}

function hasAroundEach(task: Task): boolean {
  return !!task.tasks && (!!getHooks(task).aroundEach?.length || task.tasks.some(hasAroundEach));
}

function begin(task: Task): Promise<void> {
  hasReachedBeforeEach = false;
  const isRunning = () => task.result?.state === "run" && task.result.hooks?.beforeEach !== "run";
  return file.begin(tests.get(task) as Test, () => hasReachedBeforeEach && isRunning());
}

function end(task: Task): Promise<void> {
  return file.end(tests.get(task) as Test, outcomeOf(task), task.result?.errors);
}

/** A failed `afterAll` cancels all later hooks, including ours. */
function deletingOnFailure(hook: Hook): Hook {
  return async (...args) => {
    try {
      return await hook(...args);
    } catch (error) {
      await file.close().catch(() => {}); // the hook's error matters more
      throw error;
    }
  };
}

/** A failed hook would cancel the later ones, which may clean up. */
function ignoringStop(hook: Hook): Hook {
  return async (...args) => {
    try {
      await hook(...args);
    } catch (error) {
      if (!isStoppedError(error)) throw error;
    }
  };
}

function explainingFailure(hook: Hook, suite: Suite): Hook {
  const explaining: Hook = async (...args) => {
    try {
      return await hook(...args);
    } catch (error) {
      file.hint?.explain(suite);
      await file.tableHint?.explain(`a hook of "${suite.name}"`, [error]);
      throw error;
    }
  };
  return Object.assign(explaining, hook); // Vitest stores the timeout of the hook's cleanup there
}

function plan(parent: Task, suite: Suite): void {
  const { afterEach, afterAll } = getHooks(parent);
  for (const hooks of file.watcher?.stopsEffects ? [afterEach, afterAll] : []) {
    hooks.splice(0, hooks.length, ...hooks.map(ignoringStop));
  }
  for (const task of parent.tasks ?? []) {
    task.concurrent = false; // the tests of a file take turns with its sandbox
    if (task.tasks) {
      const inner = suite.suite(task.name);
      if (task.mode === "run" && file.selection.skips(inner)) task.mode = "skip";
      const { beforeAll, afterAll } = getHooks(task);
      beforeAll.splice(0, beforeAll.length, ...beforeAll.map((each) => explainingFailure(each, inner)));
      if (beforeAll.length || afterAll.length) beforeAll.unshift(() => enter(inner));
      plan(task, inner);
    } else {
      const test = suite.test(task.name);
      tests.set(task, test);
      if (task.mode === "run" && !file.selection.includes(test)) task.mode = "skip";
    }
  }
}

/** Vitest calls the result after the suite's `afterAll` hooks. */
async function enter(suite: Suite): Promise<(() => unknown) | undefined> {
  await file.enter(suite);
  return file.watcher && (() => file.watcher?.leave(suite));
}

function outcomeOf({ result, fails = false }: Task): Outcome {
  if (result?.pending || result?.state === "skip") return "skipped";
  return (result?.state === "pass") !== fails ? "passed" : "failed";
}
