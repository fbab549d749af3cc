/** Recognizes the commands of the SDK, and what mocks of the SDK make of them. */

import { dataMemberOf, isObject, tryRead } from "./values.js";

export interface Command {
  operation: string;
  input: object;
}

const NAME = /^_?(Query|Scan|Get|Put|Update|Delete|BatchGet|BatchWrite|Transact(?:Get|Write))(?:Items?)?Command$/;
const PARTIQL = /^_?(ExecuteStatement|BatchExecuteStatement|ExecuteTransaction)Command$/;
const METHODS = [
  ...["query", "scan", "executeStatement", "batchExecuteStatement", "executeTransaction"],
  ...["get", "put", "update", "delete", "batchGet", "batchWrite"].flatMap((each) => [each, `${each}Item`]),
  ...["transactGet", "transactWrite"].flatMap((each) => [each, `${each}Items`]),
];
const SUBJECTS = ["TableName", "RequestItems", "TransactItems", "Statement", "Statements", "TransactStatements"];

/** The commands that a real client has sent. A mock that gets one of them is only a spy. */
export const sent = new WeakSet<object>();
/** An automatic mock of a command's class drops the input. */
const droppedInputs = new WeakMap<object, object>();

/** Returns the API's name for the class of a request for items, such as "GetItem" for `GetCommand`. */
export function operationOf(className: string): string | undefined {
  const verb = NAME.exec(className)?.[1];
  if (!verb) return PARTIQL.exec(className)?.[1];
  if (verb === "Query" || verb === "Scan") return verb;
  return verb.startsWith("Transact") ? `${verb}Items` : `${verb}Item`;
}

/** Returns the operation of the client's method that a mock function replaces, as `query` or `getItem`. */
export function operationOfMethod(client: unknown, mock: object): string | undefined {
  const name = METHODS.find((each) => tryRead(() => dataMemberOf(client as object, each)) === mock);
  return name && operationOfName(name);
}

/** Takes the name of a method, which may follow that of its object. */
export function operationOfName(name: string): string | undefined {
  const method = name.slice(name.lastIndexOf(".") + 1);
  return METHODS.includes(method) ? operationOf(`${method[0]?.toUpperCase()}${method.slice(1)}Command`) : undefined;
}

/** The server knows no other operations of mocks. */
export function canBeExamined({ operation }: Command): boolean {
  return operation !== "TransactGetItems" && !operation.includes("Execute");
}

/** Whether the class of a value is one of the SDK, or an automatic mock of it. */
export function isSdkCommand(value: unknown): value is object {
  return isObject(value) && "resolveMiddleware" in value;
}

/** Call this when a mock function has served as a constructor. */
export function noteMockInstance(instance: unknown, input: unknown): void {
  if (isObject(instance) && isInput(input)) droppedInputs.set(instance, input);
}

/** A mock of the whole module may replace a command with its input, or with an object that holds the input. */
export function inputOf(command: unknown): object | undefined {
  if (!isObject(command) || ArrayBuffer.isView(command) || Array.isArray(command)) return undefined;
  const fields = Object.keys(command).map((name) => Object.getOwnPropertyDescriptor(command, name)?.value);
  return [command, ...fields].find(isInput) ?? droppedInputs.get(command);
}

export function readCommand(command: unknown): Command | undefined {
  const input = inputOf(command);
  if (!input) return undefined;
  const name = (command as object).constructor?.name ?? "";
  const operation = operationOf(name.endsWith("Command") ? name : `${verbOf(input)}Command`);
  if (operation) return { operation, input };
  if (!("Key" in input)) return undefined;
  // GetItem and DeleteItem look alike. Without the table, the guess cannot cause a finding about permissions.
  const deletes = "ConditionExpression" in input || "ReturnValues" in input;
  return { operation: deletes ? "DeleteItem" : "GetItem", input: { ...input, TableName: null } };
}

function isInput(value: unknown): value is object {
  return typeof value === "object" && !!value && SUBJECTS.some((each) => Object.hasOwn(value, each));
}

function verbOf(input: object): string | undefined {
  if ("KeyConditionExpression" in input) return "Query";
  if ("UpdateExpression" in input) return "Update";
  if ("Item" in input) return "Put";
  if ("RequestItems" in input) {
    return Object.values(input.RequestItems as object).some(Array.isArray) ? "BatchWrite" : "BatchGet";
  }
  if ("TransactItems" in input) {
    return (input.TransactItems as object[]).some((each) => "Get" in each) ? "TransactGet" : "TransactWrite";
  }
  // DescribeTable looks like a Scan without these.
  return ["FilterExpression", "ExclusiveStartKey", "Limit"].some((each) => each in input) ? "Scan" : undefined;
}
