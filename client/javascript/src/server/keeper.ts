/**
 * The program that keeps one server for a test runner. It outlives the worker that starts it, and ends with the runner.
 *
 *     keeper ──▶ trinamo run ──▶ a command that prints its environment, and waits for the end of its input
 *
 * The input is a pipe from the keeper, so the server also ends if the keeper is killed.
 */

import { spawn } from "node:child_process";
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { isRunning } from "./processes.js";

export interface Order {
  runner: number;
  /** The start of the command line of `trinamo run`. */
  command: [program: string, ...flags: string[]];
  /** Gets the file `result`. The keeper removes the folder at its end. */
  folder: string;
}

/** The variables that `trinamo run` has changed (null: removed) and its warnings, or else why it is not running. */
export type Result = { variables: Record<string, string | null>; output: string } | { output: string };

const POLL_MS = 100;
const FAILURE_KEPT_MS = 3_000; // waiting workers read the failure, and a later run in watch mode tries again
const OUTPUT_MAX = 4_000;
const MARK = "environment:";
const COMMAND = `console.log("${MARK}" + JSON.stringify(process.env)); process.stdin.resume()`;

const { runner, command, folder }: Order = JSON.parse(process.argv[2] ?? "");
const [program, ...flags] = command;
const server = spawn(program, [...flags, "--", process.execPath, "-e", COMMAND], { windowsHide: true });
let output = "";

createInterface(server.stderr).on("line", (line) => {
  if (!line.startsWith("trinamo: created table ")) output = `${output}${line}\n`.slice(-OUTPUT_MAX);
});
createInterface(server.stdout).on("line", (line) => {
  if (line.startsWith(MARK)) publish({ variables: changes(JSON.parse(line.slice(MARK.length))), output });
});
server.on("error", (error) => {
  output += error.message;
});
server.on("close", (status, signal) => {
  publish({ output: output && !signal ? output : `${output}it ended with ${signal ?? `status ${status}`}` });
  setTimeout(end, FAILURE_KEPT_MS);
});
setInterval(() => isRunning(runner) || end(), POLL_MS);
process.on("SIGTERM", end);

function changes(given: Record<string, string>): Record<string, string | null> {
  const names = Object.keys({ ...process.env, ...given }).filter((name) => given[name] !== process.env[name]);
  return Object.fromEntries(names.map((name) => [name, given[name] ?? null]));
}

function publish(result: Result): void {
  writeFileSync(join(folder, "draft"), JSON.stringify(result));
  renameSync(join(folder, "draft"), join(folder, "result"));
}

function end(): never {
  server.kill();
  rmSync(folder, { recursive: true, force: true });
  process.exit();
}
