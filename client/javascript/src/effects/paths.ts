/** Names the files that code changes, and knows which of them are the tests' own temporary files. */

import fs from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { projectPath } from "../callers/frames.js";
import { tryRead } from "../chaos/values.js";
import { shared } from "../routing/shared.js";

const TEMPORARY_MAX = 10_000; // the oldest is forgotten, and then counts as any other file

// A test may replace these later, or count their calls.
const { native: realpath } = fs.realpathSync;
const { existsSync, statSync } = fs;

shared.temporary ??= new Set();
const { temporary } = shared;

/** Returns undefined for anything that `node:fs` does not take as a path. */
export function absolutePath(given: unknown): string | undefined {
  if (typeof given === "string") return resolve(given);
  if (ArrayBuffer.isView(given)) return resolve(Buffer.from(given as Uint8Array).toString());
  return tryRead(() => fileURLToPath(given as URL));
}

export function exists(path: string): boolean {
  return existsSync(path);
}

export function isFile(path: string): boolean {
  return !!tryRead(() => statSync(path).isFile());
}

/** Resolves the symbolic links in the part of a path that exists. */
export function followed(path: string): string {
  return tryRead(() => realpath(path)) ?? withFollowedFolder(path);
}

export function withFollowedFolder(path: string): string {
  return dirname(path) === path ? path : join(followed(dirname(path)), basename(path));
}

/** Whether a path is directly in the system's temporary folder, or in /tmp, which code for Lambda names. */
export function isInSystemFolder(path: string): boolean {
  const folder = followed(dirname(path));
  return [tmpdir(), "/tmp"].some((each) => followed(each) === folder) && projectPath(folder) !== "";
}

export function isBelowSystemFolder(path: string): boolean {
  return withFollowedFolder(path).startsWith(followed(tmpdir()) + sep);
}

/** Takes a file or a folder that a test has created in the system's temporary folder. */
export function addTemporary(path: string): void {
  temporary.add(withFollowedFolder(path));
  if (temporary.size > TEMPORARY_MAX) temporary.delete(temporary.values().next().value as string);
}

/** The caller resolves symbolic links, because one in a temporary folder may lead to any file. */
export function isTemporary(path: string): boolean {
  return isWithin(path, temporary);
}

export function isWithin(path: string, folders: ReadonlySet<string>): boolean {
  return folders.has(path) || (dirname(path) !== path && isWithin(dirname(path), folders));
}

/** Returns the outermost file or folder that the creation of a path adds. */
export function outermostMissing(path: string): string | undefined {
  return dirname(path) === path || exists(path) ? undefined : (outermostMissing(dirname(path)) ?? path);
}

export function shown(path: string): string {
  const relative = projectPath(path);
  return relative.startsWith("../") ? path : relative || ".";
}
