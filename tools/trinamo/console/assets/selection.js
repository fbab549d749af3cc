// Deletes the selected rows. If one of their items has changed since it was loaded, none is deleted.

import { count, h } from "./dom.js";
import { call } from "./api.js";
import { confirm, open } from "./dialogs.js";
import { itemsTarget, placeText } from "./namespace.js";
import { notice, withProgress } from "./notices.js";
import { readSelect } from "./statement.js";
import { ItemChanged, differenceTable, readStored, replaceRead } from "./unchanged.js";
import { attributeOf, keyOf, keyText, same } from "./values.js";

const NAMED_MAX = 5; // keys in a text
const READ_MAX = 100; // DynamoDB: keys in a BatchGetItem
const AT_ONCE = 25; // requests; BatchWriteItem takes no conditions

const others = (all) => (all.length > NAMED_MAX ? ` and ${(all.length - NAMED_MAX).toLocaleString("en")} more` : "");

// `done()` is called when the rows may be outdated.
export function deleteSelected(results, done) {
  const { place, table } = results;
  const rows = [...results.selected];
  const textOf = (item) => keyText(keyOf(item, table.KeySchema));
  const keys = rows.map((row) => keyOf(row, table.KeySchema));
  const where = `${table.TableName} in ${placeText(place)}`;
  const work = async (writer) => {
    const stored = new Map();
    await withProgress(writer, `Comparing items of ${where}`, keys.length, async (advance) => {
      for (let next = 0; next < keys.length; next += READ_MAX) {
        const batch = keys.slice(next, next + READ_MAX);
        for (const item of await readItems(writer, table, batch)) stored.set(textOf(item), item);
        advance(batch.length);
      }
    });
    const pairs = rows.filter((row) => stored.has(textOf(row))).map((row) => shownParts(results, row, stored.get(textOf(row))));
    const changed = pairs.filter(([seen, now]) => !same(seen, now));
    if (changed.length) return showChanges({ place, table: table.TableName }, changed, textOf);
    const kept = [];
    const deleted = await withProgress(writer, `Deleting items of ${where}`, stored.size, (advance) =>
      deleteItems(writer, table, [...stored.values()], advance, kept),
    );
    const gone = rows.length - deleted - kept.length;
    const text = [
      `${count(deleted, "item")} deleted from ${where}.`,
      kept.length > 0 && `Kept, because of a change in the meantime: ${kept.slice(0, NAMED_MAX).map(textOf).join("; ")}${others(kept)}.`,
      gone > 0 && `${count(gone, "item was", "items were")} gone already.`,
    ];
    return notice(text.filter(Boolean).join(" "), kept.length ? "caution" : "info");
  };
  const named = keys.slice(0, NAMED_MAX).map((key) => h("code.line-of-list", keyText(key)));
  const target = { ...itemsTarget(place, table), requests: ["DeleteItem"], keys };
  const text = [h("span", named, others(keys)), "This cannot be undone."];
  confirm(`Delete ${count(keys.length, "item")}?`, text, "Delete", target, (writer) => work(writer).finally(done));
}

async function readItems(writer, table, Keys) {
  const { TableName } = table;
  const answer = await call("BatchGetItem", { RequestItems: { [TableName]: { Keys, ConsistentRead: true } } }, writer.reading);
  const items = attributeOf(answer.Responses, TableName) ?? [];
  for (const key of attributeOf(answer.UnprocessedKeys, TableName)?.Keys ?? []) items.push(await readStored(writer, table, key));
  return items.filter(Boolean);
}

// Returns a row and its stored item, with the attributes that the row can show. A nested value has no name in the item.
function shownParts({ request, source }, row, stored) {
  if (!source.isPartial) return [row, stored];
  const { Statement } = request.parameters;
  const paths = Statement && readSelect(Statement).paths;
  const isTopLevel = (name) => paths.every((path) => path.length === 1 || path.at(-1) !== name);
  const names = paths ? paths.filter((path) => path.length === 1).flat().filter(isTopLevel) : Object.keys(row);
  return [row, stored].map((item) => Object.fromEntries(Object.entries(item).filter(([name]) => names.includes(name))));
}

// Adds the items that have changed after all to `kept`.
async function deleteItems(writer, table, items, advance, kept) {
  const remove = (item) =>
    replaceRead(writer, table, item, null).then(
      () => advance(1),
      (error) => {
        if (!(error instanceof ItemChanged)) throw error;
        if (error.stored) kept.push(item);
      },
    );
  for (let next = 0; next < items.length; next += AT_ONCE) {
    const ended = await Promise.allSettled(items.slice(next, next + AT_ONCE).map(remove));
    const failed = ended.find(({ status }) => status === "rejected");
    if (failed) throw failed.reason;
  }
}

function showChanges(target, changed, textOf) {
  const change = ([seen, now]) => h("div.conflict", h("code", textOf(seen)), differenceTable("As loaded", seen, now));
  const build = (close) =>
    h(
      "div.fields",
      h("p", `${count(changed.length, "selected item has", "selected items have")} changed in the meantime. Review the rows, and select them again.`),
      changed.slice(0, NAMED_MAX).map(change),
      others(changed),
      h("footer", h("button", { type: "button", autofocus: true, onclick: close }, "Close")),
    );
  open("Nothing was deleted", build, { target });
}
