/**
 * Keeps the DynamoDB requests of global setup code from AWS. That code has no sandbox, so its requests fail.
 *
 * Jest and Vitest load no file of this package before `globalSetup`. So a project must import the guard, and gets a warning if not.
 */

import { readdirSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { readIfPresent } from "../server/processes.js";
import { readSettings } from "../settings.js";
import { runBegan } from "./mark.js";
import { NOWHERE, patchConnections } from "./network.js";
import { shared } from "./shared.js";

const GUARDED = "TRINAMO_GUARDED"; // the workers inherit it
const ENDPOINTS = ["AWS_ENDPOINT_URL_DYNAMODB", "AWS_ENDPOINT_URL_DYNAMODB_STREAMS"];
const CONFIGURATION = {
  jest: /^(package\.json|jest([.-].*)?\.([cm]?[jt]s|json))$/,
  vitest: /^vite(st)?[.-].*\.[cm]?[jt]s$/,
};
const GLOBAL_SETUP = /^(?![ \t]*(\/\/|\/?\*)).*\bglobal(Setup|Teardown)["']?\s*[:=,}](?!\s*(undefined|null|\[\s*\]))/m;

export function guardSetup(): void {
  const { env } = process;
  shared.setupSettings = readSettings(join(process.cwd(), "setup"));
  patchConnections();
  env[GUARDED] = "1";
  env.TRINAMO_TESTS_BEGAN = String(runBegan()); // a server that setup code starts belongs to the run
  // Child processes have no guard. An emulator that the user has named is kept.
  const hasEmulator = /^http:/.test(env.AWS_ENDPOINT_URL ?? "");
  for (const name of hasEmulator ? [] : ENDPOINTS) env[name] ||= `http://${NOWHERE}`;
}

/** Whether setup code could not reach AWS. `trinamo run` removes the credentials. Call this before a server is started. */
export function isSetupGuarded(): boolean {
  return !!process.env[GUARDED] || (!!process.env.TRINAMO_RUN && !shared.started);
}

/** Returns a warning if the runner's configuration has global setup code. */
export function globalSetupWarning(runner: keyof typeof CONFIGURATION, testFile: string): string | undefined {
  for (const folder of foldersAbove(testFile)) {
    const paths = namesIn(folder).flatMap((name) => (CONFIGURATION[runner].test(name) ? join(folder, name) : []));
    const path = paths.find((each) => GLOBAL_SETUP.test(readIfPresent(each) ?? ""));
    if (path) {
      return (
        `${relative(process.cwd(), path)} names global setup code, whose DynamoDB requests can reach AWS. ` +
        'Make `import "trinamo/guard"` its first line.'
      );
    }
  }
  return undefined;
}

/** Returns the folders from that of the test file up to the working directory. */
function foldersAbove(testFile: string): Set<string> {
  const folders = new Set<string>();
  for (let folder = dirname(testFile); folder.length > process.cwd().length; folder = dirname(folder))
    folders.add(folder);
  return folders.add(process.cwd());
}

function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    return []; // an earlier setup file may have mocked the file system
  }
}
