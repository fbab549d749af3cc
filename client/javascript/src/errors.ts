/** Describes what a trigger's function has thrown. That may be any value, so no member of an error is certain. */

import { types } from "node:util";

const INNER_MAX = 10;

/** Returns one line with an error and the first error inside it, since the outer one often says only that something has failed. */
export function textOf(error: unknown): string {
  try {
    const texts = [error, ...innerErrors(error).slice(0, 1)].map(String);
    return texts.join("; caused by ").replace(/\p{Cc}|\p{Cs}/gu, " ");
  } catch {
    return "an error without a text"; // such as an object without a prototype
  }
}

/** Gives an error without a cause the errors inside it as its cause, because every runner prints that. */
export function withCause(error: unknown): unknown {
  const inner = innerErrors(error);
  if (inner.length > 0 && !(error as Error).cause) {
    const value = inner.length > 1 ? new AggregateError(inner, inner.map(textOf).join("\n")) : inner[0];
    Reflect.defineProperty(error as Error, "cause", { value, configurable: true, writable: true });
  }
  return error;
}

/** Returns the errors among an error's members: its cause, and lists such as Powertools' `recordErrors`. */
function innerErrors(error: unknown): unknown[] {
  if (!isError(error)) return [];
  const members = Object.values(Object.getOwnPropertyDescriptors(error)).flatMap(({ value }) => value);
  return members.filter((each) => isError(each) && each !== error).slice(0, INNER_MAX);
}

/** Jest runs tests in a context with an `Error` of its own. */
function isError(value: unknown): value is Error {
  return value instanceof Error || types.isNativeError(value);
}

export function warn(line: string): void {
  process.stderr.write(`trinamo: ${line}\n`);
}
