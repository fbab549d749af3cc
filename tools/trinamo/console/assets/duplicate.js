// Copies the items of a table into its duplicate.

import { count } from "./dom.js";
import { call, readAll } from "./api.js";
import { placeText } from "./namespace.js";
import { withProgress } from "./notices.js";
import { attributeOf } from "./values.js";

const POLL_MS = 200;

// Under another key, items could replace each other. This throws before the duplicate exists, so the user can correct it.
// `key` has the duplicate's key attributes, as in AttributeDefinitions.
export async function checkItemsFit(writer, source, key) {
  const seen = new Set();
  let lost = 0;
  await withProgress(writer, `Checking the items of ${source.TableName}`, source.ItemCount, async (advance) => {
    for await (const items of readAll(source.TableName, writer.reading)) {
      for (const item of items) {
        const values = key.map((each) => attributeOf(item, each.AttributeName)?.[each.AttributeType]);
        const text = JSON.stringify(values);
        if (!values.every(Boolean) || seen.has(text)) lost += 1;
        seen.add(text);
      }
      advance(items.length);
    }
  });
  if (lost) {
    throw new Error(
      `The duplicate would lack ${count(lost, "item")}. Each item needs a unique key of the chosen type. ` +
        'Choose another key, or turn off "Copy its items".',
    );
  }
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
