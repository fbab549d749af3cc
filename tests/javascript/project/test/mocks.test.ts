import { faults } from "trinamo";
import { add, ids } from "../src/notes";

declare const vi: any;
const isVitest = typeof vi !== "undefined";
const runner = isVitest ? vi : jest;

test("requests and resets work while time stands still", async () => {
  runner.useFakeTimers({ now: 0 });
  await add("a");
  expect(await ids()).toEqual(["a", "init"]);
});

test("retries work if time advances", async () => {
  runner.useRealTimers();
  runner.useFakeTimers(isVitest ? { shouldAdvanceTime: true } : { advanceTimers: true });
  await faults.failBefore({ count: 1 });
  expect(await ids()).toEqual(["init"]);
  runner.useRealTimers();
});

test("a copy of the SDK that is loaded later uses the sandbox", async () => {
  await add("a");
  runner.resetModules();
  const { DynamoDB } = await import("@aws-sdk/client-dynamodb");
  const credentials = { accessKeyId: "AKIAEXAMPLE", secretAccessKey: "secret" };
  const client = new DynamoDB({ endpoint: "https://dynamodb.invalid", region: "eu-west-1", credentials });
  expect((await client.scan({ TableName: "notes" })).Count).toBe(2);
});
