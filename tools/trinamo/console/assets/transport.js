// Signs and sends requests. Only api.js, which reads, and gate.js, which writes, may import this file.
//
// Without --auth a server accepts any signature, and the account and Region in it select the tables. With --auth, requests are
// signed here with the user's keys (AWS Signature Version 4).

const STREAMS = new Set(["ListStreams", "DescribeStream", "GetShardIterator", "GetRecords"]);
const SCALING = "application-autoscaling"; // its operations are named "application-autoscaling:…"
const UNSIGNED = "0".repeat(64);
const text = new TextEncoder();

// `status` is 0 if no response arrived.
class Refused extends Error {
  constructor(status, code, message, body) {
    super(message ? (code ? `${code}: ${message}` : message) : code || `HTTP status ${status}`);
    Object.assign(this, { status, code, text: message ?? "", body });
  }
}

async function send(method, url, headers, body, signal) {
  let response, received;
  try {
    response = await fetch(url, { method, headers, body, signal });
    received = await response.text();
  } catch (error) {
    if (error.name === "AbortError") throw error;
    throw new Refused(0, "", "The server is not responding. Is trinamo dev running?");
  }
  try {
    return [response, received ? JSON.parse(received) : {}];
  } catch {
    throw new Refused(response.status, "", received.slice(0, 500));
  }
}

// With `background`, the request is not in the list of requests, unless it touches items or changes something.
export async function sendOperation(place, operation, parameters, { background = false, signal } = {}) {
  const service = STREAMS.has(operation) ? "DynamoDBStreams" : "DynamoDB";
  const headers = { "content-type": "application/x-amz-json-1.0", "x-amz-target": `${service}_20120810.${operation}` };
  const isScaling = operation.startsWith(`${SCALING}:`);
  if (isScaling) {
    headers["content-type"] = "application/x-amz-json-1.1";
    headers["x-amz-target"] = `AnyScaleFrontendService.${operation.split(":")[1]}`;
  }
  const body = JSON.stringify(parameters);
  const query = background ? "background" : "";
  await sign("POST", "/", query, headers, body, isScaling ? SCALING : "dynamodb", keysOf(place));
  const [response, answer] = await send("POST", query ? `/?${query}` : "/", headers, body, signal);
  if (!response.ok) {
    const code = (answer.__type ?? "").split("#").pop();
    throw new Refused(response.status, code, answer.message ?? answer.Message, answer);
  }
  return answer;
}

// A request under /_trinamo/.
export async function sendControl(place, method, name, parameters, query = "") {
  const headers = { "content-type": "application/json" };
  const body = method === "GET" ? undefined : JSON.stringify(parameters ?? {});
  if (place.controlToken) headers.authorization = `Bearer ${place.controlToken}`;
  else if (place.secret) {
    // The keys of a sandbox get the views of that sandbox, and cannot leave it.
    const isOfServer = method !== "GET" || /^(cluster|sandboxes)/.test(name);
    await sign(method, `/_trinamo/${name}`, query, headers, body ?? "", "dynamodb", isOfServer ? place : keysOf(place));
  }
  const [response, answer] = await send(method, `/_trinamo/${name}${query ? `?${query}` : ""}`, headers, body);
  if (response.status === 401 && answer.error?.includes("Bearer")) {
    const problem = place.controlToken ? "The control token is wrong. Correct" : "This needs the server's control token. Enter";
    throw new Refused(401, "", `${problem} it under Access keys.`, answer);
  }
  if (!response.ok && name !== "health") throw new Refused(response.status, "", answer.error, answer);
  return answer;
}

// AWS Signature Version 4

// Without --auth, the id of a sandbox serves as its key, as for any account.
function keysOf(place) {
  const { sandbox, secret, region } = place;
  return sandbox && secret ? { account: sandbox.AccessKeyId, secret: sandbox.SecretAccessKey, region } : place;
}

async function sign(method, path, query, headers, body, service, { account, secret, token, region }) {
  const stamp = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  const date = stamp.slice(0, 8);
  const scope = `${date}/${region}/${service}/aws4_request`;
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
