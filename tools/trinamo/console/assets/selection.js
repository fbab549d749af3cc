// Deletes the selected rows, but only if each of them shows its whole item as it is stored. Otherwise none is deleted.

import { count, h } from "./dom.js";
import { call } from "./api.js";
import { confirm, open } from "./dialogs.js";
import { itemsTarget, placeText } from "./namespace.js";
import { notice, withProgress } from "./notices.js";
import { indexes } from "./query.js";
import { readSelect } from "./statement.js";
import { ItemChanged, differenceTable, readStored, replaceSeen } from "./unchanged.js";
import { attributeOf, keyOf, keyText, same } from "./values.js";

const NAMED_MAX = 5; // keys in a text
const READ_MAX = 100; // DynamoDB: keys in a BatchGetItem
const AT_ONCE = 25; // requests; BatchWriteItem takes no conditions

const others = (all) => (all.length > NAMED_MAX ? ` and ${(all.length - NAMED_MAX).toLocaleString("en")} more` : "");

// `refresh()` is called when the rows may be outdated, and `redraw()` when the results have got other rows.
export function deleteSelected(results, { refresh, redraw }) {
  const { place, table } = results;
  const rows = [...results.selected];
  const textOf = (item) => keyText(keyOf(item, table.KeySchema));
  const keys = rows.map((row) => keyOf(row, table.KeySchema));
  const where = `${table.TableName} in ${placeText(place)}`;
  const target = { ...itemsTarget(place, table), requests: ["DeleteItem"], keys };
  let done = refresh;
  const work = async (writer) => {
    const stored = new Map();
    await withProgress(writer, `Comparing items of ${where}`, keys.length, async (advance) => {
      for (let next = 0; next < keys.length; next += READ_MAX) {
        const batch = keys.slice(next, next + READ_MAX);
        for (const item of await readItems(writer, table, batch)) stored.set(textOf(item), item);
        advance(batch.length);
      }
    });
    const pairs = rows.map((row) => [row, stored.get(textOf(row))]).filter(([, item]) => item);
    const changed = pairs.map((pair) => shownParts(results, pair)).filter(differs);
    if (changed.length) {
      const text = "changed in the meantime. Review the rows, and select them again.";
      return showDifferences(target, changed, text, textOf);
    }
    const partial = pairs.filter(differs);
    if (partial.length) {
      results.replaceRows(new Map(partial));
      done = redraw;
      const text = "attributes that the grid did not show. It now shows the whole items. Review them, and click Delete again.";
      return showDifferences(target, partial, text, textOf);
    }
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
  const text = [h("span", named, others(keys)), "This cannot be undone."];
  confirm(`Delete ${count(keys.length, "item")}?`, text, "Delete", target, (writer) => work(writer).finally(() => done()));
}

const differs = ([row, item]) => !same(row, item);

async function readItems(writer, table, Keys) {
  const { TableName } = table;
  const answer = await call("BatchGetItem", { RequestItems: { [TableName]: { Keys, ConsistentRead: true } } }, writer.reading);
  const items = attributeOf(answer.Responses, TableName) ?? [];
  for (const key of attributeOf(answer.UnprocessedKeys, TableName)?.Keys ?? []) items.push(await readStored(writer, table, key));
  return items.filter(Boolean);
}

// Returns a row and its stored item, with only the attributes that the request has asked for, present or not.
function shownParts(results, pair) {
  if (!results.source.isPartial) return pair;
  const names = requestedNames(results);
  return pair.map((item) => Object.fromEntries(Object.entries(item).filter(([name]) => names.includes(name))));
}

function requestedNames({ table, request: { parameters }, source }) {
  const paths = parameters.Statement && readSelect(parameters.Statement).paths;
  // A nested value has no name in the item.
  const isTopLevel = (name) => paths.every((path) => path.length === 1 || path.at(-1) !== name);
  if (paths) return paths.filter((path) => path.length === 1).flat().filter(isTopLevel);
  const { KeySchema = [], Projection } = indexes(table).find((each) => each.IndexName === source.index) ?? {};
  return [...[...table.KeySchema, ...KeySchema].map((key) => key.AttributeName), ...(Projection?.NonKeyAttributes ?? [])];
}

// Adds the items that have changed after all to `kept`.
async function deleteItems(writer, table, items, advance, kept) {
  const remove = (item) =>
    replaceSeen(writer, table, item, null).then(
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

function showDifferences({ place, table }, changed, text, textOf) {
  const change = ([seen, now]) => h("div.conflict", h("code", textOf(seen)), differenceTable("As loaded", seen, now));
  const build = (close) =>
    h(
      "div.fields",
      h("p", `${count(changed.length, "selected item has", "selected items have")} ${text}`),
      changed.slice(0, NAMED_MAX).map(change),
      others(changed),
      h("footer", h("button", { type: "button", onclick: close }, "Close")),
    );
  open("Nothing was deleted", build, { target: { place, table } });
}
