// The editor of an item: its JSON, plain or as DynamoDB has it.
//
// Save replaces only the item that was opened. No condition says "and no other attributes", so the item is compared first, the
// write has a condition on its attributes, and what it replaced is compared once more.

import { h, render, table } from "./dom.js";
import { call } from "./api.js";
import { showCode } from "./code.js";
import { attempt, checkbox, confirm, form, notice, open } from "./dialogs.js";
import { keyType } from "./query.js";
import { attributeOf, fromPlainText, isPlain, keyOf, preview, same, toJson, toPlainText, tree } from "./values.js";

const EXAMPLES = { S: { S: "" }, N: { N: "1" }, B: { B: "AA==" } };
const COMPARED_MAX = 140; // attributes in a condition: DynamoDB allows 300 operators
const TYPED_HINT = 'Each value has its type: {"S": "text"}, {"N": "1"}, {"SS": ["a", "b"]}.';
const PLAIN_HINT = "Plain JSON. Sets and binary values need DynamoDB JSON.";

// Opens a new item, `like` another one if that is given. `done(item, replaces)` is called with the
// stored item, or null if it was deleted. `replaces` says whether it took the place of the edited one.
export function newItem(table, done, like) {
  const key = table.KeySchema.map((each) => [each.AttributeName, EXAMPLES[keyType(table, each)]]);
  new Editor(table, null, done).open(`New item in ${table.TableName}`, like ?? Object.fromEntries(key));
}

export const editItem = (table, item, done) => new Editor(table, item, done).open(`Item in ${table.TableName}`, item);

class Editor {
  // `old` is the item as it is stored, null for a new one.
  constructor(table, old, done) {
    Object.assign(this, { table, old, done });
    const onkeydown = (event) => {
      if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault(); // after a quick save, the key would click the button that gets the focus back
      this.text.form.requestSubmit();
    };
    this.text = h("textarea.editor", { spellcheck: "false", "aria-label": "Item", autofocus: true, onkeydown });
    this.hint = h("small");
    this.conflict = h("div.conflict", { hidden: true });
  }

  open(title, item) {
    this.#write(item, !isPlain({ M: item }));
    const copy = () =>
      attempt(async () => showCode("PutItem", { TableName: this.table.TableName, Item: this.#read() }));
    open(
      title,
      (close) => {
        const duplicate = () => {
          close();
          newItem(this.table, this.done, this.old);
        };
        const buttons = [
          this.old && h("button.danger", { type: "button", onclick: () => this.#remove(close) }, "Delete"),
          this.old && h("button", { type: "button", onclick: duplicate }, "Duplicate"),
          h("button", { type: "button", onclick: copy }, "Copy as code"),
        ];
        const fields = [
          h(
            "div.row-line",
            checkbox("DynamoDB JSON", this.isTyped, () => this.#toggle()),
            this.hint,
          ),
          h("div.editing", this.text, this.conflict),
        ];
        return form(fields, this.old ? "Save" : "Create", () => this.#save(), close, buttons);
      },
      { side: true, table: this.table.TableName },
    );
  }

  #write(item, isTyped) {
    this.isTyped = isTyped;
    this.text.value = isTyped ? toJson(item) : toPlainText({ M: item });
    const start = this.old ? 0 : this.text.value.indexOf('""') + 1; // in the first empty string of a new item
    this.text.setSelectionRange(start, start);
    this.hint.textContent = isTyped ? TYPED_HINT : PLAIN_HINT;
  }

  #read() {
    const item = this.isTyped ? JSON.parse(this.text.value) : fromPlainText(this.text.value).M;
    if (!item || typeof item !== "object" || Array.isArray(item)) throw new Error("An item must be a JSON object: {…}");
    return item;
  }

  // Changes the notation. What cannot be written in the other one stays, with an error.
  #toggle() {
    const box = this.hint.parentNode.querySelector("input");
    attempt(async () => {
      try {
        const item = this.#read();
        if (this.isTyped && !isPlain({ M: item }))
          throw new Error("This item has sets or binary values, which plain JSON cannot represent.");
        this.#write(item, !this.isTyped);
      } finally {
        box.checked = this.isTyped;
      }
    });
  }

  async #save() {
    const item = this.#read();
    const key = this.table.KeySchema;
    const replaces = this.old !== null && same(keyOf(item, key), keyOf(this.old, key));
    this.conflict.hidden = true;
    if (replaces) await this.#replace(item);
    else await this.#create(item);
    notice(replaces ? "Item saved." : "Item created.");
    this.done(item, replaces);
  }

  async #create(Item) {
    const { TableName, KeySchema } = this.table;
    const ExpressionAttributeNames = { "#key": KeySchema[0].AttributeName };
    const exists = new Error("An item with this key already exists.");
    try {
      await call("PutItem", {
        TableName,
        Item,
        ConditionExpression: "attribute_not_exists(#key)",
        ExpressionAttributeNames,
      });
    } catch (error) {
      if (!forbidsConditions(error)) throw error.code === "ConditionalCheckFailedException" ? exists : error;
      if ((await call("GetItem", { TableName, Key: keyOf(Item, KeySchema), ConsistentRead: true })).Item) throw exists;
      await putUnconditionally(TableName, Item);
    }
  }

  async #replace(Item) {
    const { TableName, KeySchema } = this.table;
    const { Item: stored } = await call("GetItem", {
      TableName,
      Key: keyOf(this.old, KeySchema),
      ConsistentRead: true,
    });
    if (!same(stored, this.old)) throw this.#showConflict(stored);
    const returns = { ReturnValues: "ALL_OLD", ReturnValuesOnConditionCheckFailure: "ALL_OLD" };
    const { Attributes: replaced } = await call("PutItem", {
      TableName,
      Item,
      ...unchanged(this.old),
      ...returns,
    }).catch((error) => {
      if (forbidsConditions(error)) return putUnconditionally(TableName, Item).then(() => ({ Attributes: stored }));
      throw error.code === "ConditionalCheckFailedException" ? this.#showConflict(error.body.Item) : error;
    });
    const lost = differing(this.old, replaced).map((name) => `${name}: ${preview(attributeOf(replaced, name))}`);
    if (lost.length) notice(`Saving overwrote a concurrent change. ${lost.join(", ")}`, "error");
  }

  // Shows how the stored item differs from the one that was opened. Returns the error for the form.
  #showConflict(stored) {
    if (!stored) return new Error("This item was deleted in the meantime.");
    const load = () => {
      this.old = stored;
      this.#write(stored, this.isTyped || !isPlain({ M: stored }));
      this.text.form.querySelector(".check input").checked = this.isTyped;
      this.text.form.querySelector("[role=alert]").hidden = this.conflict.hidden = true;
      this.text.focus();
    };
    const overwrite = () => {
      this.old = stored;
      this.text.form.requestSubmit();
    };
    const cell = (item, name) =>
      h("td", Object.hasOwn(item, name) ? tree(item[name], false, name) : h("span.faint", "(none)"));
    const rows = differing(this.old, stored).map((name) =>
      h("tr", h("th", name), cell(this.old, name), cell(stored, name)),
    );
    render(
      this.conflict,
      table("table", ["Attribute", "When you opened it", "Stored now"], rows),
      h(
        "div.row-line",
        h("button", { type: "button", title: "Discard your edits", onclick: load }, "Load the stored item"),
        h("button.danger", { type: "button", onclick: overwrite }, "Overwrite"),
      ),
    );
    this.conflict.hidden = false;
    return new Error("Not saved: this item was changed in the meantime.");
  }

  #remove(close) {
    confirm("Delete this item?", "This cannot be undone.", "Delete", async () => {
      await call("DeleteItem", { TableName: this.table.TableName, Key: keyOf(this.old, this.table.KeySchema) });
      close();
      notice("Item deleted.");
      this.done(null, true);
    }, { table: this.table.TableName });
  }
}

const differing = (a, b) =>
  Object.keys({ ...a, ...b }).filter((name) => !same(attributeOf(a, name), attributeOf(b, name)));

// Alternator's write isolation `forbid_rmw` rejects all conditions. A read before the write is then the only check.
const forbidsConditions = (error) => error.code === "ValidationException" && error.message.includes("forbid_rmw");

async function putUnconditionally(TableName, Item) {
  await call("PutItem", { TableName, Item });
  notice("This table forbids conditions, so a change at the same moment may have been overwritten.");
}

// The condition that an item still has these attributes.
function unchanged(item) {
  const entries = Object.entries(item).slice(0, COMPARED_MAX);
  return {
    ConditionExpression: entries.map((_, n) => `#${n} = :${n}`).join(" AND "),
    ExpressionAttributeNames: Object.fromEntries(entries.map(([name], n) => [`#${n}`, name])),
    ExpressionAttributeValues: Object.fromEntries(entries.map(([, value], n) => [`:${n}`, value])),
  };
}
