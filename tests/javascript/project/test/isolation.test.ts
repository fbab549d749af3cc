import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { faults, usage } from "trinamo";
import { add, db, ids } from "../src/notes";

const has = async (...expected: string[]) => expect(await ids()).toEqual(["file", "init", ...expected].sort());

// Nothing awaits these requests, as when a library creates its tables at import.
const init = { TableName: "notes", Key: { id: "init" } };
void (async () => {
  for (let count = 0; count < 10; count++) await db.get(init);
  await db.put({ TableName: "notes", Item: { id: "init", text: "at import" } });
})();

beforeAll(() => add("file"));
afterEach(() => add("afterEach"));
afterAll(() => has());

test("the setup is not counted", async () => {
  expect((await usage()).requests).toBe(0);
  await add("first");
  await db.delete(init);
  expect(await usage(ids)).toMatchObject({ requests: 3, scans: 3, writeUnits: 0 });
  expect((await usage()).writeUnits).toBe(2);
});

test("a fault ends when it is removed, and with its test", async () => {
  const fault = await faults.throttle({ operation: "PutItem", error: "RequestLimitExceeded" });
  await expect(add("a")).rejects.toMatchObject({ name: "RequestLimitExceeded" });
  expect(await fault.fired()).toBeGreaterThan(1);
  await fault.remove();
  await add("a");
  await faults.failBefore({ operation: "Scan" });
  await expect(faults.delay({ ms: -1 })).rejects.toThrow(/trinamo: .*ms/);
});

test("the server takes every fault", async () => {
  const table = "other";
  await new DynamoDB().createTable({
    TableName: table,
    KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
    AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }],
    BillingMode: "PAY_PER_REQUEST",
  });
  await Promise.all([faults.dropReply({ table }), faults.transactionConflict({ table }), faults.unprocessed({ table })]);
  await Promise.all([faults.shortPages({ table, items: 1 }), faults.staleReads({ table, lagMs: 1 })]);
  await Promise.all([faults.indexLag({ table: "notes", lagMs: 1 }), faults.delay({ table, ms: 1 })]);
});

describe("outer", () => {
  beforeAll(async () => {
    await expect(faults.throttle()).rejects.toThrow("in a test");
    await add("outer");
  });
  test("before the inner suite", () => has("outer"));
  describe("inner", () => {
    beforeAll(() => add("inner"));
    afterAll(async () => {
      await has("inner", "outer");
      await add("afterAll");
    });
    test("first", () => has("inner", "outer"));
    test("second", () => has("inner", "outer"));
  });
  describe("sibling", () => {
    beforeAll(async () => {
      await has("outer");
      await add("sibling");
    });
    test("only", () => has("outer", "sibling"));
  });
  test("after the inner suites", () => has("outer"));
});

describe("concurrent", () => {
  test.concurrent.each(["a", "b"])("%s", async (id) => {
    await add(id);
    await has(id);
  });
});

test("at the end", async () => {
  await has();
  expect((await db.get(init)).Item?.text).toBe("at import");
});
