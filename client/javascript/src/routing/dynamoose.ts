/**
 * Dynamoose creates a model's table on first use, and only once in a process. The reset after that test deletes the
 * table. So this creates it again before a later request needs it.
 */

import { packageOf, readSites } from "../callers/frames.js";
import { callerHeader } from "../callers/header.js";
import { tryRead } from "../chaos/values.js";
import type { TestFile } from "../test-file.js";
import { shared } from "./shared.js";

interface Sent {
  operation: string;
  input: { TableName?: string; RequestItems?: object; TransactItems?: Record<string, { TableName?: string }>[] };
}

interface Table {
  setup: Sent[];
  /** The sandbox's count of resets when the table was last set up. */
  resets: number;
  ready?: Promise<void>;
}

export class DynamooseTables {
  readonly #tables = new Map<string, Table>();

  constructor(private readonly file: TestFile) {}

  /** Call this while the sender is on the stack. The request must wait for the returned function. */
  prepare(command: object): (() => Promise<unknown>) | undefined {
    const operation = command.constructor.name.replace(/^_|Command$/g, "");
    const { input = {} } = command as Partial<Sent>;
    const { TableName: table = "" } = input;
    if (operation === "CreateTable" || operation === "DeleteTable") this.#tables.delete(table);
    if (operation === "CreateTable" && this.file.running && isFromDynamoose()) {
      this.#tables.set(table, { setup: [{ operation, input }], resets: this.file.sandbox.resets });
    }
    if (!this.#tables.size) return undefined;
    if (operation === "UpdateTimeToLive") this.#tables.get(table)?.setup.splice(1, 1, { operation, input });
    // Dynamoose itself asks with DescribeTable whether it must create a table.
    if (operation.endsWith("Table")) return undefined;
    return () => Promise.all((tryRead(() => tablesOf(input)) ?? []).map((each) => this.#restore(each)));
  }

  #restore(table: string): Promise<void> | undefined {
    const known = this.#tables.get(table);
    const { resets } = this.file.sandbox;
    if (known && known.resets !== resets) Object.assign(known, { resets, ready: this.#sendAll(known.setup) });
    return known?.ready;
  }

  async #sendAll(setup: Sent[]): Promise<void> {
    for (const { operation, input } of setup) await this.#send(operation, input);
  }

  /** It fails if the reset has kept the table. After any other failure, the waiting request reports the missing table. */
  #send(operation: string, input: object): Promise<void> {
    const { file } = this;
    const own = { "content-type": "application/x-amz-json-1.0", "x-amz-target": `DynamoDB_20120810.${operation}` };
    const caller = callerHeader(file.running?.test.name ?? file.suite.name, undefined, undefined);
    const options = { method: "POST", agent: false, headers: file.headers(own, caller) };
    return new Promise((resolve) => {
      const request = shared.request(file.server.origin, options, (response) => response.resume());
      request.on("error", () => {}).on("close", resolve);
      request.end(JSON.stringify(input));
    });
  }
}

function isFromDynamoose(): boolean {
  return readSites().some((site) => packageOf(site.getFileName() ?? "") === "dynamoose");
}

function tablesOf({ TableName, RequestItems = {}, TransactItems = [] }: Sent["input"]): string[] {
  const ofTransaction = TransactItems.flatMap(Object.values).map((each) => each.TableName);
  return [TableName, ...Object.keys(RequestItems), ...ofTransaction].filter(Boolean);
}
