// Like a driver that sends in batches: a timer that is older than any call writes what the calls have queued.
import { appendFileSync } from "node:fs";

export function createOutbox() {
  const queued = [];
  let onFlushed;
  const timer = setInterval(() => {
    if (!onFlushed) return;
    clearInterval(timer);
    onFlushed();
    if (queued.length) appendFileSync("journal.txt", queued.join(""));
  }, 1).unref();
  return {
    add: (line) => queued.push(`${line}\n`),
    flushed: () =>
      new Promise((resolve) => {
        timer.ref();
        onFlushed = resolve;
      }),
  };
}
