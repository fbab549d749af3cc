// Keeps messages where chaos cannot restore them, until someone flushes them.
import fs from "node:fs";
import { db, increment, note, puts } from "./table.js";
import { ways } from "./ways.js";

export function createMailer() {
  const queued = [];
  const drain = () => queued.splice(0);
  return {
    drain,
    async register(ids) {
      queued.push(...ids);
      await db.batchWrite(puts(ids));
    },
    async queueOnError(id) {
      await db.put(note(id)).catch((error) => {
        queued.push(id);
        throw error;
      });
    },
    async purge() {
      for (const id of queued) await release(id);
    },
    async flushIfFull() {
      if (queued.length >= 25) await this.flush();
    },
    async flush() {
      for (const id of drain()) ways.sync(`mailed-${id}`);
    },
  };
}

export async function rent(name) {
  fs.mkdirSync(`uploads/${name}/inner`, { recursive: true });
}

export async function release(name) {
  fs.rmSync(`uploads/${name}`, { recursive: true });
}

export async function toggle(name) {
  await (fs.existsSync(`uploads/${name}`) ? release : rent)(name);
}

export async function visit(id) {
  await db.update(increment(id));
}

export async function visitAgain(id) {
  await db.update(increment(id)); // after the effects
}

export async function visitInSuite(id) {
  await db.update(increment(id)); // between hooks
}
