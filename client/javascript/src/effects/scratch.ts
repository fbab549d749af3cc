/**
 * Tells the scratch files of the code under test from the other files in the system's temporary folder.
 *
 * A scratch file has no content from before the tests: the process has created it, or has replaced it without reading it.
 * The second case is needed for a fixed name, because each execution of the tests finds the file of the one before.
 */

import fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, sep } from "node:path";
import { tryRead } from "../chaos/values.js";
import { shared } from "../routing/shared.js";
import * as paths from "./paths.js";

const PATHS_MAX = 10_000;
/** The file in which all executions record their scratch files (docs/design/adapters.md). */
const LIST = process.env.TRINAMO_SCRATCH_FILES;

// Hooks and mocks replace these later.
const { closeSync, openSync, readFileSync, writeSync } = fs;

/** The older files whose content the code uses. */
const read = new Set<string>();
/** The folders that the code would have created. They can hold scratch files, but their older files stay protected. */
const folders = new Set<string>();
let listed = 0;

/** Call this before a file or a folder is written. `replaces` says that a file loses all of its content. */
export function claimScratch(path: string, replaces: boolean): void {
  if (!isInScratchFolder(path) || paths.isTemporary(path)) return;
  if (paths.exists(path) && !(replaces && isLeftover(path))) return;
  paths.addTemporary(path);
  // If this fails, a later execution stops the write and reports it.
  if (LIST && listed++ < PATHS_MAX) tryRead(() => append(LIST, `${path}\0`));
}

export function noteRead(given: unknown): void {
  const path = typeof given === "number" ? undefined : paths.absolutePath(given);
  // Every module is read, so the cheap tests come first.
  if (!path || path.includes("node_modules") || ![tmpdir(), "/tmp"].some((each) => path.includes(each))) return;
  if (read.size < PATHS_MAX && isInScratchFolder(path)) read.add(paths.followed(path));
}

export function noteExistingFolder(path: string): void {
  const real = paths.followed(path);
  const holdsProject = (process.cwd() + sep).startsWith(real + sep);
  if (folders.size < PATHS_MAX && !holdsProject && isInScratchFolder(real)) folders.add(real);
}

/** A fault can lead to a file that the tests leave alone. So a hidden execution replaces only files of this run. */
function isLeftover(path: string): boolean {
  if (read.has(path) || !paths.isFile(path)) return false;
  if (!shared.file?.watcher?.stopsEffects) return true;
  return !!LIST && !!tryRead(() => paths.isWithin(path, new Set(readFileSync(LIST, "utf8").split("\0"))));
}

/** `appendFileSync` would call the hooks and mocks of other functions. */
function append(path: string, text: string): void {
  const descriptor = openSync(path, "a");
  try {
    writeSync(descriptor, text);
  } finally {
    closeSync(descriptor);
  }
}

function isInScratchFolder(path: string): boolean {
  return paths.isInSystemFolder(path) || folders.has(paths.followed(dirname(path)));
}
