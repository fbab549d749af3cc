/**
 * The state that all copies of this package in a worker share. Jest loads the package again for each test file and after
 * `resetModules`, with new globals. Only Node's own modules stay the same, so the state is kept in one of them.
 */

import type { AsyncLocalStorage } from "node:async_hooks";
import type { Channel } from "node:diagnostics_channel";
import http from "node:http";
import type { Server } from "node:net";
import type { Frame } from "../callers/frames.js";
import type { Attempt } from "../chaos/attempt.js";
import type { Causes } from "../effects/causes.js";
import type { Settings } from "../settings.js";
import type { TestFile } from "../test-file.js";

interface Shared {
  /** The running test file. It stays after its end, so that a late request does not reach AWS. */
  file?: TestFile;
  /** The last server that this package has chosen, with the variables from before that. */
  started?: { url: string; folder: string; replaced: Record<string, string | null> };
  /** Set by `trinamo/guard`. They apply until the first test file. */
  setupSettings?: Settings;
  /** TRINAMO_CONTROL_TOKEN. A test may replace `process.env`. */
  token?: string | undefined;
  /** Node.js drops a channel that nothing refers to. */
  channels?: Channel[];
  /** It exists once the hooks for side effects are installed. */
  causes?: Causes;
  /** Whether the hooks for files and processes are installed. */
  hasEarlyHooks?: boolean;
  /** The files and folders that tests have created in the system's temporary folder. */
  temporary?: Set<string>;
  /** The servers that listen in this process, under chaos. */
  servers?: Set<Server>;
  /** A timer of a repeat may fire during a later file. */
  attempts?: AsyncLocalStorage<Attempt | "setup" | "request">;
  /** The stack at the call of a method of Dynamoose. */
  dynamooseStacks?: AsyncLocalStorage<Frame[]>;
  /** `http.request`, before this package or a mocking library replaced it. */
  request: typeof http.request;
}

const KEY = Symbol.for("trinamo.shared");
const holder = http as { [KEY]?: Shared };
holder[KEY] ??= { request: http.request };

export const shared: Shared = holder[KEY];

/** Replaces a method, unless a copy of this package has done so. */
export function patch<T extends object, K extends keyof T & string>(
  owner: T,
  name: K,
  wrap: (original: T[K]) => T[K],
): void {
  const mark = Symbol.for(`trinamo.patched.${name}`);
  if (Object.hasOwn(owner, mark)) return;
  Object.defineProperty(owner, mark, { value: true });
  owner[name] = wrap(owner[name]);
}
