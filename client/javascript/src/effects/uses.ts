/** What the hooks in this folder tell the watcher of the running test file. */

import { MainError } from "../callers/frames.js";
import { shared } from "../routing/shared.js";

/** One use of something outside the process. */
export interface Use {
  /** Such as "writes to uploads/a.txt". */
  text: string;
  /** Whether it concerns only the test's own temporary files or memory, and so is no side effect. */
  isTemporary?: boolean;
  /** Whether it writes to a file with the name of a log. */
  isLog?: boolean;
  /** Whether it may take a lock that keeps other callers out. */
  mayLock?: boolean;
  /** The path that it writes, and may create. */
  writes?: string;
  /** The path that it deletes. */
  deletes?: string;
  /** Whether it only closes a database. */
  closes?: boolean;
  /** Set for traffic on a socket. */
  peer?: "own server" | "other";
  /** The async resource whose later callbacks continue this use. */
  resource?: object | undefined;
}

const STOPPED = "TRINAMO_EFFECT_STOPPED";

/** Call this before the use. If it returns an error, fail with that error instead. */
export function notice(use: Use): Error | undefined {
  return shared.file?.watcher?.notice(use);
}

/** Like `notice`, but it throws the error. */
export function permit(use: Use): void {
  const error = notice(use);
  if (error) throw error;
}

/** Node.js would wrap an error of Jest's context. */
export function stoppedError(text: string): Error {
  return Object.assign(new MainError(`trinamo: chaos has stopped code that ${text}`), { code: STOPPED });
}

/** `fetch` wraps the error of its socket. */
export function isStoppedError(error: unknown): boolean {
  const { code, cause } = (error ?? {}) as { code?: unknown; cause?: { code?: unknown } };
  return code === STOPPED || cause?.code === STOPPED;
}
