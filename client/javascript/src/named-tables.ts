/** Finds the triggers and faults whose table never existed. A table may be created later, so no name can be rejected. */

import type { Sandbox } from "./sandbox.js";

export interface Known {
  tables: string[];
  streams: string[];
  /** Of each table that still exists. */
  indexes: Record<string, string[]>;
  complete: boolean;
}

export interface Use {
  /** Such as "the trigger orders". */
  subject: string;
  /** A name or an ARN. */
  table: string;
  index?: string | undefined;
  /** A trigger needs one. It only gets a line, because it may serve other tests. */
  needsStream: boolean;
  /** Undefined in shared setup. Any test of the file may then create the table. */
  test: string | undefined;
  /** Some faults fire before the server looks for the table. */
  hasFired?: () => Promise<boolean>;
}

const LISTED_MAX = 10;

/** A test has passed without its fault. */
export class IdleFault extends Error {}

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

  /** Call this before each reset that ends a test, and before the sandbox is deleted. Returns the error of a fault. */
  async check(ending: "test" | "file"): Promise<IdleFault | undefined> {
    if (!this.#unmet.size) return undefined;
    const known = await this.sandbox.send<Known>("GET", "/tables");
    if (!known.complete) this.#unmet.clear();
    let idle: IdleFault | undefined;
    for (const [use, hadTable] of this.#unmet) {
      const name = /:table\/([^/]+)/.exec(use.table)?.[1] ?? use.table;
      const hasTable = hadTable || known.tables.includes(name);
      this.#unmet.set(use, hasTable);
      const hasIndex = !use.index || (known.indexes[name]?.includes(use.index) ?? true);
      const isMet = use.needsStream ? known.streams.includes(name) : known.tables.includes(name) && hasIndex;
      if (isMet || (await use.hasFired?.())) this.forget(use);
      else if (use.test !== undefined || ending === "file") {
        this.forget(use);
        const lack = use.needsStream ? "has no stream enabled" : `has no index ${use.index}`;
        const reason = hasTable ? lack : `never existed. ${listed(known.tables)}`;
        const place = use.test === undefined ? "" : ` of "${use.test}"`;
        const line = `trinamo: ${use.subject}${place} had no effect, because the table ${name} ${reason}.`;
        if (use.needsStream) process.stderr.write(`${line}\n`);
        else idle ??= new IdleFault(line);
      }
    }
    return idle;
  }
}

export function listed(tables: string[]): string {
  if (!tables.length) return "The sandbox has no tables";
  const more = tables.length > LISTED_MAX ? ` and ${tables.length - LISTED_MAX} more` : "";
  return `The sandbox has ${tables.slice(0, LISTED_MAX).join(", ")}${more}`;
}
