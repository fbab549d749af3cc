// The same steps as steps.py.
import { readFileSync, writeFileSync } from "node:fs";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { triggers } from "trinamo";
import { test } from "vitest";

const db = new DynamoDB({});
const plan = JSON.parse(readFileSync("plan.json", "utf8"));
const put = (table, key) => db.putItem({ TableName: table, Item: { id: { S: key } } });
const wait = () => triggers.caughtUp({ allowDiscards: true, timeoutMs: 60_000 });

async function calls() {
  const items = (await db.scan({ TableName: "calls" })).Items.filter((each) => each.batches);
  return Object.fromEntries(items.map((each) => [each.id.S, each.batches.L.map((batch) => batch.S)]));
}

async function state() {
  await wait();
  const discarded = (await triggers.discarded()).map((each) => [
    each.eventSourceARN.split("/")[1],
    each.dynamodb.Keys.id.S,
    each.condition,
    each.error,
  ]);
  return { calls: await calls(), discarded };
}

test("the cases", { timeout: 300_000 }, async () => {
  for (const [table, keys] of Object.entries(plan.writes)) for (const key of keys) await put(table, key);
  while (Object.keys(await calls()).length < Object.keys(plan.writes).length);
  while (new Set((await triggers.discarded()).map((each) => each.trigger)).size < plan.discards_by_retries);
  await fetch(`${process.env.AWS_ENDPOINT_URL_DYNAMODB}/_trinamo/clock`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ advance: "1h" }),
  });
  const result = { failed: await state() };
  await put("calls", "repaired");
  await triggers.replay();
  result.replayed = await state();
  const source = readFileSync(plan.file, "utf8");
  writeFileSync(plan.file, `${source}\nhalf = (`);
  await put("load", "a");
  result.load_error = await wait().catch(String);
  writeFileSync(plan.file, source);
  result.loaded = await state();
  writeFileSync("result.json", JSON.stringify(result));
});
