/**
 * Knows which effects may pass on what a disturbed run has left behind. Chaos cannot restore a closure, a private field
 * or a library's queue, so a later `flush()` would send the run's duplicates and made-up IDs.
 */

import * as paths from "./paths.js";
import type { Use } from "./uses.js";

const CREATED_MAX = 10_000; // a further path counts as any other file

/** Leftovers last as long as the project's modules. A runner that loads those again does the same with this one. */
export const leftovers = { ofRepeats: false, ofMadeUpInput: false };

/** The files and folders that hooks have created. */
const created = new Set<string>();

/** A library can send its queue without a frame of the project, so all traffic counts, also that of test code. */
export function mayFlush(use: Use, isOfCodeUnderTest: boolean, isInHook: boolean): boolean {
  const undoesSetup = isInHook && !!use.deletes && paths.isWithin(use.deletes, created);
  return (isOfCodeUnderTest || !!use.peer) && !use.closes && !undoesSetup;
}

/** Call this before a hook has an effect. */
export function noteCreation({ writes }: Use): void {
  const path = writes && paths.outermostMissing(writes);
  if (path && created.size < CREATED_MAX) created.add(path);
}
