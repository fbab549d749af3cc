/** Runs the functions of a file's triggers. Each fetches its events from the server, so this process needs no port. */

import { AsyncLocalStorage } from "node:async_hooks";
import type { Socket } from "node:net";
import type { NamedTables, Use } from "./named-tables.js";
import type { Sandbox } from "./sandbox.js";
import { TIMEOUT_MS as CONTROL_MS } from "./server/control.js";
import type { Handler, Trigger, TriggerSettings } from "./triggers.js";

const TIMEOUT_MS = 900_000; // Lambda: the maximum duration of a call

interface Next {
  running: boolean;
  request_id?: string;
  event?: unknown;
}

interface Polling {
  name: string;
  isOfTest: boolean;
  use: Use;
  socket?: Socket;
  isInCall: boolean;
  /** The error of the last call. */
  failure?: { error: unknown } | undefined;
}

export class Functions {
  readonly #all = new Set<Polling>();
  /** The name of the running test. */
  #test: string | undefined;
  /** The triggers for which the running test has waited. */
  #seen = new Set<Polling>();
  readonly #calling = new AsyncLocalStorage<string>();

  constructor(
    private readonly sandbox: Sandbox,
    private readonly namedTables: NamedTables,
  ) {}

  get hasTriggers(): boolean {
    return this.#all.size > 0 || this.sandbox.copiesTriggers;
  }

  /** The name of the trigger whose function is running the present code. */
  get calling(): string | undefined {
    return this.#calling.getStore();
  }

  async add(table: string, handler: Handler<unknown>, settings: TriggerSettings): Promise<Trigger> {
    if (typeof handler !== "function") throw new Error("trinamo: triggers.add takes a table's name and a function");
    const members = { Table: table, ...membersOf(settings) };
    this.sandbox.resetsAlways = true;
    const test = this.#test;
    const { name } = await this.sandbox.trackSetup(this.sandbox.send<{ name: string }>("POST", "/triggers", members));
    const use = { subject: `the trigger ${name}`, table, needsStream: true, test };
    this.namedTables.watch(use);
    const polling = { name, isOfTest: test !== undefined, use, isInCall: false };
    this.#all.add(polling);
    this.#poll(polling, handler, !!settings.reportFailures)
      .catch((error) => this.#all.has(polling) && warn(`the trigger ${name} has stopped: ${textOf(error)}`))
      .finally(() => this.#all.delete(polling));
    return { name, remove: () => this.#remove(polling) };
  }

  async caughtUp(options: { timeoutMs?: number }): Promise<void> {
    const { timeoutMs, ...others } = Object(options);
    const isValid = timeoutMs === undefined || (Number.isFinite(timeoutMs) && timeoutMs > 0);
    if (typeof options !== "object" || Object.keys(others).length > 0 || !isValid) {
      throw new Error("trinamo: triggers.caughtUp takes { timeoutMs }, a number of milliseconds above 0");
    }
    if (!this.hasTriggers) {
      throw new Error('trinamo: there is no trigger; call triggers.add, or set "trinamo.triggers" in package.json');
    }
    try {
      const body = { timeout: timeoutMs && timeoutMs / 1000 };
      await this.sandbox.send("POST", "/catch-up", body, (socket) => socket.setTimeout(CONTROL_MS + (timeoutMs ?? 0)));
    } catch (error) {
      const failed = [...this.#all].find(({ name }) => textOf(error).includes(`the trigger ${name} keeps failing`));
      const { failure } = failed ?? {};
      throw failure ? failure.error : error;
    } finally {
      this.#seen = new Set(this.#all);
    }
  }

  beginTest(name: string): void {
    this.#test = name;
    this.#seen.clear();
    for (const each of this.#all) each.socket?.ref(); // the test may wait only for its function
  }

  /** `reset` ends the test's data and triggers, unless the tests share their data. */
  async endTest(reset: () => Promise<void>, sharesData: boolean): Promise<void> {
    this.#test = undefined;
    const all = [...this.#all];
    for (const each of all) each.socket?.unref();
    await reset();
    for (const each of all) {
      const { name, failure } = each;
      if (failure && !this.#seen.has(each))
        warn(`the function of the trigger ${name} failed: ${textOf(failure.error)}`);
      if (each.isInCall) warn(`the function of the trigger ${name} outlives its test, and may affect the next`);
      each.failure = undefined;
      if (each.isOfTest && sharesData) await this.#remove(each);
      if (each.isOfTest) this.#all.delete(each);
    }
  }

  /** Call this before the sandbox is deleted. */
  close(): void {
    this.#all.clear();
  }

  async #remove(polling: Polling): Promise<void> {
    if (this.#all.delete(polling)) await this.sandbox.send("DELETE", pathOf(polling));
  }

  async #poll(polling: Polling, handler: Handler<unknown>, sendsReply: boolean): Promise<void> {
    const onSocket = (socket: Socket) => {
      polling.socket = this.#test !== undefined ? socket : socket.unref(); // some runners end when the event loop is empty
    };
    for (let ended = {}; ;) {
      const { running, request_id, event } = await this.sandbox.send<Next>(
        "POST",
        `${pathOf(polling)}/next`,
        ended,
        onSocket,
      );
      if (!running) return;
      ended = {};
      if (request_id === undefined) continue;
      this.namedTables.forget(polling.use);
      polling.isInCall = true;
      const context = contextOf(polling.name, request_id);
      try {
        const reply = await this.#calling.run(polling.name, handler, event, context, undefined as never);
        ended = { request_id, reply: sendsReply ? JSON.parse(JSON.stringify(reply ?? null)) : null };
        polling.failure = undefined;
      } catch (error) {
        ended = { request_id, error: textOf(error) };
        polling.failure = { error };
      }
      polling.isInCall = false;
    }
  }
}

function membersOf(settings: TriggerSettings): object {
  const { batchSize, batchingWindow, retries, bisectOnError, reportFailures, filters, ...others } = settings;
  const [unknown] = Object.keys(others);
  if (unknown) throw new Error(`trinamo: a trigger has no setting "${unknown}"`);
  if (filters && !Array.isArray(filters))
    throw new Error("trinamo: the filters of a trigger must be a list of patterns");
  return {
    BatchSize: batchSize,
    MaximumBatchingWindowInSeconds: batchingWindow,
    MaximumRetryAttempts: retries,
    BisectBatchOnFunctionError: bisectOnError,
    FunctionResponseTypes: reportFailures ? ["ReportBatchItemFailures"] : undefined,
    FilterCriteria: filters && { Filters: filters.map((each) => ({ Pattern: JSON.stringify(each) })) },
  };
}

function contextOf(name: string, requestId: string): object {
  return {
    awsRequestId: requestId,
    functionName: name,
    functionVersion: "$LATEST",
    invokedFunctionArn: name,
    getRemainingTimeInMillis: () => TIMEOUT_MS,
  };
}

function pathOf({ name }: Polling): string {
  return `/triggers/${encodeURIComponent(name)}`;
}

/** A function may throw anything, such as an object without a prototype. */
function textOf(error: unknown): string {
  try {
    return String(error).replace(/\p{Cc}|\p{Cs}/gu, " ");
  } catch {
    return "an error without a text";
  }
}

function warn(line: string): void {
  process.stderr.write(`trinamo: ${line}\n`);
}
