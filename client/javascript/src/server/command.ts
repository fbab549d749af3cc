/** Finds a server that the user has installed or named. It takes the place of the one in this package. */

import type { Settings } from "../settings.js";
import { findProgram, findPrograms, readIfPresent } from "./processes.js";

export type Command = [program: string, ...flags: string[]];

// Package managers put our own `bin` on the PATH, as a link or as a script that names it.
const OWN_BIN = /^#!.*\bnode\b|dist[\\/]bin\.js/;

export function findServer({ from }: Settings): Command | undefined {
  const installed = findPrograms("trinamo").find((path) => !OWN_BIN.test(readIfPresent(path) ?? ""));
  if (installed) return [installed];
  if (!from) return undefined;
  const uvx = findProgram("uvx");
  if (!uvx) throw new Error('trinamo: "trinamo.from" needs `uvx` on the PATH; install uv, or remove that setting');
  return [uvx, "--quiet", "--from", from, "trinamo"];
}
