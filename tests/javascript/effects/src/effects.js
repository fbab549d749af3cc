// Calls with side effects, on their usual path or only after an error.
import { db, increment, note, puts } from "./table.js";
import { ways } from "./ways.js";

export async function use(way) {
  await db.put(note(way));
  await ways[way](`usual-${way}`, "// chaos: allow effects, but this is no comment");
}

export async function useFirst(way) {
  await ways[way](`first-${way}`);
  await db.update(increment(way));
}

export async function tryEverythingOnError() {
  try {
    await db.put(note("a"));
  } catch (error) {
    for (const [name, way] of Object.entries(ways)) {
      try {
        await way(`error-${name}`);
      } catch {}
    }
    throw error;
  }
}

export async function leaveWorkOnError() {
  await db.put(note("a")).catch((error) => {
    const timer = setInterval(() => {
      clearInterval(timer);
      void ways.promise("error-later");
      ways.sync("error-later");
    }, 1);
    throw error;
  });
}

export async function queueOnError(outbox) {
  await db.put(note("a")).catch((error) => {
    outbox.add("error-queued");
    throw error;
  });
}

export async function exitOnError() {
  await db.put(note("a")).catch(() => process.exit(3));
}

/** Only a rerun of the whole test can examine a function with a callback. */
export function alertOnError(done) {
  db.put(note("a")).then(
    () => done(),
    (error) => ways.request("error-rerun").finally(() => done(error)).catch(() => {}),
  );
}

export function countHit(done) {
  db.update({ ...increment("a"), ReturnValues: "ALL_NEW" }).then(({ Attributes }) => done(Attributes.hits), done);
}

export async function announce(ids) {
  // chaos: allow effects
  await Promise.all(
    ids.map((id) => ways.fetch(`announced-${id}`)),
  );
  await db.batchWrite(puts(ids));
}

export async function reportOnError(ids) {
  try {
    await db.batchWrite(puts(ids));
  } catch (error) {
    await ways.request(`reported-${ids.join()}`); // chaos: allow effects
    throw error;
  }
}

export async function archive(ids) {
  await ways.request(`archived-${ids.join()}`);
  await db.batchWrite(puts(ids));
  await db.update(increment("archives"));
}
