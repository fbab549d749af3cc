/** Mocha loads all files into one process, and its root hooks serve them all. So the files take turns with one sandbox. */

import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { projectPath } from "../callers/frames.js";
import { realTimers } from "../chaos/attempt.js";
import { intercept } from "../chaos/intercept.js";
import type { Repeater } from "../chaos/repeater.js";
import { isStoppedError } from "../effects/uses.js";
import { IdleFault } from "../named-tables.js";
import { Suite, type Test } from "../plan.js";
import { TIMEOUT_MS } from "../server/control.js";
import { TestFile } from "../test-file.js";
import { deleteSandboxAtExit } from "./exit.js";
import { requireMethods } from "./methods.js";

interface Runnable {
  title: string;
  file?: string;
  parent: Block;
  state?: string;
  err?: unknown;
  isPending(): boolean;
  retriedTest(): Runnable | undefined;
  timeout(ms?: number): unknown;
  callback(error: Error): void;
  run(done: (error?: unknown) => void): void;
}

interface Block {
  title: string;
  file?: string;
  parent: Block;
  root: boolean;
  tests: Runnable[];
  suites: Block[];
  getHooks(name: "beforeAll" | "afterAll" | "beforeEach" | "afterEach"): Runnable[];
  _createHook(title: string, fn: () => Promise<void>): Runnable;
}

interface Runner {
  test: Runnable;
  failures: number;
  fail(test: Runnable, error: Error): void;
  on(event: "fail", listener: (failed: Runnable & { type: string }) => void): void;
}

const tests = new WeakMap<Runnable, Test>();
const suites = new WeakMap<Block, Suite>();
let file: TestFile;
let hasRun = false;
let isInBody = false;

/** `folder` is that of Mocha's package. */
export async function adaptMocha(folder: string): Promise<void> {
  const main = createRequire(join(folder, "package.json")).resolve("mocha");
  const { default: Mocha } = await import(pathToFileURL(main).href);
  requireMethods("Mocha", Mocha?.Runner?.prototype, "runSuite", "runTest");
  requireMethods("Mocha", Mocha.Suite?.prototype, "getHooks", "_createHook");
  const path = resolve("mocha");
  file = new TestFile(path, process.pid); // the workers of `--parallel` inherit the server
  deleteSandboxAtExit();
  for (const name of ["loadFiles", "loadFilesAsync"]) {
    intercept(Mocha.prototype, name, (proceed, args, mocha) => {
      if (hasRun) {
        file.close().catch(() => {}); // it may have expired between two runs of `--watch`
        file = new TestFile(path, process.pid);
        hasRun = false;
      }
      for (const each of (mocha as { files: string[] }).files) file.stacks?.otherTestFiles.add(resolve(each));
      return proceed(args);
    });
  }
  intercept(Mocha.Runner.prototype, "runSuite", (proceed, args, runner) => {
    const block = args[0] as Block;
    if (block.root) prepare(block, runner as Runner);
    return proceed(args);
  });
  intercept(Mocha.Runner.prototype, "runTest", (proceed, [done], runner) => {
    const stopTimer = file.repeater && replaceTimeout((runner as Runner).test, file.repeater);
    const leaveBody = (error: unknown) => {
      isInBody = false;
      stopTimer?.();
      (done as (error: unknown) => void)(error);
    };
    isInBody = true;
    return proceed([leaveBody]);
  });
}

function prepare(root: Block, runner: Runner): void {
  hasRun = true;
  plan(root);
  runner.on("fail", (failed) => failed.type === "hook" && file.hint?.explain(suiteAround(failed)));
  let earlierFailures = 0;
  const running = () => tests.get(runner.test.retriedTest() ?? runner.test) as Test;
  const begin = async () => {
    earlierFailures = runner.failures;
    if (!running()) tests.set(runner.test, suiteAround(runner.test).test(runner.test.title)); // a hook has added it
    await file.isolation.switchTo(running().file);
    await file.begin(running(), () => isInBody);
  };
  const end = () => {
    if (runner.test.isPending()) return file.end(running(), "skipped");
    const hasPassed = runner.test.state === "passed" && runner.failures === earlierFailures;
    const { test } = runner;
    return file.end(running(), hasPassed ? "passed" : "failed", [test.err]).catch((error) => {
      if (!(error instanceof IdleFault)) throw error;
      runner.fail(test, error); // a failed hook would end the run
    });
  };
  root.getHooks("beforeAll").unshift(hook(root, () => file.enter(file.suite)));
  root.getHooks("beforeEach").unshift(hook(root, begin));
  root.getHooks("afterEach").push(hook(root, end));
}

function plan(block: Block): void {
  if (file.watcher?.stopsEffects) [...block.getHooks("afterEach"), ...block.getHooks("afterAll")].forEach(ignoreStop);
  for (const child of block.tests) tests.set(child, suiteAround(child).test(child.title));
  block.tests = block.tests.filter((child) => file.selection.includes(tests.get(child) as Test));
  for (const child of block.suites) {
    const inner = suiteAround(child).suite(child.title);
    const enter = async () => {
      await file.isolation.switchTo(inner.file);
      await file.enter(inner);
    };
    const before = child.getHooks("beforeAll");
    if (before.length || child.getHooks("afterAll").length) before.unshift(hook(child, enter));
    const { watcher } = file;
    const after = child.getHooks("afterAll");
    if (watcher && after.length) after.push(hook(child, () => watcher.leave(inner)));
    suites.set(child, inner);
    plan(child);
  }
}

/** A failed hook would cancel the later ones, which may clean up. */
function ignoreStop(cleanup: Runnable): void {
  const { run } = cleanup;
  cleanup.run = (done) => run.call(cleanup, (error) => done(isStoppedError(error) ? undefined : error));
}

function suiteAround(child: Runnable | Block): Suite {
  if (!child.parent.root) return suites.get(child.parent) ?? suiteAround(child.parent);
  return child.file ? new Suite(projectPath(child.file), file.suite) : file.suite;
}

function hook(block: Block, fn: () => Promise<void>): Runnable {
  const created = block._createHook("trinamo", fn);
  created.timeout(TIMEOUT_MS);
  return created;
}

/** Keeps the time of repeats out of the test's timeout. Returns a function that stops the timer. */
function replaceTimeout(test: Runnable, repeater: Repeater): () => void {
  let timer: NodeJS.Timeout | undefined;
  const stop = () => realTimers.clearInterval(timer);
  const limitMs = test.timeout() as number;
  test.timeout = (ms) => {
    if (ms === undefined) return 0;
    stop();
    if (ms > 0) timer = repeater.setTimeout(() => test.callback(new Error(`Timeout of ${ms}ms exceeded`)), ms);
    return test;
  };
  test.timeout(limitMs);
  return stop;
}
