/** Records a call's requests to a mocked DynamoDB client. In repeats, the server responds in place of the mock. */

import { types } from "node:util";
import { attemptHeader, completed } from "../callers/header.js";
import type { TestFile } from "../test-file.js";
import { currentAttempt } from "./attempt.js";
import { intercept } from "./intercept.js";
import { dynamoClients } from "./services.js";
import type { Snapshot } from "./snapshot.js";
import { isObject, isPlain, tryRead } from "./values.js";

export interface Reply {
  response?: unknown;
  error?: string;
}

const PLACEHOLDER = "trinamo-placeholder";
const EXCHANGES_MAX = 200; // as on the server
const DEPTH_MAX = 24;
const COMMAND = /^_?(Query|Scan|Get|Put|Update|Delete|BatchGet|BatchWrite|TransactWrite)(?:Items?)?Command$/;
const OPERATIONS: Record<string, string> = { Query: "Query", Scan: "Scan", TransactWrite: "TransactWriteItems" };

/** What one call has asked of its mocks, as plain JSON. Each value that is not JSON gets a placeholder. */
export class Recording {
  readonly exchanges: object[] = [];
  /** Sends the request of a repeat to the server. */
  ask: ((request: object) => Promise<Reply>) | undefined;
  readonly #names = new Map<unknown, string>();
  readonly #values = new Map<unknown, unknown>();

  /** It sees the response before the code under test can change it. */
  add(request: object, returned: unknown, raised = false): void {
    if (this.exchanges.length >= EXCHANGES_MAX) return;
    const exchange = { ...request };
    this.exchanges.push(exchange);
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

  #name(value: unknown): string {
    const name = this.#names.get(value) ?? `${PLACEHOLDER}-${this.#names.size}`;
    this.#names.set(value, name);
    this.#values.set(name, value);
    return name;
  }
}

function mapValues(value: object, change: (each: unknown) => unknown): object {
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, change(each)]));
}

/** It is called for each call, to get in front of the test's present mocks. Returns functions that undo it. */
export function watchMocks(file: TestFile, before: Snapshot): (() => void)[] {
  const instances = [...before.clients].filter((each) => {
    const service = (each as { config?: { serviceId?: unknown } }).config?.serviceId;
    return typeof service !== "string" || service === "DynamoDB";
  });
  const mocked = [...dynamoClients, ...instances].filter((each) => Object.hasOwn(each, "send"));
  return mocked.map((owner) => {
    const undo = intercept(owner, "send", (proceed, args) => send(file, args, () => proceed(args)));
    before.update(owner);
    return undo;
  });
}

function send(file: TestFile, args: unknown[], proceed: () => unknown): unknown {
  const attempt = currentAttempt();
  const command = typeof args.at(-1) === "function" ? undefined : tryRead(() => readCommand(args[0]));
  if (!attempt || !command) return proceed();
  const { mocked } = attempt.call;
  const caller = completed(attemptHeader(file.running?.test.name ?? "", attempt, file.stacks?.read() ?? []), {}, "");
  const request = { operation: command.operation, parameters: mocked.plain({ ...command.input }, null), caller };
  if (!attempt.role) {
    try {
      const returned = proceed();
      mocked.add(request, returned);
      return returned;
    } catch (error) {
      mocked.add(request, error, true);
      throw error;
    }
  }
  const { ask } = mocked;
  if (!ask) return proceed(); // the call also uses a real table
  attempt.requests++;
  if (attempt.isOver()) return attempt.reject();
  return attempt.track(async () => {
    const { response, error } = await ask(request);
    if (error !== undefined) throw mocked.restored(error);
    return mocked.restored(response);
  });
}

/** A mock of the whole module may replace a command with its input, or with an object that holds the input. */
function readCommand(command: unknown): { operation: string; input: object } | undefined {
  if (!isObject(command)) return undefined;
  const namesTables = (each: object) => "TableName" in each || "RequestItems" in each || "TransactItems" in each;
  const input = [command, ...Object.values(command)].filter(isObject).find(namesTables);
  if (!input) return undefined;
  const { name } = command.constructor;
  const verb = name.endsWith("Command") ? COMMAND.exec(name)?.[1] : verbOf(input);
  if (verb) return { operation: OPERATIONS[verb] ?? `${verb}Item`, input };
  if (!("Key" in input)) return undefined;
  // GetItem and DeleteItem look alike. Without the table, the guess cannot cause a finding about permissions.
  const deletes = "ConditionExpression" in input || "ReturnValues" in input;
  return { operation: deletes ? "DeleteItem" : "GetItem", input: { ...input, TableName: null } };
}

function verbOf(input: object): string | undefined {
  if ("KeyConditionExpression" in input) return "Query";
  if ("UpdateExpression" in input) return "Update";
  if ("Item" in input) return "Put";
  if ("RequestItems" in input) {
    return Object.values(input.RequestItems as object).some(Array.isArray) ? "BatchWrite" : "BatchGet";
  }
  if ("TransactItems" in input) {
    return (input.TransactItems as object[]).some((each) => "Get" in each) ? undefined : "TransactWrite";
  }
  // DescribeTable looks like a Scan without these.
  return ["FilterExpression", "ExclusiveStartKey", "Limit"].some((each) => each in input) ? "Scan" : undefined;
}
