/** Notices child processes, signals and worker threads. What they do cannot be seen, so each counts as a side effect. */

import childProcess from "node:child_process";
import { basename } from "node:path";
import threads from "node:worker_threads";
import { intercept } from "../chaos/intercept.js";
import { isDropped, SINK_MODULE } from "./logs.js";
import { permit } from "./uses.js";

const MESSAGE = { text: "sends a message to a worker thread" };
const { prototype: child } = childProcess.ChildProcess;

export function watchProcesses(): void {
  // All asynchronous functions end in this method.
  watch(child, "spawn", ([options]) => startOf((options as { args?: unknown[] }).args ?? []));
  for (const name of ["spawnSync", "execSync", "execFileSync"]) watch(childProcess, name, ([file]) => startOf([file]));
  watch(child, "kill", signalOf);
  watch(threads.Worker.prototype, "postMessage", () => (isDropped(MESSAGE) ? undefined : MESSAGE.text));
  watch(threads, "Worker", ([, options]) => {
    const { workerData } = (options ?? {}) as { workerData?: { filename?: string } };
    if (!workerData?.filename || !isDropped(MESSAGE)) return "starts a worker thread";
    workerData.filename = SINK_MODULE;
    return undefined;
  });
}

/** Watches Node's binding "spawn_sync", in which all synchronous functions end. */
export function watchProcessBinding(binding: object): void {
  watch(binding, "spawn", ([options]) => startOf((options as { args?: unknown[] }).args ?? []));
}

/** Jest gives each file a copy of `process`. */
export function watchSignals(owner: NodeJS.Process): void {
  watch(owner, "kill", ([, signal]) => signalOf([signal]));
}

function watch(owner: object, name: string, textOf: (args: unknown[]) => string | undefined): void {
  intercept(owner, name, (proceed, args) => {
    const text = textOf(args);
    if (text) permit({ text });
    return proceed(args);
  });
}

/** It names only the program, because arguments may hold secrets. */
function startOf([file, flag, command]: unknown[]): string {
  const words = String(flag === "-c" && String(file).endsWith("sh") ? command : file).split(" ");
  return `starts ${basename(words.find((each) => each && !each.includes("=")) ?? "a process")}`;
}

/** The signal 0 only tests whether a process exists. */
function signalOf([signal]: unknown[]): string | undefined {
  return signal === 0 ? undefined : "sends a signal to a process";
}
