/** The requests to mocks and their responses, in the form that the server reads. */

import { types } from "node:util";
import { sent } from "./commands.js";
import { isObject, isPlain, tryRead } from "./values.js";

export interface Reply {
  response?: unknown;
  error?: string;
}

export interface MockedRequest {
  operation: string;
  parameters: unknown;
  /** The caller header. */
  caller: string;
}

const PLACEHOLDER = "trinamo-placeholder";
export const EXCHANGES_MAX = 200; // as on the server
const DEPTH_MAX = 24;

/** What one call has asked of its mocks, as plain JSON. Each value that is not JSON gets a placeholder. */
export class Recording {
  /** Sends the request of a repeat to the server. */
  ask: ((request: object) => Promise<Reply>) | undefined;
  /** Whether it has left out requests. It still has one of each site, if they fit. */
  isIncomplete = false;
  #exchanges: [command: object, exchange: MockedRequest][] = [];
  readonly #names = new Map<unknown, string>();
  readonly #values = new Map<unknown, unknown>();

  /** It leaves out what a spy has passed on to a real client. */
  get exchanges(): MockedRequest[] {
    this.#exchanges = this.#exchanges.filter(([command]) => !sent.has(command));
    return this.#exchanges.map(([, exchange]) => exchange);
  }

  /** It sees the response before the code under test can change it. */
  add(command: object, request: MockedRequest, returned: unknown, raised = false): void {
    if (sent.has(command) || !this.#makeRoomFor(request)) return;
    const exchange = { ...request };
    this.#exchanges.push([command, exchange]);
    const fail = (error: unknown) => Object.assign(exchange, { response: this.#name(error), raised: true });
    const end = (value: unknown) => Object.assign(exchange, { response: this.plain(value) ?? this.#name(value) });
    if (types.isPromise(returned)) void returned.then(end, fail);
    else (raised ? fail : end)(returned);
  }

  /** `unset` stands for `undefined`. */
  plain(value: unknown, unset?: null, outer: unknown[] = []): unknown {
    if (value === undefined) return unset;
    const isText = typeof value === "string" && !/\p{Cs}/u.test(value);
    if (isText || value === null || typeof value === "boolean" || Number.isFinite(value)) return value;
    if (!isObject(value) || outer.includes(value) || outer.length >= DEPTH_MAX) return this.#name(value);
    const inner = (each: unknown) => this.plain(each, unset, [...outer, value]);
    if (Array.isArray(value)) return value.map(inner);
    return (isPlain(value) && tryRead(() => mapValues(value, inner))) || this.#name(value);
  }

  restored(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((each) => this.restored(each));
    if (isObject(value)) return mapValues(value, (each) => this.restored(each));
    return this.#values.has(value) ? this.#values.get(value) : value;
  }

  #makeRoomFor(request: MockedRequest): boolean {
    const sites = this.#exchanges.length < EXCHANGES_MAX ? [] : this.exchanges.map(siteOf);
    if (sites.length < EXCHANGES_MAX) return true;
    this.isIncomplete = true;
    if (sites.includes(siteOf(request))) return false;
    const duplicate = sites.findLastIndex((each, at) => sites.indexOf(each) < at);
    return duplicate >= 0 && this.#exchanges.splice(duplicate, 1).length > 0;
  }

  #name(value: unknown): string {
    const name = this.#names.get(value) ?? `${PLACEHOLDER}-${this.#names.size}`;
    this.#names.set(value, name);
    this.#values.set(name, value);
    return name;
  }
}

function siteOf({ operation, caller }: MockedRequest): string {
  return `${operation} ${caller}`;
}

function mapValues(value: object, change: (each: unknown) => unknown): object {
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, change(each)]));
}
