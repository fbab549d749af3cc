/** Reports the triggers and faults whose table never existed. A table may be created later, so no name can be rejected. */

import type { Sandbox } from "./sandbox.js";

export interface Known {
  tables: string[];
  streams: string[];
  complete: boolean;
}

export interface Use {
  /** Such as "the trigger orders". */
  subject: string;
  /** A name or an ARN. */
  table: string;
  needsStream: boolean;
  /** Undefined in shared setup. Any test of the file may then create the table. */
  test: string | undefined;
  /** Some faults fire before the server looks for the table. */
  hasFired?: () => Promise<boolean>;
}

const LISTED_MAX = 10;

export class NamedTables {
  /** The uses that have lacked their table or stream so far, each with whether its table has existed. */
  readonly #unmet = new Map<Use, boolean>();

  constructor(private readonly sandbox: Sandbox) {}

  watch(use: Use): void {
    this.#unmet.set(use, false);
  }

  forget(use: Use): void {
    this.#unmet.delete(use);
  }

  /** Call this before each reset that ends a test, and before the sandbox is deleted. */
  async check(ending: "test" | "file"): Promise<void> {
    if (!this.#unmet.size) return;
    const known = await this.sandbox.send<Known>("GET", "/tables");
    if (!known.complete) return this.#unmet.clear();
    for (const [use, hadTable] of this.#unmet) {
      const name = /:table\/([^/]+)/.exec(use.table)?.[1] ?? use.table;
      const hasTable = hadTable || known.tables.includes(name);
      this.#unmet.set(use, hasTable);
      const isMet = use.needsStream ? known.streams.includes(name) : hasTable;
      if (isMet || (await use.hasFired?.())) this.forget(use);
      else if (use.test !== undefined || ending === "file") {
        this.forget(use);
        const reason = hasTable ? "has no stream enabled" : `never existed. ${listed(known.tables)}`;
        const place = use.test === undefined ? "" : ` of "${use.test}"`;
        process.stderr.write(`trinamo: ${use.subject}${place} had no effect, because the table ${name} ${reason}.\n`);
      }
    }
  }
}

export function listed(tables: string[]): string {
  if (!tables.length) return "The sandbox has no tables";
  const more = tables.length > LISTED_MAX ? ` and ${tables.length - LISTED_MAX} more` : "";
  return `The sandbox has ${tables.slice(0, LISTED_MAX).join(", ")}${more}`;
}
