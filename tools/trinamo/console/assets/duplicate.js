// Copies the items of a table into its duplicate.

import { count } from "./dom.js";
import { call, readAll } from "./api.js";
import { placeText } from "./namespace.js";
import { withProgress } from "./notices.js";
import { indexes, keyType } from "./query.js";
import { attributeOf, keyOf, keyText, typeOf } from "./values.js";

const POLL_MS = 200;
const KEY_BYTES_MAX = { HASH: 2048, RANGE: 1024 };

// Items could replace each other under another key, and an index rejects a key that the source's index has only left out.
// This throws before the duplicate exists, so the user can correct it. `definition` is its CreateTable.
export async function checkItemsFit(writer, source, definition) {
  const seen = new Set();
  let lost = 0;
  let first;
  await withProgress(writer, `Checking the items of ${source.TableName}`, source.ItemCount, async (advance) => {
    for await (const items of readAll(source.TableName, writer.reading)) {
      for (const item of items) {
        const key = JSON.stringify(keyOf(item, definition.KeySchema));
        const problem = findMisfit(item, definition) ?? (seen.has(key) && "the new key is that of another item");
        seen.add(key);
        if (!problem) continue;
        lost += 1;
        first ??= `In ${keyText(keyOf(item, source.KeySchema))}, ${problem}.`;
      }
      advance(items.length);
    }
  });
  if (lost) {
    throw new Error(
      `The duplicate would lack ${count(lost, "item")}. ${first} ` +
        'Correct the items, choose other keys or indexes, or turn off "Copy its items".',
    );
  }
}

// Returns why a table would reject an item, or undefined.
function findMisfit(item, table) {
  for (const owner of [table, ...indexes(table)]) {
    for (const key of owner.KeySchema) {
      const [name, type] = [key.AttributeName, keyType(table, key)];
      const value = attributeOf(item, name);
      const role = `a key of ${owner === table ? "the table" : `index ${owner.IndexName}`}`;
      if (!value && owner !== table) continue;
      if (!value) return `${name} is missing, but it is ${role}`;
      if (typeOf(value) !== type) return `${name} is of type ${typeOf(value)}, but ${role} needs ${type}`;
      const bytes = type === "B" ? atob(value.B).length : new TextEncoder().encode(value[type]).length;
      if (!bytes || bytes > KEY_BYTES_MAX[key.KeyType]) return `${name} is ${bytes ? "too long" : "empty"} for ${role}`;
    }
  }
  return undefined;
}

export function copyItems(writer, source, TableName) {
  const doing = `Copying the items of ${source.TableName} to the new table ${TableName} in ${placeText(writer.reading.place)}`;
  return withProgress(writer, doing, source.ItemCount, async (advance) => {
    while ((await call("DescribeTable", { TableName }, { ...writer.reading, background: true })).Table.TableStatus !== "ACTIVE") {
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    for await (const items of readAll(source.TableName, writer.reading)) {
      const requests = items.map((Item) => ({ PutRequest: { Item } }));
      await writer.writeAll(requests, advance);
    }
  });
}
