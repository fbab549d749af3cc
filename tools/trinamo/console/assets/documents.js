// The parameters of a request as the DocumentClient of @aws-sdk/lib-dynamodb takes them: with native values.

const COMMANDS = new Map(
  Object.entries({
    GetItem: "Get",
    PutItem: "Put",
    UpdateItem: "Update",
    DeleteItem: "Delete",
    Query: "Query",
    Scan: "Scan",
    BatchGetItem: "BatchGet",
    BatchWriteItem: "BatchWrite",
    TransactGetItems: "TransactGet",
    TransactWriteItems: "TransactWrite",
    ExecuteStatement: "ExecuteStatement",
    BatchExecuteStatement: "BatchExecuteStatement",
    ExecuteTransaction: "ExecuteTransaction",
  }),
);
const ITEMS = ["Item", "Key", "ExclusiveStartKey", "ExpressionAttributeValues"];
const LEGACY = ["Expected", "AttributeUpdates", "KeyConditions", "QueryFilter", "ScanFilter"];
const NAMES = ["RequestItems", "ExpressionAttributeNames"]; // maps whose keys are the user's
const UNSAFE_NAMES = ["constructor", "__proto__"]; // the DocumentClient rejects or loses these attributes

// A value that is written as a call, such as `new Set([1, 2])`.
export class Call {
  constructor(name, ...values) {
    Object.assign(this, { name, values });
  }
}

class NotADocument extends Error {}

// Returns { command, input, hasExactNumbers }, or null if only the low-level client can send this very request.
export function toDocument(operation, parameters) {
  if (!COMMANDS.has(operation)) return null;
  let hasExactNumbers = false;
  const exact = (text) => {
    hasExactNumbers = true;
    return new Call("NumberValue.from", text);
  };

  const value = (typed) => {
    check(isObject(typed) && Object.keys(typed).length === 1);
    const [[type, content]] = Object.entries(typed);
    if (type === "M") return item(content);
    if (type === "L") return list(content).map(value);
    if (type === "NULL" && content === true) return null;
    if (type === "BOOL" && typeof content === "boolean") return content;
    if (["SS", "NS", "BS"].includes(type)) {
      check(list(content).length > 0 && new Set(content).size === content.length);
      const elements = content.map((each) => value({ [type[0]]: each }));
      return new Call("new Set", type === "NS" && !content.every(isNative) ? content.map(exact) : elements);
    }
    check(typeof content === "string" && ["S", "N", "B"].includes(type));
    if (type === "B") return new Call("Buffer.from", content, "base64");
    return type === "S" ? content : isNative(content) ? Number(content) : exact(content);
  };

  const item = (attributes) => {
    check(isObject(attributes) && !UNSAFE_NAMES.some((name) => Object.hasOwn(attributes, name)));
    return mapValues(attributes, value);
  };

  const field = (content, name) => {
    check(!LEGACY.includes(name));
    if (ITEMS.includes(name)) return item(content);
    if (name === "Keys") return list(content).map(item);
    if (name === "Parameters") return list(content).map(value);
    return NAMES.includes(name) && isObject(content) ? mapValues(content, (each) => request(each)) : request(content);
  };

  const request = (part) => (Array.isArray(part) ? part.map(request) : isObject(part) ? mapValues(part, field) : part);

  try {
    return { command: COMMANDS.get(operation), input: request(parameters), hasExactNumbers };
  } catch (error) {
    if (error instanceof NotADocument) return null;
    throw error;
  }
}

// Whether a JavaScript number holds these digits.
const isNative = (text) => String(Number(text)) === text && Math.abs(Number(text)) <= Number.MAX_SAFE_INTEGER;
const isObject = (value) => value !== null && typeof value === "object" && !Array.isArray(value);
const mapValues = (object, convert) =>
  Object.fromEntries(Object.entries(object).map(([name, each]) => [name, convert(each, name)]));

function check(holds) {
  if (!holds) throw new NotADocument();
}

function list(content) {
  check(Array.isArray(content));
  return content;
}
