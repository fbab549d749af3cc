/**
 * Starts one server for all workers of a runner. The first worker that creates the runner's folder starts the keeper.
 *
 * This blocks, because Jest 29 does not wait for a setup file, and tests read their table names at import.
 */

import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { lstatSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir, uptime } from "node:os";
import { join } from "node:path";
import { shared } from "../routing/shared.js";
import type { Settings } from "../settings.js";
import { type Command, findServer } from "./command.js";
import type { Order, Result } from "./keeper.js";
import { isRunning, readIfPresent, startTime } from "./processes.js";

const POLL_MS = 10;
const START_MAX_S = 300; // the server may have to be installed first
/** The server's functions get a sandbox's changes only with the setting `functions` or `triggers`. */
const IDLE_FUNCTION = /^.* receives changes from .* only with --function .*\n/gm;

/**
 * Sets the variables of `trinamo run`, unless the user has given a server. Returns whether this file is the first to use
 * the server: of the whole run, or with the user's server, of this process.
 */
export function useServer(settings: Settings, runner: number): boolean {
  const { started } = shared;
  if (started && started.url === process.env.TRINAMO_URL) {
    if (started.folder === settings.folder) return false;
    setVariables(started.replaced); // Vitest has reused the worker for another package of a monorepo
  }
  if (!process.env.TRINAMO_URL) {
    const { variables, isStarter } = startServer(settings, runner);
    const replaced = Object.fromEntries(Object.keys(variables).map((name) => [name, process.env[name] ?? null]));
    shared.started = { url: variables.TRINAMO_URL ?? "", folder: settings.folder, replaced };
    setVariables(variables);
    return isStarter;
  }
  if (process.env.TRINAMO_TABLES === "0" && settings.init?.length) {
    throw new Error(
      `trinamo: ${join(settings.folder, "package.json")} names templates, but \`trinamo run\` has no tables. ` +
        "Start it in that folder, or give it the templates with --init.",
    );
  }
  return !shared.file;
}

/** Starts the server of the process `runner` unless it is running. Returns the variables of `trinamo run`. */
function startServer(
  settings: Settings,
  runner: number,
): { variables: Record<string, string | null>; isStarter: boolean } {
  const command = commandOf(settings);
  // A restarted container has the same process ids, and may still have the folder of a killed keeper.
  const identity = JSON.stringify([settings, startTime(runner)]);
  const digest = createHash("sha256").update(identity).digest("hex").slice(0, 16);
  const folder = join(tmpdir(), `trinamo-${runner}-${digest}`);
  const deadline = uptime() + START_MAX_S; // fake timers replace the other clocks
  let isStarter = false;
  while (uptime() < deadline) {
    if (claim(folder)) {
      if (isStarter) break; // the keeper has died
      startKeeper({ runner, command, folder }, settings.folder);
      isStarter = true;
    }
    const text = readIfPresent(join(folder, "result"));
    if (text !== undefined) {
      const result: Result = JSON.parse(text);
      if (!("variables" in result)) throw failure(command, result.output.trim());
      if (isStarter) process.stderr.write(settings.triggers ? result.output : result.output.replace(IDLE_FUNCTION, ""));
      return { variables: result.variables, isStarter };
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
  }
  rmSync(folder, { recursive: true, force: true });
  throw failure(command, "it did not become ready");
}

function commandOf(settings: Settings): Command {
  const { init = [], parameters = {}, functions = [], flags = [] } = settings;
  const run = [
    "run",
    ...[init].flat().map((path) => `--init=${path}`),
    ...Object.entries(parameters).map(([name, value]) => `--parameter=${name}=${value}`),
    ...functions.map((each) => `--function=${each}`),
    ...flags,
  ];
  const server: Command = findServer(settings) ?? [process.execPath, join(__dirname, "../bin.js")];
  return [...server, ...run];
}

function failure(command: Order["command"], reason: string): Error {
  // Parameters and flags may hold secrets, and a reporter may write this error to a file.
  const shown = command.filter((word, at) => at <= command.indexOf("run") || word.startsWith("--init="));
  if (shown.length < command.length) shown.push("REDACTED");
  return new Error(`trinamo: the server is not running (${shown.join(" ")}):\n${reason}`);
}

/** Returns whether this worker has created the folder. */
function claim(folder: string): boolean {
  const keeper = readIfPresent(join(folder, "keeper"));
  if (keeper && !isRunning(Number(keeper))) rmSync(folder, { recursive: true, force: true });
  try {
    mkdirSync(folder, { mode: 0o700 });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
  }
  // Its result becomes the environment of the tests.
  const owner = lstatSync(folder, { throwIfNoEntry: false })?.uid;
  if (owner !== undefined && process.getuid && owner !== process.getuid()) {
    throw new Error(`trinamo: ${folder} belongs to another user; set TMPDIR to a folder of your own`);
  }
  return false;
}

function startKeeper(order: Order, cwd: string): void {
  const keeper = spawn(process.execPath, [join(__dirname, "keeper.js"), JSON.stringify(order)], {
    cwd,
    // A debugger would wait in each process. The server's messages are to name package.json, and no flag.
    env: { ...process.env, NODE_OPTIONS: undefined, TRINAMO_STARTED_BY: "npm" },
    detached: true,
    stdio: "ignore",
    windowsHide: true,
  });
  keeper.unref();
  writeFileSync(join(order.folder, "keeper"), String(keeper.pid));
}

/** Sets variables of the environment, and removes those whose value is null. */
export function setVariables(variables: Record<string, string | null>): void {
  if (!process.env) return; // a test has "restored" it
  for (const [name, value] of Object.entries(variables)) {
    if (value === null) delete process.env[name];
    else process.env[name] = value;
  }
}
