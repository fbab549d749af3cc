/** Runs the functions of a file's triggers. Each fetches its events from the server, so this process needs no port. */

import { AsyncLocalStorage } from "node:async_hooks";
import type { Socket } from "node:net";
import { textOf, warn, withCause } from "./errors.js";
import type { NamedTables, Use } from "./named-tables.js";
import type { Sandbox } from "./sandbox.js";
import { TIMEOUT_MS as CONTROL_MS } from "./server/control.js";
import type { DiscardedRecord, Handler, StreamRecord, Trigger, TriggerSettings, WaitOptions } from "./triggers.js";

const TIMEOUT_MS = 900_000; // Lambda: the maximum duration of a call
const ERRORS_MAX = 100;
const QUOTED_MAX = 1_000; // the server shortens the text of an error
const FAILURE = /^trinamo: the trigger (\S+) (keeps failing|has discarded)/;

interface Next {
  running: boolean;
  request_id?: string;
  event?: unknown;
}

interface Batch extends Pick<DiscardedRecord, "error" | "condition"> {
  records: StreamRecord[];
}

interface Replay {
  replayed: number;
  left: number;
  error: string | null;
}

interface Polling {
  name: string;
  isOfTest: boolean;
  use: Use;
  socket?: Socket;
  isInCall: boolean;
  /** What the function has last thrown in this test, by the text that the server has got. */
  errors: Map<string, unknown>;
}

export class Functions {
  readonly #all = new Set<Polling>();
  /** The name of the running test. */
  #test: string | undefined;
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
    const polling = { name, isOfTest: test !== undefined, use, isInCall: false, errors: new Map() };
    this.#all.add(polling);
    this.#poll(polling, handler, !!settings.reportFailures)
      .catch((error) => this.#all.has(polling) && warn(`the trigger ${name} has stopped: ${textOf(error)}`))
      .finally(() => this.#all.delete(polling));
    return { name, remove: () => this.#remove(polling) };
  }

  async caughtUp(options: WaitOptions): Promise<void> {
    const { timeoutMs, allowDiscards = false, ...others } = Object(options);
    const isValid = timeoutMs === undefined || (Number.isFinite(timeoutMs) && timeoutMs > 0);
    if (
      typeof options !== "object" ||
      Object.keys(others).length > 0 ||
      !isValid ||
      allowDiscards !== !!allowDiscards
    ) {
      throw new Error(
        "trinamo: triggers.caughtUp takes timeoutMs, a number of milliseconds above 0, and allowDiscards, true or false",
      );
    }
    this.#requireTriggers();
    try {
      const body = { timeout: timeoutMs && timeoutMs / 1000, allow_discards: allowDiscards };
      await this.sandbox.send("POST", "/catch-up", body, (socket) => socket.setTimeout(CONTROL_MS + (timeoutMs ?? 0)));
    } catch (error) {
      const { message } = error as Error;
      const [, name, verb] = FAILURE.exec(message) ?? [];
      if (!name) throw error;
      const own = this.#errorOf(name, message);
      if (verb === "keeps failing") throw own ? own.error : error;
      const line = `${message.replace(/^trinamo: /, "")}. If the test expects that, call caughtUp({ allowDiscards: true })`;
      if (!own) throw new Error(`trinamo: ${line}`);
      warn(line); // the function's own error does not name the records
      throw own.error;
    }
  }

  async discarded(): Promise<DiscardedRecord[]> {
    this.#requireTriggers();
    const found: DiscardedRecord[] = [];
    for (const trigger of await this.sandbox.triggersWithDiscards()) {
      const { discarded } = await this.sandbox.askTrigger<{ discarded: Batch[] }>("GET", "discarded", trigger);
      for (const { records, error, condition } of discarded) {
        found.push(...records.map((record) => ({ ...record, trigger, error, condition })));
      }
    }
    return found;
  }

  async replay(): Promise<number> {
    this.#requireTriggers();
    this.sandbox.isUsed = true;
    let count = 0;
    let failure: { error: unknown } | undefined;
    for (const name of await this.sandbox.triggersWithDiscards()) {
      const { replayed, left, error } = await this.sandbox.askTrigger<Replay>("POST", "replay", name);
      count += replayed;
      if (!left) continue;
      const line = `trinamo: the trigger ${name} has not processed ${left} of its discarded records: ${error}`;
      failure ??= this.#errorOf(name, line) ?? { error: new Error(line) };
    }
    if (failure) throw failure.error;
    return count;
  }

  #requireTriggers(): void {
    if (this.hasTriggers) return;
    throw new Error('trinamo: there is no trigger; call triggers.add, or set "trinamo.functions" in package.json');
  }

  /** Returns what the function of a trigger in this process has thrown, if a line of the server quotes that. */
  #errorOf(name: string, line: string): { error: unknown } | undefined {
    const errors = [...this.#all].find((each) => each.name === name)?.errors ?? [];
    const quoted = [...errors].filter(([text]) => line.includes(text.slice(0, QUOTED_MAX)));
    const [longest] = quoted.sort(([one], [other]) => other.length - one.length);
    return longest && { error: withCause(longest[1]) };
  }

  beginTest(name: string): void {
    this.#test = name;
    for (const each of this.#all) each.socket?.ref(); // the test may wait only for its function
  }

  /** `reset` ends the test's data and triggers, unless the tests share their data. */
  async endTest(reset: () => Promise<void>, sharesData: boolean): Promise<void> {
    this.#test = undefined;
    const all = [...this.#all];
    for (const each of all) each.socket?.unref();
    await reset();
    for (const each of all) {
      const { name } = each;
      if (each.isInCall) warn(`the function of the trigger ${name} outlives its test, and may affect the next`);
      each.errors.clear();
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
      } catch (error) {
        const text = textOf(error);
        ended = { request_id, error: text };
        // The first discard is reported, so the oldest errors stay.
        if (polling.errors.size < ERRORS_MAX || polling.errors.has(text)) polling.errors.set(text, error);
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
