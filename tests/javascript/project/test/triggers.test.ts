import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { type StreamEvent, triggers } from "trinamo";
import { add, db, ids } from "../src/notes";

const order = (id: string) => db.put({ TableName: "orders", Item: { id } });
const idsOf = (event: StreamEvent) => event.Records.map((record) => record.dynamodb.Keys.id.S as string);

beforeAll(async () => {
  await new DynamoDB({}).createTable({
    TableName: "orders",
    KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
    AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }],
    BillingMode: "PAY_PER_REQUEST",
    StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" },
  });
});

describe("with a trigger", () => {
  const seen: string[] = [];

  beforeAll(async () => {
    await triggers.add("orders", async (event) => {
      seen.push(...idsOf(event));
      for (const id of idsOf(event)) await add(`note of ${id}`);
    });
    await order("setup");
  });

  test("the function writes to the sandbox", async () => {
    await order("a");
    await triggers.caughtUp();
    expect(await ids()).toEqual(["init", "note of a", "note of setup"]);
    await order("unawaited");
  });

  test("the next test gets nothing of the first", async () => {
    seen.length = 0;
    await order("b");
    await triggers.caughtUp();
    expect(seen).toEqual(["b"]);
    expect(await ids()).toEqual(["init", "note of b", "note of setup"]);
  });
});

test("a wait throws the function's error, unless a filter drops the record", async () => {
  const error = new Error("no total");
  const filters = [{ dynamodb: { Keys: { id: { S: ["bad"] } } } }];
  await triggers.add("orders", () => Promise.reject(error), { filters });
  await order("good");
  await triggers.caughtUp();
  await order("bad");
  await expect(triggers.caughtUp()).rejects.toBe(error);
});

test("an error that no wait has thrown is printed", async () => {
  await new Promise((called, failed) => {
    const handler = () => {
      called(undefined);
      throw new Error("unnoticed");
    };
    triggers.add("orders", handler).then(() => order("c"), failed);
  });
});

test("a wait with a timeout says what blocks the trigger", async () => {
  await expect(triggers.caughtUp({ timeoutMs: 0 })).rejects.toThrow("milliseconds above 0");
  let release = () => {};
  await triggers.add("orders", () => new Promise<void>((resolve) => (release = resolve)));
  await order("late");
  await expect(triggers.caughtUp({ timeoutMs: 200 })).rejects.toThrow("has not caught up within 0.2 s, because");
  const timer = setInterval(() => release(), 10);
  await triggers.caughtUp().finally(() => clearInterval(timer));
});

test("a wait throws the error of a discard once, with the errors inside it, and a replay delivers the record", async () => {
  const inner = new TypeError("no total");
  const error = Object.assign(new Error("the batch failed"), { recordErrors: [inner] });
  let isRepaired = false;
  const handler = (event: StreamEvent) => {
    if (idsOf(event).includes("bad") && !isRepaired) throw error;
  };
  await triggers.add("orders", handler, { retries: 0, batchSize: 1, batchingWindow: 60 });
  await order("bad");
  await order("good");
  await expect(triggers.caughtUp()).rejects.toBe(error);
  expect(error.cause).toBe(inner);
  await triggers.caughtUp();
  expect(await triggers.discarded()).toMatchObject([
    { dynamodb: { Keys: { id: { S: "bad" } } }, error: "Error: the batch failed; caused by TypeError: no total" },
  ]);
  await expect(triggers.replay()).rejects.toBe(error);
  isRepaired = true;
  expect(await triggers.replay()).toBe(1);
  expect(await triggers.discarded()).toEqual([]);
});

test("the triggers have ended with their suite and their tests", async () => {
  await expect(triggers.caughtUp()).rejects.toThrow("there is no trigger");
  await expect(triggers.add("notes", () => {})).rejects.toThrow("the table notes has no stream");
});
