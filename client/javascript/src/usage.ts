/** Reads what the requests of the running test have consumed (docs/dynamodb/usage.md). */

import { runningFile } from "./running.js";

export interface Usage {
  /** Requests for items and stream records. A batch is one, and so is each page and each retry. */
  requests: number;
  readUnits: number;
  writeUnits: number;
  /** The pages of Scans, and of SELECTs without a partition key. */
  scans: number;
  /** Throttled reads and writes of items. */
  throttles: number;
  /** In US dollars, on demand. */
  cost: number;
}

interface Report {
  usage: { totals: Record<string, number | undefined>; cost: { once: number } };
}

/** Returns the usage of the test so far, including its `beforeEach` hooks. With an action, returns only the action's. */
export async function usage(action?: () => unknown): Promise<Usage> {
  const { sandbox } = runningFile("usage");
  const before = action && (await sandbox.report<Report>()).usage;
  await action?.();
  const after = (await sandbox.report<Report>()).usage;
  const total = (name: string) => (after.totals[name] ?? 0) - (before?.totals[name] ?? 0);
  return {
    requests: total("requests"),
    readUnits: total("read_units"),
    writeUnits: total("write_units"),
    scans: total("scans"),
    throttles: total("read_throttles") + total("write_throttles"),
    cost: after.cost.once - (before?.cost.once ?? 0),
  };
}
