/** Turns arguments and results into plain JSON for the server, and applies the server's changes to arguments. */

import { readFileSync } from "node:fs";
import { types } from "node:util";
import { isProject, pathOf } from "../callers/frames.js";
import { isObject, isPlain, projectPrototypes, tryRead } from "./values.js";

export type Replacement = [path: (string | number)[], value: unknown];

const DEPTH_MAX = 12;
const VALUES_MAX = 50_000;
const METADATA = new Set(["$metadata", "$response", "ConsumedCapacity"]);
const PAGING_HEADER = /^link$|cursor|continuation|pagination|(next|last|start|page)-?(page|key|token|evaluated)|next$/;
const ERROR_FIELDS = ["message", "statusCode", "status", "code"];
const LANGUAGE_ERRORS = new Set(["TypeError", "RangeError", "ReferenceError", "SyntaxError"]);

/** Describes how a call has ended. */
export async function endingOf(ending: PromiseSettledResult<unknown>): Promise<object> {
  if (ending.status === "fulfilled") return { value: plain(await withBody(ending.value)) };
  const error = ending.reason;
  if (!isError(error)) return { error: "Error", value: { message: JSON.stringify(plain(error)) } };
  return { error: nameOf(error), value: plain(error), is_crash: isCrash(error), has_cause: error.cause !== undefined };
}

/** The route handlers of Next.js, Hono and others return a `Response`. */
async function withBody(value: unknown): Promise<unknown> {
  if (!isResponse(value) || value.bodyUsed) return value;
  return responseOf(value.status, await value.clone().text(), Object.fromEntries(value.headers));
}

/** An API may pass its cursor on in a header. Other headers, such as `Date`, change between equal responses. */
export function responseOf(status: number | undefined, body: string, all: object): object {
  const headers = Object.entries(all).filter(([name]) => PAGING_HEADER.test(name));
  return { status, body, ...(headers.length && { headers: Object.fromEntries(headers) }) };
}

export function isResponse(value: unknown): value is Response {
  return typeof Response !== "undefined" && value instanceof Response;
}

export function withoutBody(value: unknown): unknown {
  return isResponse(value) ? { status: value.status } : value;
}

/** The body of a `Request` can be read only once. */
export function withFreshBody(value: unknown): unknown {
  if (typeof Request === "undefined" || !(value instanceof Request) || !value.body) return value;
  return tryRead(() => Reflect.construct(value.constructor, [value.clone()])) ?? value;
}

/** With `isArgument`, only what `replaced` can change is kept. */
export function plain(root: unknown, isArgument = false): unknown {
  let left = VALUES_MAX;
  function convert(value: unknown, outer: object[]): unknown {
    if (typeof value === "string") return wellFormed(value);
    if (typeof value === "bigint") return isArgument ? null : String(value);
    if (!isObject(value)) return value ?? null;
    if (typeof value === "function" || outer.includes(value) || outer.length >= DEPTH_MAX || left-- < 0) return null;
    const inner = (each: unknown) => tryRead(() => convert(each, [...outer, value])) ?? null;
    if (Array.isArray(value) || types.isSet(value)) return [...value].map(inner);
    if (isArgument && !isPlain(value)) return null;
    if (types.isUint8Array(value)) return Buffer.from(value).toString("latin1");
    if (!isError(value) && "toJSON" in value && typeof value.toJSON === "function") return inner(value.toJSON());
    const members = membersOf(value).filter(([name, each]) => each !== undefined && !METADATA.has(name));
    return Object.fromEntries(members.map(([name, each]) => [wellFormed(name), inner(each)]));
  }
  return tryRead(() => convert(root, [])) ?? null;
}

/** Returns a copy of a value with one part replaced. Only the objects along the path are copied. */
export function replaced(value: unknown, [[step, ...path], part]: Replacement): unknown {
  if (step === undefined) return types.isSet(value) && Array.isArray(part) ? new Set(part) : part;
  const copy = Array.isArray(value) || types.isSet(value) ? [...value] : { ...(value as object) };
  Reflect.set(copy, step, replaced(Reflect.get(copy, step), [path, part]));
  return types.isSet(value) ? new Set(copy as unknown[]) : copy;
}

function membersOf(value: object): [string, unknown][] {
  if (types.isMap(value)) return [...value].map(([key, each]) => [String(key), each]);
  if (isError(value)) return ERROR_FIELDS.map((name) => [name, Reflect.get(value, name)]);
  if ("middlewareStack" in value) return []; // a client of the SDK
  const prototype = Object.getPrototypeOf(value);
  // Only getters show the private fields of a class.
  const inherited = projectPrototypes.has(prototype) ? Object.entries(Object.getOwnPropertyDescriptors(prototype)) : [];
  const getters = inherited.filter(([, each]) => each.get).map(([name]) => name);
  return [...Object.keys(value), ...getters].map((name) => [name, tryRead(() => Reflect.get(value, name))]);
}

function wellFormed(text: string): string {
  return text.replace(/\p{Cs}/gu, "\ufffd");
}

function isError(value: unknown): value is Error {
  return types.isNativeError(value) || value instanceof Error;
}

function nameOf(error: Error): string {
  return String(error.name === "Error" ? error.constructor.name : error.name) || "Error";
}

/** Whether the language or the SDK's own checks have thrown an error, and not the code on purpose. */
function isCrash(error: Error): boolean {
  if (error.name === "ValidationException" && "$metadata" in error) return true;
  const [, place = "", line] = /^\s+at (?:.*?\()?(.+?):(\d+):\d+\)?$/m.exec(String(error.stack)) ?? [];
  const file = pathOf(place);
  if (/node_modules[\\/]@(aws-sdk|smithy)[\\/]/.test(file)) return !("$metadata" in error);
  if (!LANGUAGE_ERRORS.has(nameOf(error))) return false;
  const code = isProject(file) ? tryRead(() => readFileSync(file, "utf8").split("\n")[Number(line) - 1]) : "";
  return !code?.includes(`${error.name}(`);
}
