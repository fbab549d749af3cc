/** AVA runs each file in its own thread or process. Its public hooks cannot make the tests take turns. */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { isMainThread } from "node:worker_threads";
import { intercept } from "../chaos/intercept.js";
import { IdleFault } from "../named-tables.js";
import type { Test } from "../plan.js";
import { TestFile } from "../test-file.js";
import { requireMethods } from "./methods.js";

interface Task {
  title: string;
  metadata: { type: string; skipped?: boolean };
}

interface Runner {
  serial: boolean;
  tasks: { serial: Task[]; concurrent: Task[] };
  waitForReady: Promise<unknown>[];
  notifyTimeoutUpdate(ms: number): void;
}

const REPEATS_MAX_MS = 600_000;

/** `folder` is that of AVA's package. */
export async function adaptAva(folder: string): Promise<void> {
  const { prototype } = (await import(pathToFileURL(join(folder, "lib/runner.js")).href)).default;
  requireMethods("AVA", prototype, "start", "runTest", "runSingle", "emit");
  const tests = new Map<unknown, Test>();
  let file: TestFile;
  let isInBody = false;

  // The runner's constructor gets the path before the test file loads.
  Object.defineProperty(prototype, "file", {
    set(path: string) {
      Object.defineProperty(this, "file", { value: path });
      file = new TestFile(path, isMainThread ? process.ppid : process.pid);
    },
  });
  intercept(prototype, "start", (proceed, args, self) => {
    if (!file) throw new Error('trinamo: list "--import=trinamo/register" in the nodeArguments of AVA, not in require');
    const runner = self as Runner;
    runner.serial = true;
    for (const task of [...runner.tasks.serial, ...runner.tasks.concurrent]) {
      const test = file.suite.test(task.title);
      tests.set(task, test);
      if (!file.selection.includes(test)) task.metadata.skipped = true;
    }
    runner.waitForReady.push(file.enter(file.suite));
    return proceed(args);
  });
  intercept(prototype, "runTest", async (proceed, args, runner) => {
    const test = tests.get(args[0]) as Test;
    if (file.repeater) (runner as Runner).notifyTimeoutUpdate(REPEATS_MAX_MS);
    await file.begin(test, () => isInBody);
    const hasPassed = await proceed(args);
    await file.end(test, hasPassed ? "passed" : "failed").catch(failFile);
    return hasPassed;
  });
  intercept(prototype, "runSingle", async (proceed, args) => {
    const runnable = args[0] as Task;
    if (file.repeater) Reflect.set(runnable, "timeout", () => {});
    isInBody = runnable.metadata.type === "test";
    const result = await proceed(args);
    isInBody = false;
    return result;
  });
  const close = () => file.close().catch(failFile);
  intercept(prototype, "emit", (proceed, args) =>
    args[0] === "finish" ? close().then(() => proceed(args)) : proceed(args),
  );
}

/** AVA has reported the test by now. It fails a file for an unhandled rejection, and runs the other tests. */
function failFile(error: unknown): void {
  if (!(error instanceof IdleFault)) throw error;
  void Promise.reject(error);
}
