/** Lets TTL delete the items of the running test ahead of time. */

import { runningFile } from "./running.js";

/** `after` is a number of seconds, or a text such as "30d" or "1h30m". */
export type Expiry = { after: number | string; at?: never } | { at: Date; after?: never };

export const ttl = {
  /**
   * Deletes the sandbox's items that expire up to a time, by default now, and resolves to their number. Streams show
   * them as deletions by TTL. No clock moves.
   */
  async expire(time: Expiry = { after: 0 }): Promise<number> {
    const { sandbox } = runningFile("ttl");
    const { at, after, ...others } = Object(time);
    const seconds = at?.getTime?.() / 1000; // a Date of Jest's context or of fake timers has another class
    const isValid = at === undefined ? typeof after === "string" || Number.isFinite(after) : Number.isFinite(seconds);
    if (!isValid || Object.keys(others).length > 0) {
      throw new Error('trinamo: ttl.expire takes { after: "30d" }, { after: seconds } or { at: aDate }');
    }
    const body = { after, at: at && seconds };
    sandbox.isUsed = true;
    return (await sandbox.send<{ deleted: number }>("POST", "/expire", body)).deleted;
  },
};
