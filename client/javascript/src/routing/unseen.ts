/** Notices clients whose requests this package cannot see. They find the sandbox in the environment. */

import childProcess from "node:child_process";
import { channel } from "node:diagnostics_channel";
import { patch, shared } from "./shared.js";

export function watchUnseenClients(): void {
  if (shared.channels) return;
  shared.channels = ["child_process", "worker_threads", "undici:request:create"].map(channel);
  for (const each of shared.channels) each.subscribe(notice);
  for (const name of ["spawnSync", "execSync", "execFileSync"] as const) patch(childProcess, name, noticing);
}

/** Such a client may outlive its test. */
function notice(): void {
  if (shared.file) shared.file.sandbox.resetsAlways = true;
}

function noticing<T extends (...args: never[]) => unknown>(original: T): T {
  return new Proxy(original, {
    apply(target, self, args) {
      notice();
      return Reflect.apply(target, self, args);
    },
  });
}
