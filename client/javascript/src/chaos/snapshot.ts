/**
 * Saves the contents of the project's objects and variables, and restores them in place. That includes the recorded calls
 * of mocks. It cannot reach private fields, the variables of closures, or the objects of libraries.
 */

import { types } from "node:util";
import { belongsToProject, fieldsOf, isMock, isObject, tryRead } from "./values.js";

const OBJECTS_MAX = 5_000; // the nearest ones
const UNCHANGED_MAX = 300;
const { is } = Object; // under Jest, each use of a global is slow

/** What the project has imported from libraries. Only the mocks in it are restored. */
export const libraries = new WeakSet<object>();

/** A top-level variable of a module. */
export class Variable {
  constructor(
    readonly name: string,
    readonly get: () => unknown,
    readonly set: (value: unknown) => void,
  ) {}
}

type Contents = [key: unknown, value: unknown][];

export class Snapshot {
  readonly #saved = new Map<object, Contents>();
  /** The lists in which mocks record their calls. */
  readonly #records = new Set<object>();

  /** Each group of roots is searched completely before the next one. */
  constructor(...groups: Iterable<unknown>[]) {
    const seen = new Set<unknown>([globalThis, process.env]);
    for (const roots of groups) {
      const queue = [...roots];
      for (const each of queue) {
        if (!isObject(each) || seen.has(each) || this.#saved.size >= OBJECTS_MAX) continue;
        seen.add(each);
        for (const inner of tryRead(() => this.#save(each)) ?? []) queue.push(inner);
      }
    }
  }

  /** Keeps only the nearest objects and those that have changed. Most others are constants, which slow each repeat. */
  narrow(): void {
    for (const [each, contents] of [...this.#saved].slice(UNCHANGED_MAX)) {
      if (!this.#records.has(each) && !countChanges(each, contents)) this.#saved.delete(each);
    }
  }

  /** Returns a snapshot of the same objects as they are now. */
  again(): Snapshot {
    const present = new Snapshot();
    for (const each of this.#saved.keys()) present.#saved.set(each, contentsOf(each));
    return present;
  }

  restore(): void {
    for (const [each, contents] of this.#saved) {
      if (countChanges(each, contents)) tryRead(() => fill(each, contents));
    }
  }

  /** Counts the changed fields and elements. A call of a mock, such as a logger, keeps nothing. */
  changes(): number {
    const kept = [...this.#saved].filter(([each]) => !this.#records.has(each));
    return kept.reduce((sum, [each, contents]) => sum + countChanges(each, contents), 0);
  }

  /** Returns the values to which an object leads. */
  #save(value: object): unknown[] {
    if (isMock(value)) {
      for (const list of Object.values(value.mock)) {
        if (!Array.isArray(list)) continue;
        this.#records.add(list);
        this.#saved.set(list, contentsOf(list));
      }
      return [];
    }
    if (ArrayBuffer.isView(value)) return [];
    if (!isRestorable(value)) return mocksIn(value);
    const contents = contentsOf(value);
    this.#saved.set(value, contents);
    return contents.map(([, inner]) => inner);
  }
}

function isRestorable(value: object): boolean {
  if (value instanceof Variable || Array.isArray(value) || types.isMap(value) || types.isSet(value)) return true;
  return types.isDate(value) || (!isModule(value) && belongsToProject(value));
}

function isModule(value: object): boolean {
  return (
    libraries.has(value) || Object.hasOwn(value, "__esModule") || Reflect.get(value, Symbol.toStringTag) === "Module"
  );
}

const withoutMocks = new WeakSet<object>();
const LIBRARY_NAMES = 100; // each call would search the hundreds of exports of the SDK again

function mocksIn(value: object): unknown[] {
  if (withoutMocks.has(value)) return [];
  const names = Object.keys(value);
  const fields = names.map((name) => Object.getOwnPropertyDescriptor(value, name)?.value);
  const mocks = fields.filter(isMock);
  if (names.length > LIBRARY_NAMES && !mocks.length) withoutMocks.add(value);
  return mocks;
}

function contentsOf(value: object): Contents {
  if (value instanceof Variable) return [[0, value.get()]];
  if (types.isDate(value)) return [[0, value.getTime()]];
  if (Array.isArray(value) || types.isMap(value) || types.isSet(value)) return [...value.entries()];
  return tryRead(() => fieldsOf(value)) ?? [];
}

function countChanges(value: object, saved: Contents): number {
  const present = contentsOf(value);
  const changed = saved.filter(([key, inner], at) => key !== present[at]?.[0] || !is(inner, present[at]?.[1]));
  return changed.length + Math.max(0, present.length - saved.length);
}

function fill(value: object, contents: Contents): void {
  if (value instanceof Variable) value.set(contents[0]?.[1]);
  else if (types.isDate(value)) value.setTime(contents[0]?.[1] as number);
  else if (types.isSet(value)) {
    value.clear();
    for (const [key] of contents) value.add(key);
  } else if (types.isMap(value)) {
    value.clear();
    for (const [key, inner] of contents) value.set(key, inner);
  } else {
    const names = new Set(contents.map(([key]) => key));
    if (Array.isArray(value)) value.length = contents.length;
    else for (const [name] of fieldsOf(value)) if (!names.has(name)) Reflect.deleteProperty(value, name);
    for (const [key, inner] of contents) Reflect.set(value, key as string, inner);
  }
}
