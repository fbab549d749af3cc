const assert = require("node:assert");
const { triggers } = require("trinamo");
const { db, order, sums, test } = require("./shop.js");

test("a poisoned record fails the wait, and is replayed after its repair", async () => {
  await Promise.all(["a", "poison", "b"].map((id) => order(id)));
  await assert.rejects(triggers.caughtUp(), /records of \{"id":"poison"\}: .*the batch failed.*allowDiscards/);
  const [record, ...others] = await triggers.discarded();
  assert.deepEqual([record.dynamodb.NewImage.id.S, record.condition, others.length], ["poison", "RetryAttemptsExhausted", 0]);
  await assert.rejects(triggers.replay(), /has not processed 1 of its discarded records: .*the batch failed/);
  await db.put({ TableName: process.env.SUMS, Item: { id: "repaired" } });
  assert.equal(await triggers.replay(), 1);
  assert.equal(await sums(), '["INSERT 3"]');
});

test("a discard can be expected", async () => {
  await order("poison");
  await triggers.caughtUp({ allowDiscards: true });
  assert.equal((await triggers.discarded()).length, 1);
});

test("a discard without a wait is printed", async () => {
  await order("poison");
  while ((await triggers.discarded()).length === 0);
});
