/**
 * node:test runs each file in its own process. Its public hooks tell neither the suites nor the outcome of a test, so this
 * changes its class `Test`, from which suites and hooks derive. Subtests are steps of their test, and share its data.
 */

import { createHook } from "node:async_hooks";
import { intercept } from "../chaos/intercept.js";
import { IdleFault } from "../named-tables.js";
import type { Suite, Test } from "../plan.js";
import type { Outcome } from "../sandbox.js";
import { TestFile } from "../test-file.js";
import { deleteSandboxAtExit, report } from "./exit.js";
import { requireMethods } from "./methods.js";

interface Task {
  name: string;
  /** Null for the root and for hooks. */
  parent: Task | null;
  reportedType?: string;
  error?: unknown;
  subtests: Task[];
  hooks: { before: unknown[]; after: unknown[] };
  concurrency: number;
  activeSubtests: number;
  timeout: number | null;
  skipped: boolean;
  passed: boolean;
  isTodo: boolean;
  fail(error: unknown): void;
  getRunArgs(): unknown;
  runHook(name: string, args: unknown): Promise<void>;
}

const suites = new WeakMap<Task, Suite>();
const entered = new WeakSet<Task>();
let file: TestFile;
let running: { task: Task; test: Test } | undefined;
/** The reset after the last test. node:test does not wait for it. */
let ending: Promise<void> | undefined;
let runningHooks = 0;

export async function adaptNodeTest(path: string): Promise<void> {
  file = new TestFile(path, process.env.NODE_TEST_CONTEXT ? process.ppid : process.pid);
  if (process.env.NODE_TEST_CONTEXT && file.selection.skips(file.suite)) process.exit(0); // before the file loads
  deleteSandboxAtExit();
  await file.enter(file.suite);
  // The class is not exported, but its instances are async resources. The first is the root.
  const watch = createHook({
    init(_id, type, _trigger, root) {
      if (type !== "Test") return;
      watch.disable();
      suites.set(root as Task, file.suite);
      entered.add(root as Task);
      adapt(Object.getPrototypeOf(root));
    },
  }).enable();
}

function adapt(prototype: object): void {
  requireMethods("node:test", prototype, "start", "run", "runHook", "postRun", "getRunArgs");
  intercept(prototype, "start", (proceed, args, self) => {
    const task = self as Task;
    const outer = task.parent && suites.get(task.parent);
    if (file.repeater) task.timeout = null;
    if (task.parent && outer) task.parent.concurrency = 1; // the tests of a file take turns with its sandbox
    if (outer && task.reportedType === "suite") suites.set(task, outer.suite(task.name));
    return proceed(args);
  });
  intercept(prototype, "run", (proceed, args, self) => {
    const task = self as Task;
    const test = task.parent && suites.get(task.parent)?.test(task.name);
    if (test && !file.selection.includes(test)) Object.assign(task, { skipped: true, fn() {}, expectedAssertions: 0 });
    return test && !task.skipped ? runTest(task, test, () => proceed(args)) : proceed(args);
  });
  intercept(prototype, "postRun", (proceed, args, task) => {
    if (running && running.task === task) {
      ending = file.end(running.test, outcomeOf(running.task), [running.task.error]).catch((error) => {
        if (!(error instanceof IdleFault)) throw error;
        report(error); // the test's result is final by now
      });
      running = undefined;
    }
    return proceed(args);
  });
  intercept(prototype, "runHook", async (proceed, args, task) => {
    const suite = suites.get(task as Task);
    if (suite && file.selection.skips(suite)) return;
    await ending;
    await enter(task as Task);
    runningHooks++;
    try {
      await proceed(args);
    } catch (error) {
      if (suite) file.hint?.explain(suite);
      throw error;
    } finally {
      runningHooks--;
    }
    if (suite?.parent && args[0] === "after") await file.watcher?.leave(suite);
  });
}

async function enter(task: Task): Promise<void> {
  const suite = suites.get(task);
  if (!suite || entered.has(task)) return;
  entered.add(task);
  if (task.hooks.before.length || task.hooks.after.length) await file.enter(suite);
}

async function runTest(task: Task, test: Test, run: () => unknown): Promise<unknown> {
  const parent = task.parent as Task;
  parent.activeSubtests++; // or the next test would start meanwhile
  try {
    await parent.runHook("before", parent.getRunArgs()); // each hook runs only once
    await file.begin(test, () => runningHooks === 0);
    running = { task, test };
  } catch (error) {
    task.fail(error);
  }
  parent.activeSubtests--;
  return run();
}

function outcomeOf(task: Task): Outcome {
  if (task.skipped) return "skipped";
  return task.passed && task.subtests.every((each) => each.passed || each.isTodo) ? "passed" : "failed";
}
