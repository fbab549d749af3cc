/** The latest requests of a file, from which hints explain a failed test. */

import { runInThisContext } from "node:vm";
import { testsNow } from "./faked-date.js";
import type { Suite, Test } from "./plan.js";

/** "missed": a read found nothing, or a condition failed. "unknown" also stands for all other errors. */
export type Result = "done" | "missed" | "no table" | "unknown";

export interface Sender {
  /** Undefined in shared setup. */
  test: Test | undefined;
  isInBody: boolean;
  /** The innermost suite whose setup has run. */
  suite: Suite | undefined;
}

export interface Sent extends Sender {
  operation: string;
  body: string;
  /** The header, which has the client's Region. */
  authorization: string;
  /** The test's date in seconds, if that was faked to be in the past. */
  fakedDate: number | undefined;
  result: Result;
}

export interface Output {
  Item?: object;
  Count?: number;
  Responses?: Record<string, unknown[]>;
  UnprocessedItems?: object;
  UnprocessedKeys?: object;
}

const REQUESTS_MAX = 500;
const BODY_MAX = 20_000;
const FAKED_MIN_MS = 1_000;
const VALUE = /\{"[SNB]":"(?:[^"\\]|\\.)*"\}/g;
const ERRORS: Record<string, Result> = {
  ConditionalCheckFailedException: "missed",
  ResourceNotFoundException: "no table",
};

/** Jest may have replaced the `Date` of the tests' context already. */
export const realNow: () => number = runInThisContext("Date").now;

export class RequestLog {
  readonly sent: Sent[] = [];

  /** The caller sets the entry's `result` later. */
  note(sender: Sender, headers: Record<string, string>, payload: unknown): Sent | undefined {
    const bytes = ArrayBuffer.isView(payload) && Buffer.from(payload.buffer, payload.byteOffset, payload.byteLength);
    const body = bytes || payload;
    if (!(typeof body === "string" || Buffer.isBuffer(body)) || body.length > BODY_MAX) return undefined;
    const { "x-amz-target": target = headers["X-Amz-Target"] ?? "", authorization = "" } = headers;
    const now = testsNow();
    const entry: Sent = {
      ...sender,
      operation: target.split(".")[1] ?? "",
      body: body.toString(),
      authorization,
      fakedDate: now < realNow() - FAKED_MIN_MS ? now / 1000 : undefined,
      result: "unknown",
    };
    this.sent.push(entry);
    // A test that polls must not push its writes out.
    if (this.sent.length > REQUESTS_MAX) this.sent.splice(Math.max(0, this.sent.findIndex(isSuccessfulRead)), 1);
    return entry;
  }
}

function isSuccessfulRead({ operation, result }: Sent): boolean {
  return result === "done" && /Get|Query|Scan|Describe|List/.test(operation);
}

export function resultOf(operation: string, output: Output): Result {
  if (Object.keys(output.UnprocessedItems ?? output.UnprocessedKeys ?? {}).length) return "unknown";
  if (operation === "GetItem") return output.Item ? "done" : "missed";
  if (operation === "BatchGetItem") return Object.values(output.Responses ?? {}).flat().length ? "done" : "missed";
  return output.Count === 0 ? "missed" : "done";
}

export function resultOfError(error: unknown): Result {
  return ERRORS[(error as Error | undefined)?.name ?? ""] ?? "unknown";
}

/** Returns the texts that a request has if it concerns the item with this key. */
export function partsOf(table: string, key: object = {}): string[] {
  return [JSON.stringify(table), ...(JSON.stringify(key).match(VALUE) ?? [])];
}

/** Whether a request may have deleted the item with these parts, or its table. */
export function mayDelete({ operation, body }: Sent, parts: string[]): boolean {
  if (operation.includes("Execute")) return /\bdelete\b/i.test(body);
  const needed = operation === "DeleteTable" ? parts.slice(0, 1) : parts;
  const isDeletion = operation.startsWith("Delete") || /"Delete(Request)?":/.test(body);
  return isDeletion && needed.every((part) => body.includes(part));
}
