/**
 * Tells the scratch files of the code under test from the other files in the system's temporary folder.
 *
 * A scratch file has no content from before the tests: the process has created it, or has replaced it without reading it.
 * The second case is needed for a fixed name, because each execution of the tests finds the file of the one before.
 */

import { tmpdir } from "node:os";
import { dirname, sep } from "node:path";
import { shared } from "../routing/shared.js";
import * as paths from "./paths.js";

const PATHS_MAX = 10_000;
const BEGAN_MS = Number(process.env.TRINAMO_BEGAN_MS ?? Number.POSITIVE_INFINITY);

/** The older files whose content the code uses. */
const read = new Set<string>();
/** The folders that the code would have created. They can hold scratch files, but their older files stay protected. */
const folders = new Set<string>();

/** Call this before a file or a folder is written. `replaces` says that a file loses all of its content. */
export function claimScratch(path: string, replaces: boolean): void {
  if (!isInScratchFolder(path)) return;
  if (!paths.exists(path) || (replaces && isLeftover(path))) paths.addTemporary(path);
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
  const writtenMs = paths.writtenMs(path);
  if (writtenMs === undefined || read.has(path)) return false;
  return !shared.file?.watcher?.stopsEffects || writtenMs >= BEGAN_MS;
}

function isInScratchFolder(path: string): boolean {
  return paths.isInSystemFolder(path) || folders.has(paths.followed(dirname(path)));
}
