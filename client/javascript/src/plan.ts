/** Names the tests of a file, and selects those that `trinamo run --chaos` wants to repeat. */

import { readFileSync } from "node:fs";

const NAME_MAX = 900; // the server takes 1,000 characters

/** A test file or a `describe` block. */
export class Suite {
  readonly #counts = new Map<string, number>();

  constructor(
    readonly name: string,
    readonly parent?: Suite,
    readonly file = name,
  ) {}

  /** The suites from the file down to this one. */
  get path(): Suite[] {
    return [...(this.parent?.path ?? []), this];
  }

  suite(title: string): Suite {
    return new Suite(`${this.name} > ${title}`, this, this.file);
  }

  /** Call this in the order of the source, which gives tests with the same title their numbers. */
  test(title: string): Test {
    const file = this.path[0] as Suite;
    const name = printable(`${this.name} > ${title}`);
    const count = (file.#counts.get(name) ?? 0) + 1;
    file.#counts.set(name, count);
    return { name: count === 1 ? name : `${name} (${count})`, suite: this, file: this.file };
  }
}

export interface Test {
  /** The same in every run. */
  name: string;
  suite: Suite;
  file: string;
}

/** The tests that are to run. In the ordinary run, these are all. */
export class Selection {
  readonly #wanted = readNames("TRINAMO_TESTS");
  readonly #skipped = readNames("TRINAMO_SKIPPED_TESTS") ?? new Set();

  constructor(private readonly needsEarlierTests: boolean) {}

  /** Call this in the order in which the tests run. */
  includes(test: Test): boolean {
    const wanted = this.#wanted;
    if (this.#skipped.has(test.name) || this.skips(test.suite)) return false;
    if (!wanted) return true;
    if (!this.needsEarlierTests) return wanted.has(test.name);
    return wanted.delete(test.name) || [...wanted].some((later) => later.startsWith(`${test.file} > `));
  }

  /** Whether a suite must not run, because its hooks or those of an outer suite have side effects. */
  skips(suite: Suite): boolean {
    return suite.path.some((each) => this.#skipped.has(printable(each.name)));
  }
}

/** Reads the list of tests in the file that a variable names. */
export function readNames(variable: string): Set<string> | undefined {
  const path = process.env[variable];
  return path ? new Set(JSON.parse(readFileSync(path, "utf8"))) : undefined;
}

function printable(name: string): string {
  return [...name]
    .slice(0, NAME_MAX)
    .join("")
    .replace(/\p{Cc}|\p{Cs}/gu, " ");
}
