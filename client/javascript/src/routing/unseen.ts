/** Notices clients whose requests this package cannot see. They find the sandbox in the environment. */

import { channel } from "node:diagnostics_channel";
import { guardChildren } from "./children.js";
import { shared } from "./shared.js";

export function watchUnseenClients(): void {
  if (shared.channels) return;
  shared.channels = ["child_process", "worker_threads", "undici:request:create"].map(channel);
  for (const each of shared.channels) each.subscribe(notice);
  guardChildren(notice);
}

/** Such a client may outlive its test. */
function notice(): void {
  if (shared.file) shared.file.sandbox.resetsAlways = true;
}
