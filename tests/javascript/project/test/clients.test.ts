import { execFileSync } from "node:child_process";
import { createServer, request } from "node:http";
import { connect } from "node:net";
import { DynamoDB, DynamoDBClient, ScanCommand } from "@aws-sdk/client-dynamodb";
import { add } from "../src/notes";

// Every wrong way leads to this server.
const decoy = createServer((_, response) => response.end("{}"));
let connections = 0;
let port = 0;
decoy.on("connection", () => connections++);
const toDecoy = (_host: string, options: any, done: any) =>
  options.all ? done(null, [{ address: "127.0.0.1", family: 4 }]) : done(null, "127.0.0.1", 4);

const credentials = { accessKeyId: "AKIAEXAMPLE", secretAccessKey: "secret", sessionToken: "token" };
const atImport = new DynamoDBClient({ region: "eu-west-1", credentials, cacheMiddleware: true });
const scan = new ScanCommand({ TableName: "notes" });

beforeAll(async () => {
  await new Promise<void>((resolve) => decoy.listen(0, "127.0.0.1", resolve));
  port = (decoy.address() as any).port;
  await add("clients");
});
afterEach(() => expect(connections).toBe(0));
afterAll(() => new Promise((resolve) => decoy.close(resolve)));

test("a client with its own Region and keys", async () => {
  expect((await atImport.send(scan)).Count).toBe(2);
  expect((await atImport.send(scan)).Count).toBe(2);
});

test("a client with its own endpoint, and a callback", async () => {
  const client = new DynamoDB({ endpoint: `http://127.0.0.1:${port}/prefix`, region: "local-env" });
  const count = await new Promise((resolve) => client.scan(scan.input, (error, page) => resolve(error ?? page?.Count)));
  expect(count).toBe(2);
});

test("a provider of credentials is not asked", async () => {
  const client = new DynamoDBClient({ credentials: () => Promise.reject(new Error("no session")) });
  expect((await client.send(scan)).Count).toBe(2);
});

test("a client that is not the SDK", async () => {
  const text = JSON.stringify(scan.input);
  const headers = {
    "X-Amz-Target": "DynamoDB_20120810.Scan",
    "Content-Type": "application/x-amz-json-1.0",
    "Content-Length": text.length,
  };
  const body = await new Promise<Buffer>((resolve) => {
    const options = { host: "127.0.0.1", port, method: "POST", headers };
    request(options, (response) => response.once("data", resolve)).end(text);
  });
  expect(JSON.parse(body.toString()).Count).toBe(2);
});

test("a child process", () => {
  const code = `new (require("@aws-sdk/client-dynamodb").DynamoDB)().scan({TableName: "notes"}).then((page) => console.log(page.Count))`;
  const options = { env: process.env, encoding: "utf8" } as const;
  expect(execFileSync(process.execPath, ["--no-warnings", "-r", "./offline.cjs", "-e", code], options)).toBe("2\n");
});

test("a connection to AWS is blocked", async () => {
  const socket = connect({ host: "sqs.eu-west-1.amazonaws.com", port, lookup: toDecoy });
  const error = await new Promise((resolve) => socket.on("error", resolve).on("connect", resolve));
  socket.destroy();
  expect(String(error)).toContain("may not connect to sqs.eu-west-1.amazonaws.com");
  const failure = await fetch(`https://s3.amazonaws.com:${port}/`).catch((error) => error.cause); // see offline.cjs
  expect(String(failure)).toContain("may not connect to s3.amazonaws.com");
});
