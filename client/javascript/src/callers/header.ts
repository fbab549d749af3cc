/** Writes the header that tells the server who sends a request (docs/testing/sandboxes.md). */

import type { Attempt } from "../chaos/attempt.js";
import type { Calls } from "./calls.js";
import type { Frame } from "./frames.js";

export const CALLER_HEADER = "trinamo-caller";
const LINES_MAX = 16; // the server ignores further ones

/** `calls` is undefined while no test's own function is running. `frames` is undefined if nothing needs lines. */
export function callerHeader(test: string, calls: Calls | undefined, frames: Frame[] | undefined): string {
  const fields = new URLSearchParams({ test });
  if (!calls || frames?.[0]?.isTestCode) fields.append("test-code", "1");
  else if (frames) fields.append("call", calls.identify(frames));
  if (frames) fields.append("repeats-calls", "1");
  return withLines(fields, frames ?? []);
}

/** The header of a request that a wrapped call sends. A repeat has no test on its stack, so it gets the call's. */
export function attemptHeader(test: string, attempt: Attempt, frames: Frame[]): string {
  const { call, role, waitedMs } = attempt;
  const fields = new URLSearchParams({ test, call: call.id });
  if (role) {
    fields.append("run", String(role.run));
    fields.append("caller", role.caller);
    fields.append("waited-ms", String(Math.round(waitedMs)));
  }
  if (frames[0]?.isTestCode) fields.append("test-code", "1");
  const code = frames.filter((frame) => !frame.isTestCode && !call.origin.some((each) => each.path === frame.path));
  return withLines(fields, [...code, ...call.origin]);
}

/** The header of a mocked request that belongs to no call. */
export function linesHeader(test: string, frames: Frame[]): string {
  return withLines(new URLSearchParams({ test }), frames);
}

/** Adds the fields that do not depend on the stack. The SDK names its number of attempts in a header of its own. */
export function completed(caller: string, headers: Record<string, string>, warning: string): string {
  const fields = [caller];
  if (/\bmax=1$/.test(headers["amz-sdk-request"] ?? "")) fields.push("retries-off=1");
  if (warning) fields.push(`warning=${encodeURIComponent(warning)}`);
  for (const name of process.env.TRINAMO_TABLE_VARIABLES?.split(" ") ?? []) {
    const value = process.env[name];
    if (value) fields.push(new URLSearchParams({ variable: `${name}=${value}` }).toString());
  }
  return fields.join("&");
}

function withLines(fields: URLSearchParams, frames: Frame[]): string {
  for (const { path, line, name } of frames.slice(0, LINES_MAX)) {
    fields.append("at", name ? `${path}:${line}:${name}` : `${path}:${line}`);
  }
  return fields.toString();
}
