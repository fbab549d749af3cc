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
    const name = [...`${this.name} > ${title}`]
      .slice(0, NAME_MAX)
      .join("")
      .replace(/\p{Cc}|\p{Cs}/gu, " ");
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

/** Returns a function that says whether a test is to run. Call that in the order in which the tests run. */
export function readSelection(needsEarlierTests: boolean): (test: Test) => boolean {
  const path = process.env.TRINAMO_TESTS;
  if (!path) return () => true;
  const names = new Set<string>(JSON.parse(readFileSync(path, "utf8")));
  if (!needsEarlierTests) return (test) => names.has(test.name);
  return (test) => names.delete(test.name) || [...names].some((later) => later.startsWith(`${test.file} > `));
}
