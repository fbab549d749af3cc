/** Only the ordinary execution writes logs. In a hidden one, each write to a log goes to a file that nobody reads. */

import { devNull } from "node:os";
import { shared } from "../routing/shared.js";
import type { Use } from "./uses.js";

const { TRINAMO_REPEAT_CALLS, TRINAMO_GUARD_EFFECTS, TRINAMO_SCRATCH_FILES } = process.env;
const IS_HIDDEN = TRINAMO_REPEAT_CALLS === "1" || !!TRINAMO_GUARD_EFFECTS;

/** `trinamo run` removes its folder. The null device would reject `fsync`. */
export const SINK = TRINAMO_SCRATCH_FILES ? `${TRINAMO_SCRATCH_FILES}.${process.pid}` : devNull;

/** A module for the worker thread of pino. That thread has no hooks, and gets its lines through shared memory. */
export const SINK_MODULE = `data:text/javascript,import { PassThrough } from "node:stream";
  export default () => new PassThrough().resume();`;

export function isDropped(use: Use | undefined): boolean {
  return IS_HIDDEN && !!use && !use.isTemporary && (!!use.isLog || !!shared.file?.watcher?.isLogging());
}
