/**
 * Notices that TTL has deleted an item of a failed test, although the item had not expired by the test's faked date.
 *
 * The server is asked only if a write had a number between the faked date and the real one.
 */

import type { Test } from "./plan.js";
import { mayDelete, partsOf, type RequestLog, realNow, type Sent } from "./request-log.js";
import { shared } from "./routing/shared.js";

type Item = Record<string, { N?: string } | undefined>;

/** A put or an update, alone or in a batch or a transaction. */
interface Write {
  TableName: string;
  Item?: Item;
  Key?: Item;
  UpdateExpression?: string;
  ExpressionAttributeNames?: Record<string, string>;
  ExpressionAttributeValues?: Item;
}

interface Expiry {
  attribute: string;
  keyNames: string[];
}

/** The parts of a test file that reach its sandbox. */
interface Target {
  server: URL;
  headers(original: Record<string, string>, caller: string): Record<string, string>;
  caller(): string;
}

const WRITES_MAX = 25; // each takes a request
const ANSWER_MAX_MS = 2_000; // the test's faults still apply
const ASSIGNMENT = /([#\w]+)\s*=\s*(?:if_not_exists\s*\([^,]*,\s*)?(:\w+)/g;

export class ExpiryHint {
  constructor(
    private readonly log: RequestLog,
    private readonly target: Target,
    private readonly sharesData: boolean,
  ) {}

  /** Call this before the reset. Returns whether it has printed a line. */
  async explain(failed: Test): Promise<boolean> {
    const line = await this.#lineFor(failed).catch(() => undefined); // a fault may have hit the questions
    if (line) process.stderr.write(`trinamo: ${line}\n`);
    return !!line;
  }

  async #lineFor(failed: Test): Promise<string | undefined> {
    const sent = this.log.sent.filter((each) => this.#isSeenBy(failed, each));
    const dates = sent.flatMap(({ fakedDate }) => fakedDate ?? []);
    if (!dates.length) return undefined;
    const isEarly = (seconds: number) => Math.max(...dates) < seconds && seconds <= realNow() / 1000;
    const suspects = sent
      .filter(({ result, fakedDate }) => result === "done" && fakedDate !== undefined)
      .flatMap((request) => writesOf(request).map((write) => ({ request, write, numbers: numbersOf(write) })))
      .filter(({ numbers }) => [...numbers.values()].some(isEarly));
    const expiries = new Map<string, Expiry | undefined>();
    for (const { request, write, numbers } of suspects.slice(0, WRITES_MAX)) {
      const { TableName } = write;
      if (!expiries.has(TableName)) expiries.set(TableName, await this.#expiryOf(request, TableName));
      const expiry = expiries.get(TableName);
      const seconds = expiry && numbers.get(expiry.attribute);
      if (!seconds || !isEarly(seconds)) continue;
      const Key = write.Key ?? Object.fromEntries(expiry.keyNames.map((name) => [name, write.Item?.[name]]));
      const parts = partsOf(TableName, Key);
      if (sent.slice(sent.indexOf(request) + 1).some((later) => mayDelete(later, parts))) continue;
      const read = { TableName, Key, ConsistentRead: true };
      if ((await this.#ask<{ Item?: Item }>(request, "GetItem", read)).Item) continue;
      return (
        `"${failed.name}" failed, and TTL deleted the item ${JSON.stringify(Key)} of ${TableName}. Its ` +
        `"${expiry.attribute}" is ${new Date(seconds * 1000).toISOString()}, and the server uses the real date, not ` +
        "the faked one. Fake a date in the future."
      );
    }
    return undefined;
  }

  /** Whether no reset has undone a request. */
  #isSeenBy(failed: Test, { test, suite }: Sent): boolean {
    if (test) return test === failed || (this.sharesData && test.file === failed.file);
    return !suite || failed.suite.path.includes(suite);
  }

  async #expiryOf(request: Sent, TableName: string): Promise<Expiry | undefined> {
    type Ttl = { TimeToLiveDescription: { TimeToLiveStatus: string; AttributeName: string } };
    const { TimeToLiveDescription: ttl } = await this.#ask<Ttl>(request, "DescribeTimeToLive", { TableName });
    if (ttl.TimeToLiveStatus !== "ENABLED") return undefined;
    type Described = { Table: { KeySchema: { AttributeName: string }[] } };
    const { Table } = await this.#ask<Described>(request, "DescribeTable", { TableName });
    return { attribute: ttl.AttributeName, keyNames: Table.KeySchema.map((each) => each.AttributeName) };
  }

  /** Sends a request to the Region of an earlier one. */
  #ask<T>({ authorization }: Sent, operation: string, body: object): Promise<T> {
    const { target } = this;
    const own = { "content-type": "application/x-amz-json-1.0", "x-amz-target": `DynamoDB_20120810.${operation}` };
    const headers = target.headers({ ...own, authorization }, target.caller());
    return new Promise<string>((resolve, reject) => {
      const options = { method: "POST", headers, agent: false, timeout: ANSWER_MAX_MS };
      const request = shared.request(target.server.origin, options, (response) => {
        let text = "";
        response.setEncoding("utf8").on("error", reject);
        response.on("data", (part) => {
          text += part;
        });
        response.on("end", () => (response.statusCode === 200 ? resolve(text) : reject(new Error(text))));
      });
      request.on("timeout", () => request.destroy(new Error("timeout"))).on("error", reject);
      request.end(JSON.stringify(body));
    }).then((text) => JSON.parse(text));
  }
}

function writesOf({ operation, body }: Sent): Write[] {
  const request = JSON.parse(body);
  if (operation === "PutItem" || operation === "UpdateItem") return [request];
  if (operation === "TransactWriteItems") {
    return request.TransactItems.flatMap((each: { Put?: Write; Update?: Write }) => each.Put ?? each.Update ?? []);
  }
  if (operation !== "BatchWriteItem") return [];
  return Object.entries<{ PutRequest?: { Item: Item } }[]>(request.RequestItems).flatMap(([TableName, writes]) =>
    writes.flatMap(({ PutRequest }) => (PutRequest ? { TableName, ...PutRequest } : [])),
  );
}

/** Returns the value that a write gives each attribute, or NaN if that is no number. */
function numbersOf(write: Write): Map<string, number> {
  const assigned = [...(write.UpdateExpression ?? "").matchAll(ASSIGNMENT)].map(([, name = "", value = ""]) => [
    write.ExpressionAttributeNames?.[name] ?? name,
    write.ExpressionAttributeValues?.[value],
  ]);
  const item: Item = write.Item ?? Object.fromEntries(assigned);
  return new Map(Object.entries(item).map(([name, value]) => [name, Number(value?.N)]));
}
