/** Lists the tables after a failure that a wrong or undefined table name has caused. The CDK's names cannot be guessed. */

import { type Known, listed } from "./named-tables.js";
import type { RequestLog } from "./request-log.js";
import type { Sandbox } from "./sandbox.js";

const VARIABLES_MAX = 10;

export class TableHint {
  #isGiven = false;

  constructor(
    private readonly log: RequestLog,
    private readonly sandbox: Sandbox,
    private readonly hasTemplate: boolean,
  ) {}

  /** Prints a line for the first such failure. An error that the test has caught is no evidence, so it needs `errors`. */
  async explain(subject: string, errors: unknown[]): Promise<void> {
    if (this.#isGiven) return;
    const thrown = errors.flat().flatMap((each) => [each, (each as Error | undefined)?.cause]) as (Error | undefined)[];
    const lacksName = thrown.some(
      (each) => each?.name === "ValidationException" && /Value null at 'tableName'/i.test(each.message),
    );
    const name = thrown.some((each) => each?.name === "ResourceNotFoundException") ? this.#missing() : undefined;
    if (!lacksName && !name) return;
    const known = await this.sandbox.send<Known>("GET", "/tables");
    if (!known.complete || (name && known.tables.includes(name))) return;
    this.#isGiven = true;
    const cause = name ? `the table ${name} does not exist` : "a request has no TableName";
    const sentences = [`${subject} failed, because ${cause}`, listed(known.tables), this.#remedy(known.tables)];
    process.stderr.write(`trinamo: ${sentences.filter(Boolean).join(". ")}.\n`);
  }

  /** Returns the table that a request has last missed, unless this file has created it. */
  #missing(): string | undefined {
    const { sent } = this.log;
    const last = sent.filter(({ result }) => result === "no table").at(-1);
    const name: unknown = last && JSON.parse(last.body).TableName;
    if (typeof name !== "string" || name.startsWith("arn:")) return undefined;
    const isCreated = sent.some((each) => each.operation === "CreateTable" && each.body.includes(JSON.stringify(name)));
    return isCreated ? undefined : name;
  }

  #remedy(tables: string[]): string {
    if (!tables.length && !this.hasTemplate) {
      return 'If your tests do not create them, name a template in package.json: "trinamo": {"init": "FILE"}';
    }
    const variables = Object.entries(process.env ?? {})
      .filter(([, value]) => value && tables.includes(value))
      .map(([name, value]) => `${name}=${value}`);
    return variables.length ? `These variables name them: ${variables.slice(0, VARIABLES_MAX).join(", ")}` : "";
  }
}
