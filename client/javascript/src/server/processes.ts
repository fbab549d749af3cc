/** Finds programs, and tells whether a process is still running. */

import { accessSync, constants, readFileSync, statSync } from "node:fs";
import { delimiter, resolve } from "node:path";

export function findProgram(name: string): string | undefined {
  return findPrograms(name)[0];
}

export function findPrograms(name: string): string[] {
  const file = process.platform === "win32" ? `${name}.exe` : name;
  const folders = (process.env.PATH ?? "").split(delimiter).filter(Boolean);
  return folders.map((folder) => resolve(folder, file)).filter(isExecutable);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
  } catch {
    return false;
  }
  // In a container, there may be no process that reaps a killed runner.
  return !/\) Z [^)]*$/.test(readIfPresent(`/proc/${pid}/stat`) ?? "");
}

/** Returns when a process has started, in clock ticks since the boot. Only Linux tells. */
export function startTime(pid: number): string | undefined {
  return readIfPresent(`/proc/${pid}/stat`)?.split(") ").at(-1)?.split(" ")[19];
}

export function readIfPresent(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}
