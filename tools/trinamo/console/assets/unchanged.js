// Writes that replace or delete only the item that the user has seen.
//
// No condition says "and no other attributes". So the item is compared first, the write has a condition on its attributes, and what
// it replaced is compared once more. If that had gained an attribute in between, it is put back.

import { h, table } from "./dom.js";
import { call } from "./api.js";
import { contrasted, differences } from "./differences.js";
import { notice } from "./notices.js";
import { attributeOf, keyOf, keyText, preview, same } from "./values.js";

const COMPARED_MAX = 140; // attributes in a condition: DynamoDB allows 300 operators
const warned = new WeakSet(); // writers

// `stored` is the item as it is now, or undefined.
export class ItemChanged extends Error {
  constructor(stored) {
    super("The item was changed in the meantime.");
    this.stored = stored;
  }
}

export async function readStored(writer, { TableName, KeySchema }, item) {
  return (await call("GetItem", { TableName, Key: keyOf(item, KeySchema), ConsistentRead: true }, writer.reading)).Item;
}

// Replaces the item that was `seen` by `item`. Either may be missing, for a creation or a deletion. Throws `ItemChanged`.
export async function replaceSeen(writer, table, seen, item) {
  const { TableName, KeySchema } = table;
  const Key = keyOf(seen ?? item, KeySchema);
  const [operation, request] = item ? ["PutItem", { TableName, Item: item }] : ["DeleteItem", { TableName, Key }];
  if (seen) await checkStored(writer, table, Key, seen);
  try {
    const { Attributes: replaced } = await writer.call(operation, { ...request, ...conditionOf(seen, Key), ReturnValues: "ALL_OLD" });
    if (replaced && !same(replaced, seen)) await putBack(writer, Key, { seen, replaced, item });
  } catch (error) {
    if (error.code === "ConditionalCheckFailedException") throw new ItemChanged(await readStored(writer, table, Key));
    // Alternator's write isolation `forbid_rmw` rejects all conditions. A read before the write is then the only check.
    if (error.code !== "ValidationException" || !error.message.includes("forbid_rmw")) throw error;
    await checkStored(writer, table, Key, seen ?? undefined);
    await writer.call(operation, request);
    if (!warned.has(writer)) notice("This table forbids conditions, so a change at the same moment may have been overwritten.");
    warned.add(writer);
  }
}

async function checkStored(writer, table, key, expected) {
  const stored = await readStored(writer, table, key);
  if (!same(stored, expected)) throw new ItemChanged(stored);
}

// Undoes the write of `item`, and throws `ItemChanged`. If it cannot, a notice has the values that were lost.
async function putBack(writer, key, { seen, replaced, item }) {
  let newer;
  try {
    ({ Attributes: newer } = await writer.putBack(replaced, { ...conditionOf(item, key), ReturnValues: "ALL_OLD" }));
  } catch {
    reportLoss(key, seen, replaced);
    return;
  }
  if (newer) reportLoss(key, item, newer);
  throw new ItemChanged(replaced);
}

function reportLoss(key, expected, replaced) {
  const lost = differing(expected, replaced).map((name) => `${name}: ${preview(attributeOf(replaced, name))}`);
  if (lost.length) notice(`A concurrent change to ${keyText(key)} was lost. ${lost.join(", ")}`, "error");
}

// The condition that an item still has these attributes, or is still missing.
function conditionOf(item, key) {
  if (!item) return { ConditionExpression: "attribute_not_exists(#key)", ExpressionAttributeNames: { "#key": Object.keys(key)[0] } };
  const entries = Object.entries(item).slice(0, COMPARED_MAX);
  return {
    ConditionExpression: entries.map((_, n) => `#${n} = :${n}`).join(" AND "),
    ExpressionAttributeNames: Object.fromEntries(entries.map(([name], n) => [`#${n}`, name])),
    ExpressionAttributeValues: Object.fromEntries(entries.map(([, value], n) => [`:${n}`, value])),
  };
}

const differing = (a, b) => Object.keys({ ...a, ...b }).filter((name) => !same(attributeOf(a, name), attributeOf(b, name)));

// A table of the attributes that differ. `then` is the title for those that were `seen`.
export function differenceTable(then, seen, stored) {
  const cell = (path, value, other) => h("td", value ? contrasted(path, value, other) : h("span.faint", "(none)"));
  const rows = differing(seen, stored)
    .flatMap((name) => differences(name, attributeOf(seen, name), attributeOf(stored, name)))
    .map(([path, before, after]) => h("tr", h("th", path), cell(path, before, after), cell(path, after, before)));
  return table("table", ["Attribute", then, "Stored now"], rows);
}
