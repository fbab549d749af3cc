#!/usr/bin/env node
/** The command `npx trinamo`. */

import { spawn } from "node:child_process";
import { constants } from "node:os";
import { resolve } from "node:path";
import { isatty } from "node:tty";
import { type Command, findServer } from "./server/command.js";
import { installServer } from "./server/install.js";
import { readSettings, type Settings } from "./settings.js";

const SIGNALED = 128;
const ARGUMENTS = JSON.stringify(process.argv.slice(2));

function main(): void {
  const settings = readSettings(resolve("package.json"));
  const leadsBackHere = process.env.TRINAMO_LAUNCHED === ARGUMENTS; // such as the shim of a version manager
  if (!leadsBackHere) tellOfUnusedInit(settings);
  const found = findServer(settings);
  const [program, ...flags]: Command = found && !leadsBackHere ? found : [installServer()];
  // Whoever asks the npm package for the helper wants it in JavaScript.
  const words = ARGUMENTS === '["explain","transact"]' ? ["explain", "transact.mjs"] : process.argv.slice(2);
  const env = { ...process.env, TRINAMO_LAUNCHED: ARGUMENTS };
  const server = spawn(program, [...flags, ...words], { stdio: "inherit", env });
  // A terminal sends Ctrl-C to the server too, and a second one would cut its cleanup short.
  process.on("SIGINT", () => isatty(0) || server.kill("SIGINT"));
  for (const signal of ["SIGTERM", "SIGHUP"] as const) process.on(signal, () => server.kill(signal));
  server.on("error", fail);
  server.on("exit", (status, signal) => process.exit(signal ? SIGNALED + constants.signals[signal] : status));
}

function tellOfUnusedInit({ init = [], folder }: Settings): void {
  const [command, ...flags] = process.argv.slice(2);
  const needsNoAdvice = flags.some((each) => /^(--init(=|$)|--help$|-h$)/.test(each));
  if (command !== "dev" || init.length === 0 || needsNoAdvice) return;
  const path = resolve(folder, "package.json");
  console.error(`trinamo: ${path}: \`dev\` does not use "trinamo.init"; pass each of its files with --init`);
}

function fail(error: unknown): never {
  console.error((error as Error).message.replace(/^(trinamo: )?/, "trinamo: "));
  process.exit(1);
}

try {
  main();
} catch (error) {
  fail(error);
}
