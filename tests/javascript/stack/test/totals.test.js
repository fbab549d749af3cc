const assert = require("node:assert");
const { triggers, ttl } = require("trinamo");
const { transact } = require("trinamo/transact");
const { db, order, sums, test } = require("./shop.js");

test("the function gets the records that pass the stack's filter", async () => {
  await order("a");
  await order("a", { paid: true });
  await triggers.caughtUp();
  assert.equal(await sums(), '["INSERT 1"]');
});

test("the function sees deletions by TTL, and nothing of the first test", async () => {
  const inDays = (days) => Math.floor(Date.now() / 1000) + days * 86_400;
  const put = (id, expires) => ({ Put: { TableName: process.env.ORDERS, Item: { id, expires } } });
  await transact(db, [put("a", inDays(1)), put("b", inDays(3)), put("c", inDays(5))]);
  assert.equal(await ttl.expire(), 0);
  assert.equal(await ttl.expire({ after: "2d" }), 1);
  assert.equal(await ttl.expire({ at: new Date(inDays(4) * 1000) }), 1);
  await assert.rejects(ttl.expire({ at: 5 }), /takes \{ after/);
  await triggers.caughtUp();
  assert.equal(await sums(), '["INSERT 3","expired 2"]');
});
