/** The hook for Mocha, AVA and node:test: `--import=trinamo/register`. It does nothing in a process without tests. */

import { existsSync, realpathSync } from "node:fs";
import { isMainThread } from "node:worker_threads";
import { guardSetup } from "./routing/setup.js";
import { adaptAva } from "./runners/ava.js";
import { prepareLoaders } from "./runners/loaders.js";
import { adaptMocha } from "./runners/mocha.js";
import { adaptNodeTest } from "./runners/node-test.js";
import { ACCOUNT_PATH, KEY_PREFIX } from "./sandbox.js";

const OTHER_RUNNERS = ["jest", "vitest", "jasmine", "tap", "tape", "uvu"];

const [, given = ""] = process.argv;
const program = existsSync(given) ? realpathSync(given) : given;
const [, folder = "", library = ""] = /^(.*[\\/]node_modules[\\/]([^\\/]+))/.exec(program) ?? [];
const { AWS_ACCESS_KEY_ID: key, AWS_ENDPOINT_URL_DYNAMODB: endpoint, TRINAMO_RUN } = process.env;
// `fork` passes the flag on. Such a child has a sandbox in its key or in its endpoint.
const isChildOfTest = key?.startsWith(KEY_PREFIX) || (TRINAMO_RUN && endpoint?.includes(ACCOUNT_PATH));
const startsTestFiles = process.execArgv.includes("--test") && !process.env.NODE_TEST_CONTEXT;

if (library === "mocha" && isMainThread) {
  prepareLoaders();
  await adaptMocha(folder);
} else if (library === "ava" && /[\\/]worker[\\/]base\.js$/.test(program)) {
  prepareLoaders();
  await adaptAva(folder);
} else if (OTHER_RUNNERS.includes(library)) {
  throw new Error(
    `trinamo: trinamo/register is for Mocha, AVA and node:test, not for ${library}; ` +
      "Vitest needs trinamo/vitest, Jest needs trinamo/jest, and other runners need `npx trinamo run -- COMMAND`",
  );
} else if (/test-isolation[= ]none/.test(process.execArgv.join(" "))) {
  throw new Error("trinamo: node:test needs a process for each file, so remove --test-isolation=none");
} else if (startsTestFiles) {
  guardSetup(); // for --test-global-setup
} else if (program && !library && isMainThread && !isChildOfTest) {
  prepareLoaders();
  await adaptNodeTest(program);
}
