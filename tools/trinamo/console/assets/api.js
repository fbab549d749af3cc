// Requests to the server: operations of DynamoDB, and control requests under /_trinamo/.
//
// Without --auth a server accepts any signature, and the account and Region in it select the tables. With --auth, requests are
// signed here with the user's keys (AWS Signature Version 4).

const STREAMS = new Set(["ListStreams", "DescribeStream", "GetShardIterator", "GetRecords"]);
const SCALING = "application-autoscaling"; // its operations are named "application-autoscaling:…"
const BATCH = 25; // DynamoDB: requests in a BatchWriteItem
const TRIES_MAX = 10;
const UNSIGNED = "0".repeat(64);
const text = new TextEncoder();

// Kept until the tab is closed, and sent to this server only.
export const session = {
  account: "", // the access key id
  region: "us-east-1",
  secret: "",
  token: "",
  controlToken: "",
  sandbox: null, // the one that is shown, as GET /_trinamo/sandboxes lists it
  ...JSON.parse(sessionStorage.getItem("trinamo") ?? "{}"),
};

export function remember(changes) {
  Object.assign(session, changes);
  sessionStorage.setItem("trinamo", JSON.stringify(session));
}

export class Refused extends Error {
  constructor(status, code, message, body) {
    super(message ? (code ? `${code}: ${message}` : message) : code || `HTTP status ${status}`);
    Object.assign(this, { status, code, text: message ?? "", body });
  }
}

async function send(method, url, headers, body, signal) {
  let response;
  try {
    response = await fetch(url, { method, headers, body, signal });
  } catch (error) {
    if (error.name === "AbortError") throw error;
    throw new Refused(0, "", "The server is not responding. Is trinamo dev running?");
  }
  const received = await response.text();
  try {
    return [response, received ? JSON.parse(received) : {}];
  } catch {
    throw new Refused(response.status, "", received.slice(0, 500));
  }
}

// Performs an operation, such as call("GetItem", { TableName: ... }). With `background` it is not in the list of requests,
// unless it touches items or changes something.
export async function call(operation, parameters, { background = false, signal } = {}) {
  const service = STREAMS.has(operation) ? "DynamoDBStreams" : "DynamoDB";
  const headers = { "content-type": "application/x-amz-json-1.0", "x-amz-target": `${service}_20120810.${operation}` };
  const isScaling = operation.startsWith(`${SCALING}:`);
  if (isScaling) {
    headers["content-type"] = "application/x-amz-json-1.1";
    headers["x-amz-target"] = `AnyScaleFrontendService.${operation.split(":")[1]}`;
  }
  const body = JSON.stringify(parameters);
  const query = background ? "background" : "";
  await sign("POST", "/", query, headers, body, isScaling ? SCALING : undefined);
  const [response, answer] = await send("POST", query ? `/?${query}` : "/", headers, body, signal);
  if (!response.ok) {
    const code = (answer.__type ?? "").split("#").pop();
    throw new Refused(response.status, code, answer.message ?? answer.Message, answer);
  }
  return answer;
}

// Returns the names of all tables, without a line in the list of requests.
export async function listTables() {
  const names = [];
  let ExclusiveStartTableName;
  do {
    const page = await call("ListTables", { ExclusiveStartTableName }, { background: true });
    names.push(...page.TableNames);
    ExclusiveStartTableName = page.LastEvaluatedTableName;
  } while (ExclusiveStartTableName);
  return names.sort(); // Alternator lists them in no order
}

// Iterates over the pages of all items of a table.
export async function* readAll(TableName) {
  let ExclusiveStartKey;
  do {
    const page = await call("Scan", { TableName, ConsistentRead: true, ExclusiveStartKey });
    yield page.Items;
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey);
}

// Writes any number of items: requests as in BatchWriteItem. Unprocessed ones are sent again, a few times.
export async function writeAll(table, requests) {
  let left = requests;
  for (let tries = 0; left.length && tries < TRIES_MAX;) {
    const batch = left.slice(0, BATCH);
    const answer = await call("BatchWriteItem", { RequestItems: { [table]: batch } });
    const unprocessed = answer.UnprocessedItems?.[table] ?? [];
    left = [...left.slice(BATCH), ...unprocessed];
    tries = unprocessed.length === batch.length ? tries + 1 : 0;
  }
  if (left.length) throw new Error(`The table is not accepting writes. Unprocessed requests: ${left.length}`);
}

// control("GET", "cluster"), control("POST", "faults", { verb: "crash", node: "n1" })
export async function control(method, name, parameters, query = "", { token = session.controlToken } = {}) {
  const headers = { "content-type": "application/json" };
  const body = method === "GET" ? undefined : JSON.stringify(parameters ?? {});
  if (token) headers.authorization = `Bearer ${token}`;
  else if (session.secret) {
    // The keys of a sandbox get the views of that sandbox, and cannot leave it.
    const isOfServer = method !== "GET" || /^(cluster|sandboxes)/.test(name);
    await sign(method, `/_trinamo/${name}`, query, headers, body ?? "", "dynamodb", isOfServer ? session : keys());
  }
  const [response, answer] = await send(method, `/_trinamo/${name}${query ? `?${query}` : ""}`, headers, body);
  if (!response.ok && name !== "health") throw new Refused(response.status, "", answer.error, answer);
  if (method !== "GET") dispatchEvent(new Event("controlled"));
  return answer;
}

// AWS Signature Version 4

// Without --auth, the id of a sandbox serves as its key, as for any account.
function keys() {
  const { sandbox, secret } = session;
  return sandbox && secret ? { account: sandbox.AccessKeyId, secret: sandbox.SecretAccessKey } : session;
}

async function sign(method, path, query, headers, body, service = "dynamodb", { account, secret, token } = keys()) {
  const stamp = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  const date = stamp.slice(0, 8);
  const scope = `${date}/${session.region}/${service}/aws4_request`;
  headers["x-amz-date"] = stamp;
  if (token) headers["x-amz-security-token"] = token;
  const signed = { host: location.host, ...headers };
  const names = Object.keys(signed).sort();
  let signature = UNSIGNED;
  if (secret) {
    const canonical = [
      method,
      path,
      query && (query.includes("=") ? query : `${query}=`),
      ...names.map((name) => `${name}:${signed[name].trim()}`),
      "",
      names.join(";"),
      await sha256(body),
    ].join("\n");
    let key = text.encode(`AWS4${secret}`);
    for (const part of scope.split("/")) key = await hmac(key, part);
    signature = hex(await hmac(key, `AWS4-HMAC-SHA256\n${stamp}\n${scope}\n${await sha256(canonical)}`));
  }
  headers.authorization = `AWS4-HMAC-SHA256 Credential=${account || "console"}/${scope}, SignedHeaders=${names.join(";")}, Signature=${signature}`;
}

async function hmac(key, message) {
  const imported = await crypto.subtle.importKey("raw", key, { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  return crypto.subtle.sign("HMAC", imported, text.encode(message));
}

const sha256 = async (message) => hex(await crypto.subtle.digest("SHA-256", text.encode(message)));
const hex = (bytes) => [...new Uint8Array(bytes)].map((byte) => byte.toString(16).padStart(2, "0")).join("");
