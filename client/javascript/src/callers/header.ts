/** Writes the header that tells the server who sends a request (docs/sandboxes.md). */

import type { Calls } from "./calls.js";
import type { Frame } from "./frames.js";

export const CALLER_HEADER = "trinamo-caller";
const LINES_MAX = 16; // the server ignores further ones

/** `calls` is undefined while no test's own function is running. `frames` is undefined if nothing needs lines. */
export function callerHeader(test: string, calls: Calls | undefined, frames: Frame[] | undefined): string {
  const fields = new URLSearchParams({ test });
  if (!calls || frames?.[0]?.isTestCode) fields.append("test-code", "1");
  else if (frames) fields.append("call", calls.identify(frames));
  for (const { path, line, name } of frames?.slice(0, LINES_MAX) ?? []) {
    fields.append("at", name ? `${path}:${line}:${name}` : `${path}:${line}`);
  }
  return fields.toString();
}
