/** Injects faults into the sandbox of the running test (docs/bugs/faults.md). They end with the test. */

import { runningFile } from "./running.js";
import { control } from "./server/control.js";

export type Operation =
  | "GetItem"
  | "PutItem"
  | "UpdateItem"
  | "DeleteItem"
  | "Query"
  | "Scan"
  | "BatchGetItem"
  | "BatchWriteItem"
  | "TransactGetItems"
  | "TransactWriteItems"
  | "ExecuteStatement"
  | "BatchExecuteStatement"
  | "ExecuteTransaction"
  | (string & {}); // any other operation; editors still suggest those above

/** Selects requests, and says how often a fault fires. By default it fires for all requests for items. */
export interface Selection {
  table?: string;
  index?: string;
  operation?: Operation;
  /** `{ id: "a" }`, or in DynamoDB JSON. */
  key?: Record<string, string | number | { S: string } | { N: string } | { B: string }>;
  count?: number;
  probability?: number;
  /** With the same seed, the same requests get the fault. */
  seed?: number;
  /** The fault ends after this time. */
  seconds?: number;
}

export interface Throttling extends Selection {
  error?: "ThrottlingException" | "ProvisionedThroughputExceededException" | "RequestLimitExceeded";
  reason?: string;
}

export interface ServerError extends Selection {
  error?: "InternalServerError" | "ServiceUnavailable";
}

export interface Fault {
  readonly id: string;
  /** Returns how many requests the fault has affected. */
  fired(): Promise<number>;
  remove(): Promise<void>;
}

async function add(verb: string, fields: object): Promise<Fault> {
  const { server, sandbox, namedTables, running } = runningFile("faults");
  const { lagMs, ...others } = fields as { lagMs?: number };
  const body = { ...others, lag_ms: lagMs, verb, sandbox: (await sandbox.open()).id };
  const { id } = await control<{ id: string }>(server, "POST", "faults", body);
  const fired = async () => {
    const { faults } = await sandbox.report<{ faults: { id: string; fired: number }[] }>();
    const fault = faults.find((each) => each.id === id);
    if (!fault) throw new Error(`trinamo: the fault ${id} has ended, so its count is no longer known`);
    return fault.fired;
  };
  const { table, index } = fields as Selection;
  const hasFired = () => fired().then(Boolean, () => false);
  const test = running?.test.name;
  const use = table && { subject: `the fault ${verb}`, table, index, needsStream: false, test, hasFired };
  if (use) namedTables.watch(use);
  return {
    id,
    fired,
    async remove() {
      if (use && (await hasFired())) namedTables.forget(use); // the count ends with the fault
      await control(server, "DELETE", `faults/${id}`);
    },
  };
}

export const faults = {
  /** Throttles requests. Of a batch, single items stay unprocessed. */
  throttle: (fields: Throttling = {}) => add("throttle", fields),
  /** Responds with a server error, and does not execute the request. */
  failBefore: (fields: ServerError = {}) => add("fail_before", fields),
  /** Executes the request, and responds with a server error. */
  lostAnswer: (fields: ServerError = {}) => add("lost_answer", fields),
  /** Executes the request, and closes the connection without a response. */
  dropReply: (fields: Selection = {}) => add("drop_reply", fields),
  /** Rejects writes as if a transaction were changing the item. */
  transactionConflict: (fields: Omit<Selection, "index"> = {}) => add("transaction_conflict", fields),
  /** Leaves items of batches unprocessed: the last `items`, or each with the `probability`. */
  unprocessed: (fields: Omit<Selection, "index"> & { items?: number } = {}) => add("unprocessed", fields),
  /** Ends the pages of Query and Scan early. */
  shortPages: (fields: Omit<Selection, "key"> & ({ items: number } | { bytes: number })) => add("short_pages", fields),
  /** Makes eventually consistent reads return the data of `lagMs` milliseconds ago. */
  staleReads: (fields: Selection & { lagMs: number }) => add("stale_reads", fields),
  /** Makes GSIs lag behind their table. */
  indexLag: (fields: Pick<Selection, "table" | "index" | "seconds"> & { lagMs: number }) => add("index_lag", fields),
  delay: (fields: Selection & { ms: number }) => add("delay", fields),
};
