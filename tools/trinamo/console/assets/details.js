// The indexes and settings of a table.

import { count, h, render, size } from "./dom.js";
import { call, readAll, writeAll } from "./api.js";
import { attempt, confirm, field, form, notice, open, textInput } from "./dialogs.js";
import { throttle } from "./faults.js";
import { addIndex, newTable } from "./new_table.js";
import { indexes } from "./query.js";
import { replicaSettings } from "./replicas.js";
import { autoScaling } from "./scaling.js";
import { sortableTable } from "./sorting.js";
import { keyOf, tree } from "./values.js";

const BOTH_IMAGES = { StreamEnabled: true, StreamViewType: "NEW_AND_OLD_IMAGES" };
const SPECIFIED = { ALL: "all", KEYS_ONLY: "keys only" };

export const linkTo = (name, part = "items") => `#/tables/${encodeURIComponent(name)}/${part}`;

export class Details {
  // `changed()` is called when the table has changed.
  constructor(description, changed) {
    this.table = description;
    this.changed = changed;
    this.ttl = null; // the attribute with the time at which items expire
    this.element = h("section.details-page");
    this.scaling = autoScaling(() => this.table);
    this.draw();
    attempt(async () => {
      const answer = await call("DescribeTimeToLive", { TableName: description.TableName }, { background: true });
      const { TimeToLiveStatus: status, AttributeName: name } = answer.TimeToLiveDescription;
      this.ttl = status.startsWith("ENABL") ? name : null; // ENABLED or ENABLING
      this.draw();
    });
  }

  update(description) {
    this.table = description;
    this.draw();
  }

  draw() {
    render(
      this.element,
      this.#indexes(),
      replicaSettings(this.table, linkTo(this.table.TableName, "details"), (...change) => this.#change(...change)),
      this.#stream(),
      this.#timeToLive(),
      this.#capacity(),
      this.scaling,
      this.#faults(),
      this.#definition(),
    );
  }

  async #change(parameters, text) {
    await call("UpdateTable", { TableName: this.table.TableName, ...parameters });
    notice(text);
    this.changed();
  }

  #indexes() {
    const titles = ["Name", "Type", "Key", "Projection", ["Items", "number"], ["Size", "number"], ""];
    const rows = indexes(this.table).map((index) => this.#index(index));
    return [
      h("h3", "Indexes"),
      rows.length
        ? sortableTable("table", titles, rows)
        : h("p.faint", "None. A secondary index lets you query by attributes other than the primary key."),
      h("p.actions", h("button", { onclick: () => addIndex(this.table, this.changed) }, "Add index")),
    ];
  }

  #index(index) {
    const { IndexName: name, IndexStatus: status, Projection: projection = { ProjectionType: "ALL" } } = index;
    const isGlobal = (this.table.GlobalSecondaryIndexes ?? []).includes(index);
    const remove = () => {
      const update = { GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: name } }] };
      const change = () => this.#change(update, "The index is being deleted.");
      confirm(`Delete index ${name}?`, "The table's items are kept.", "Delete index", change, { table: this.table.TableName });
    };
    return h(
      "tr",
      { key: name },
      h("td", name, status && status !== "ACTIVE" && h("span.tag", status.toLowerCase())),
      h("td", isGlobal ? "GSI" : "LSI"),
      h("td", index.KeySchema.map((each) => each.AttributeName).join(", ")),
      h("td", SPECIFIED[projection.ProjectionType] ?? projection.NonKeyAttributes.join(", ")),
      h("td.number", index.ItemCount?.toLocaleString("en") ?? "–"),
      h("td.number", { "data-sort": index.IndexSizeBytes }, index.IndexSizeBytes === undefined ? "–" : size(index.IndexSizeBytes)),
      h("td", isGlobal && h("button", { onclick: remove }, "Delete")),
    );
  }

  #stream() {
    const set = (specification, text) => () =>
      attempt(() => this.#change({ StreamSpecification: specification }, text));
    const changes = `#/streams/${encodeURIComponent(this.table.TableName)}`;
    return [
      h("h3", "Stream"),
      this.table.StreamSpecification?.StreamEnabled
        ? h(
            "p",
            "The stream keeps changes for 24 hours. ",
            h("a", { href: changes }, "View changes"),
            " ",
            h("button", { onclick: set({ StreamEnabled: false }, "The stream is off.") }, "Turn off"),
          )
        : h(
            "p",
            "Changes are not recorded. ",
            h("button", { onclick: set(BOTH_IMAGES, "The stream is on. It has new and old images.") }, "Turn on"),
          ),
    ];
  }

  #timeToLive() {
    const turnOff = () => attempt(() => this.#setTimeToLive(this.ttl, false));
    return [
      h("h3", "Time to Live (TTL)"),
      this.ttl
        ? h("p", `Items expire at the time in the attribute ${this.ttl}. `, h("button", { onclick: turnOff }, "Turn off"))
        : h("p", "Items do not expire. ", h("button", { onclick: () => this.#chooseTimeToLive() }, "Turn on")),
    ];
  }

  #chooseTimeToLive() {
    const input = textInput({ value: "expires", required: true, autofocus: true });
    const fields = [field("Attribute", input, "The attribute that holds the expiration time, in seconds since the Unix epoch.")];
    const turnOn = () => this.#setTimeToLive(input.value, true);
    open("Time to Live (TTL)", (close) => form(fields, "Turn on", turnOn, close), { table: this.table.TableName });
  }

  async #setTimeToLive(AttributeName, Enabled) {
    const TimeToLiveSpecification = { AttributeName, Enabled };
    await call("UpdateTimeToLive", { TableName: this.table.TableName, TimeToLiveSpecification });
    this.ttl = Enabled ? AttributeName : null;
    this.draw();
  }

  #capacity() {
    const { BillingModeSummary: billing, ProvisionedThroughput: provisioned } = this.table;
    const { ReadCapacityUnits: reads = 0, WriteCapacityUnits: writes = 0 } = provisioned ?? {};
    const text =
      billing?.BillingMode === "PAY_PER_REQUEST" || !provisioned
        ? "On-demand."
        : `Provisioned: ${count(reads, "read unit")} and ${count(writes, "write unit")} per second.`;
    return [h("h3", "Capacity"), h("p", text)];
  }

  #faults() {
    const button = h("button", { onclick: () => throttle(this.table.TableName) }, "Throttle this table");
    return [h("h3", "Faults"), h("p", "See what your program does when its requests are throttled. ", button)];
  }

  #definition() {
    const name = this.table.TableName;
    const duplicate = () => newTable((copy) => (location.hash = linkTo(copy)), this.table);
    const remove = () =>
      confirm(
        `Delete table ${name}?`,
        "Its items and indexes are deleted too. This cannot be undone.",
        "Delete table",
        async () => {
          await call("DeleteTable", { TableName: name });
          notice(`Table ${name} deleted.`);
          location.hash = "#/tables";
        },
        { table: name },
      );
    const empty = () =>
      confirm(`Delete all items in ${name}?`, "The table and its indexes are kept.", "Delete all items", async () => {
        for await (const items of readAll(name)) {
          await writeAll(
            name,
            items.map((item) => ({ DeleteRequest: { Key: keyOf(item, this.table.KeySchema) } })),
          );
        }
        notice("All items deleted.");
        this.changed();
      }, { table: name });
    return [
      h("h3", "Description"),
      tree(toValue(this.table), false),
      h(
        "p.actions",
        h("button", { onclick: duplicate }, "Duplicate table"),
        h("button.danger", { onclick: empty }, "Delete all items"),
        h("button.danger", { onclick: remove }, "Delete table"),
      ),
    ];
  }
}

// JSON as an attribute value, so that `tree` can show it.
function toValue(json) {
  if (typeof json === "string") return { S: json };
  if (typeof json === "number") return { N: String(json) };
  if (typeof json === "boolean") return { BOOL: json };
  if (json === null) return { NULL: true };
  if (Array.isArray(json)) return { L: json.map(toValue) };
  return { M: Object.fromEntries(Object.entries(json).map(([name, each]) => [name, toValue(each)])) };
}
