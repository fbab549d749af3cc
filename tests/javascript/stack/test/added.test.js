const assert = require("node:assert");
const { triggers } = require("trinamo");
const { handler } = require("../src/totals.ts");
const { order, sums, test } = require("./shop.js");

test("a collector of the test is not code under test", async () => {
  const seen = [];
  await triggers.add(process.env.ORDERS, (event) => seen.push(...event.Records));
  await order("a");
  await triggers.caughtUp();
  assert.equal(seen.length, 1);
});

test("the order is counted", async () => {
  await triggers.add(process.env.ORDERS, handler);
  await order("a");
  await triggers.caughtUp();
  assert.notEqual(await sums(), "[]");
});
