/**
 * The setup file for Jest: `setupFilesAfterEnv: ["trinamo/jest"]`.
 *
 * Jest's public hooks tell neither the outcome of a test nor its `describe` blocks. So this adds hooks to the tree of
 * jest-circus, the runner of Jest 27 and later.
 */

import { isProject } from "./callers/frames.js";
import { extendJestTimeout, keepSnapshots, prepareJest } from "./chaos/runners.js";
import type { Suite, Test } from "./plan.js";
import { globalSetupWarning } from "./routing/setup.js";
import { shared } from "./routing/shared.js";
import { TIMEOUT_MS } from "./server/control.js";
import { TestFile } from "./test-file.js";

type HookType = "beforeAll" | "afterAll" | "beforeEach" | "afterEach";

interface Block {
  type: "describeBlock";
  name: string;
  children: (Block | Entry)[];
  hooks: { type: HookType; fn: () => unknown }[];
}

interface Entry {
  type: "test";
  name: string;
  parent: Block;
  mode?: string;
  concurrent?: boolean;
  errors: unknown[];
  fn: (...args: unknown[]) => unknown;
  timeout?: number;
}

interface Circus {
  rootDescribeBlock: Block;
  currentlyRunningTest: Entry;
  testTimeout: number;
  parentProcess: NodeJS.Process;
}

const circus = findCircus();
const { expect } = require("@jest/globals") as { expect: { getState(): { testPath: string; suppressedErrors: [] } } };
const isWorker = /jest-worker[\\/].*processChild/.test(process.argv[1] ?? "");
const areHooksLate = !shared.hasEarlyHooks;
const file = new TestFile(expect.getState().testPath, isWorker ? process.ppid : process.pid, setupWarning);
if (file.watcher && areHooksLate && Object.keys(require.cache).some(isProject)) {
  require("./effects/early.js").installLateHooks();
  file.warn(
    'chaos can miss some side effects of modules that setup files load. List "trinamo/guard" first in setupFiles.',
  );
}
prepareJest(file, expect.getState().testPath, circus.testTimeout);
const tests = new Map<Entry, Test>();
const root = circus.rootDescribeBlock;
let isInBody = false;

root.hooks.unshift(
  hook(root, "beforeAll", async () => {
    if (file.skipsHooks()) dropHooks();
    keepSnapshots(file, expect.getState());
    plan(root, file.suite);
    root.hooks.unshift(hook(root, "beforeEach", () => file.begin(runningTest(), () => isInBody)));
    root.hooks.push(hook(root, "afterEach", endTest));
    await file.enter(file.suite);
  }),
);

// Jest runs `afterAll` hooks in the order of their definition, and lists them before any hook runs. Ours must stay last.
root.hooks.push(hook(root, "afterAll", () => file.close()));
root.hooks.push = (...added) => {
  root.hooks.splice(-1, 0, ...added);
  return root.hooks.length;
};

/** `require.cache` has the modules that the setup files of this test file have loaded so far. */
function setupWarning(): string | undefined {
  const warning = globalSetupWarning("jest", expect.getState().testPath);
  if (warning || !Object.keys(require.cache).some((path) => /@aws-sdk[\\/]client-dynamodb[\\/]/.test(path)))
    return warning;
  return 'a setup file loads the DynamoDB SDK before trinamo/jest, so its requests can reach AWS. List "trinamo/guard" first in setupFiles.';
}

function findCircus(): Circus {
  const key = Object.getOwnPropertySymbols(globalThis).find((each) => each.description === "JEST_STATE_SYMBOL");
  if (!key) throw new Error('trinamo: list "trinamo/jest" in setupFilesAfterEnv, and use the default test runner');
  return Reflect.get(globalThis, key);
}

function hook(parent: Block, type: HookType, fn: () => unknown) {
  return { type, fn, parent, timeout: TIMEOUT_MS, asyncError: new Error(), seenDone: false };
}

/** Jest has listed the hooks of the file already, and would run them although all tests are skipped. */
function dropHooks(): void {
  for (const each of root.hooks.slice(1, -1)) each.fn = () => {};
}

function runningTest(): Test {
  return tests.get(circus.currentlyRunningTest) as Test;
}

function endTest(): Promise<void> {
  const { errors } = circus.currentlyRunningTest;
  const hasFailed = errors.length || expect.getState().suppressedErrors.length;
  return file.end(runningTest(), hasFailed ? "failed" : "passed", errors);
}

function plan(block: Block, suite: Suite): void {
  if (block !== root && block.hooks.some(({ type }) => type.endsWith("All"))) {
    block.hooks.unshift(hook(block, "beforeAll", () => file.enter(suite)));
    if (file.watcher) block.hooks.push(hook(block, "afterAll", () => file.watcher?.leave(suite)));
  }
  // The hooks of a test's own block are the last before its function, and the first after it.
  const markBody = (value: boolean) => () => {
    isInBody = value && circus.currentlyRunningTest.parent === block;
  };
  block.hooks.push(hook(block, "beforeEach", markBody(true)));
  block.hooks.unshift(hook(block, "afterEach", markBody(false)));
  for (const child of block.children) {
    if (child.type === "describeBlock") {
      plan(child, suite.suite(child.name));
      continue;
    }
    const test = suite.test(child.name);
    tests.set(child, test);
    if (child.mode !== "todo" && !file.selection.includes(test)) child.mode = "skip";
    if (file.repeater) extendJestTimeout(file.repeater, child, circus.testTimeout);
    child.concurrent = false; // the tests of a file take turns with its sandbox
  }
}
