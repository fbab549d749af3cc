/** Classifies values without `instanceof`, because Jest gives each file its own `Object`. */

/** A mock function of Vitest or Jest. */
export interface Mock {
  mock: { calls: unknown[][] };
}

/** The prototypes of the classes that the project defines. */
export const projectPrototypes = new WeakSet<object>();

export function isObject(value: unknown): value is object {
  return typeof value === "function" || (typeof value === "object" && value !== null);
}

export function isPlain(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Whether it is a plain object, a class of the project, or an instance of such a class. */
export function belongsToProject(value: object): boolean {
  if (typeof value === "function") return projectPrototypes.has(value.prototype);
  return isPlain(value) || projectPrototypes.has(Object.getPrototypeOf(value));
}

export function isMock(value: unknown): value is Mock {
  return typeof value === "function" && Reflect.get(value, "_isMockFunction") === true;
}

/** It includes a function with methods in its prototype, which is what older compilers make of a class. */
export function isClass(value: unknown): value is new () => object {
  if (typeof value !== "function" || !value.prototype) return false;
  return /^class\b/.test(sourceOf(value)) || Object.getOwnPropertyNames(value.prototype).length > 1;
}

export function sourceOf(value: object): string {
  return Function.prototype.toString.call(value);
}

/** Returns the own properties of an object that are no getters. */
export function fieldsOf(value: object): [string, unknown][] {
  const descriptors = Object.entries(Object.getOwnPropertyDescriptors(value));
  return descriptors.filter(([, each]) => "value" in each).map(([name, each]) => [name, each.value]);
}

/** It runs no getter, and is not misled by a proxy that makes up its members. */
export function dataMemberOf(owner: object | null, name: string): unknown {
  if (!owner) return undefined;
  const found = Object.getOwnPropertyDescriptor(owner, name);
  return found ? found.value : dataMemberOf(Object.getPrototypeOf(owner), name);
}

/** Returns undefined if a getter or a proxy of the project throws. */
export function tryRead<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
