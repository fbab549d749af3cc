// The page Streams: the changes of a table as they happen, with the old and the new item side by side, and its triggers.

import { count, h, held, poll, redirector, render, table } from "./dom.js";
import { call, listTables, view } from "./api.js";
import { timeText } from "./backups.js";
import { Descriptions } from "./descriptions.js";
import { contrasted } from "./differences.js";
import { Grid } from "./grid.js";
import { readNamespace } from "./namespace.js";
import { turnOnStream } from "./new_stream.js";
import { presentPlace, session } from "./session.js";
import { sourceOf, sourceWatch } from "./source.js";
import { StreamReader } from "./stream_reader.js";
import { attributeOf, inline, keyPreview, preview, same, tree, typeOf } from "./values.js";

const REFRESH = 1000;
const PREVIEW = 30; // characters
const CONTEXT = 10; // of them, before the first that differs
const KINDS = { INSERT: "created", MODIFY: "changed", REMOVE: "deleted" };
const COLUMNS = [
  {
    title: "Time",
    width: 180,
    sort: { id: "time", value: (row) => row.dynamodb.ApproximateCreationDateTime },
    cell: (row) => timeText(row.dynamodb.ApproximateCreationDateTime),
  },
  { title: "Event", width: 92, sort: { id: "event", value: (row) => row.eventName }, cell: kind },
  {
    title: "Key",
    width: 88,
    fits: true,
    sort: { id: "key", value: keyText },
    cell: keyText,
  },
  {
    title: "Before",
    width: 100,
    fits: true,
    cell: ({ dynamodb: change }) => difference(change.OldImage, change.NewImage, change.Keys),
  },
  {
    title: "After",
    width: 100,
    fits: true,
    cell: ({ dynamodb: change }) => difference(change.NewImage, change.OldImage, change.Keys),
  },
];

const linkTo = (name) => `#/streams/${encodeURIComponent(name)}`;

export const streamsPage = (path) => new StreamsPage(path).element;

class StreamsPage {
  constructor([chosen]) {
    this.chosen = chosen; // the name of a table, or undefined
    this.place = presentPlace();
    this.reader = null; // while the table has a stream
    this.isNewSource = sourceWatch();
    this.tables = new Descriptions(this.place);
    this.redirect = redirector();
    this.list = held("nav.list", { "aria-label": "Tables" });
    this.head = held("header.table-head");
    this.triggers = held("div.triggers");
    this.grid = new Grid({
      label: "Changes",
      columns: COLUMNS,
      detail: (row) => sideBySide(row.dynamodb),
      onopen: (row) => this.grid.unfold(row),
    });
    this.element = held("div.split", this.list, h("div.content", this.head, this.grid.element, this.triggers));
    poll(
      this.element,
      REFRESH,
      () => this.#refresh(),
      (error) => this.#drawHead(error),
    );
  }

  async #refresh() {
    const { place, chosen } = this;
    const [names, { Streams: streams }, { triggers }, { has }] = await Promise.all([
      listTables(place),
      call("ListStreams", {}, { place, background: true }),
      view("triggers", "", place),
      readNamespace(undefined, place),
      chosen !== undefined && this.tables.describe(chosen),
    ]);
    // ListStreams also has the streams that were turned off, and those of deleted tables.
    const listed = new Set(streams.map((stream) => stream.TableName));
    await this.tables.refresh(names.filter((name) => listed.has(name)), chosen);
    if (chosen === undefined && names.length) {
      this.redirect(linkTo([session.table, ...names].find((name) => this.#streamOf(name)) ?? names[0]));
      return;
    }
    render(this.list, h("ul", names.map((name) => this.#entry(name, this.#streamOf(name)))));
    const own = triggers.filter((each) => each.table === chosen && has(each));
    render(this.triggers, triggerTable(own), own.map((trigger) => discardedTable(trigger, place)));
    const arn = this.#streamOf(chosen);
    if (this.isNewSource(arn, arn && sourceOf(this.tables.get(chosen)))) this.reader = arn ? new StreamReader(place, arn) : null;
    const problem = await this.reader?.read().catch((error) => error);
    const rows = this.reader?.records ?? [];
    this.#drawHead(problem);
    if (rows !== this.grid.unsorted || !rows.length) this.grid.setRows(rows, { empty: problem ? [] : this.#explanation() });
  }

  // Returns the ARN of a table's stream, if that is on.
  #streamOf(name) {
    const table = this.tables.get(name);
    return table?.StreamSpecification?.StreamEnabled ? table.LatestStreamArn : undefined;
  }

  #drawHead(problem) {
    const { records = [], total = 0 } = this.reader ?? {};
    const part = records.length < total ? `the last ${records.length.toLocaleString("en")} of ` : "";
    render(
      this.head,
      h("h1", this.chosen ?? "Streams"),
      h("span.faint", total ? part + count(total, "change") : ""),
      problem && h("span.problem", `Some changes may be missing until the next read succeeds. ${problem.message}`),
    );
  }

  #entry(name, hasStream) {
    const link = { href: linkTo(name), title: name, "aria-current": name === this.chosen ? "page" : null };
    return h("li", { key: name }, h("a", link, h("span.name", name), h("span.faint", hasStream ? "on" : "")));
  }

  // What the grid says if there are no rows.
  #explanation() {
    if (this.chosen === undefined) return [h("h2", "No tables yet"), h("p", "Create a table on the Tables page.")];
    if (!this.tables.get(this.chosen))
      return [h("h2", `There is no table ${this.chosen}`), h("p", `It was not found in ${this.place.region}.`)];
    if (this.reader) return [h("h2", "No changes yet"), h("p", "Each change to an item appears here.")];
    const turnOn = () => turnOnStream({ place: this.place, table: this.chosen });
    return [
      h("h2", `${this.chosen} has no stream`),
      h("p", "A stream keeps every change for 24 hours, with the item's old and new images."),
      h("button.primary", { onclick: turnOn }, "Turn on"),
    ];
  }
}

function keyText(row) {
  return Object.values(row.dynamodb.Keys)
    .map((value) => keyPreview(value))
    .join(", ");
}

function kind({ eventName, userIdentity }) {
  const isExpired = userIdentity !== undefined; // deleted by the service
  return h("span.tag", { class: eventName === "REMOVE" ? "bad" : "" }, isExpired ? "expired" : KINDS[eventName]);
}

// What `image` has and `other` has not, on one line, without the key.
function difference(image, other, keys) {
  const different = Object.entries(image ?? {}).filter(
    ([name, value]) => !Object.hasOwn(keys, name) && !same(value, attributeOf(other, name)),
  );
  if (!different.length) return h("span.faint", "–");
  return different.map(([name, value]) => `${name}: ${distinct(value, attributeOf(other, name))}`).join(", ");
}

// A preview that does not look like that of `other`. It has its type, as the string "27" needs beside the number 27, or else it
// begins near the first difference.
function distinct(value, other) {
  const text = preview(value, PREVIEW);
  if (other === undefined || text !== preview(other, PREVIEW)) return text;
  if (typeOf(value) !== typeOf(other)) return `${text} (${typeOf(value)})`;
  const [whole, rival] = [value, other].map((each) => each.S ?? inline(each));
  let equal = 0;
  while (equal < whole.length && whole[equal] === rival[equal]) equal += 1;
  const start = Math.max(0, equal - CONTEXT);
  return (start ? "…" : "") + preview({ S: whole.slice(start) }, PREVIEW);
}

function sideBySide({ OldImage: old, NewImage: fresh, Keys: keys }) {
  if (!old && !fresh) return tree({ M: keys });
  const names = new Set([...Object.keys(old ?? {}), ...Object.keys(fresh ?? {})]);
  const cell = (name, value, other) => h("td", value && contrasted(name, value, other));
  const rows = [...names].map((name) => {
    const [before, after] = [attributeOf(old, name), attributeOf(fresh, name)];
    const isChanged = old && fresh && !same(before, after);
    return h("tr", { class: isChanged ? "changed" : "" }, h("th", name), cell(name, before, after), cell(name, after, before));
  });
  return table("table.images", ["", old ? "Before" : "", fresh ? "After" : ""], rows);
}

function triggerTable(triggers) {
  const counts = [
    ["Invocations", "calls"],
    ["Failed", "failures"],
    ["Records", "records"],
    ["Filtered out", "filtered"],
    ["Discarded", "discarded"],
  ];
  const titles = ["Trigger", ...counts.map(([title]) => [title, "number"]), "Last error"];
  const rows = triggers.map((trigger) =>
    h(
      "tr",
      { key: trigger.name },
      h(
        "td",
        trigger.name,
        !trigger.enabled && h("span.tag", "disabled"),
        trigger.ignored.length > 0 && h("span.tag", `no effect: ${trigger.ignored.join(", ")}`),
        trigger.gaps > 0 && h("span.tag.bad", "may have missed records"),
        trigger.handler && h("div.faint", trigger.handler),
      ),
      counts.map(([, name]) => h("td.number", trigger[name].toLocaleString("en"))),
      h("td.problem", trigger.last_error),
    ),
  );
  return triggers.length > 0 && table("table", titles, rows);
}

// The newest records that a trigger has discarded.
function discardedTable(trigger, place) {
  const { name, replayable, last_discarded: records } = trigger;
  const rows = records.map((record) =>
    h(
      "tr",
      { key: record.eventID },
      h("td", kind(record)),
      h("td", discardedImages(trigger, record, place)),
      h("td.problem", record.error ?? record.condition),
    ),
  );
  const part = records.length < replayable ? `The last ${records.length} are shown. ` : "";
  return (
    replayable > 0 &&
    h(
      "section.discarded",
      { key: `discarded ${name}` },
      h(
        "p",
        h("strong", `${name} has discarded ${count(replayable, "record")}. `),
        h("span.faint", part, "After a repair, run ", h("code", "trinamo triggers replay"), " with the trigger's name."),
      ),
      table("table", ["Event", "Key", "Error"], rows),
    )
  );
}

// The images may be large, so they are read only when they are opened.
function discardedImages({ name, account }, { eventID, Keys }, place) {
  const ontoggle = async ({ target }) => {
    if (!target.open) return;
    const query = `account=${account}&trigger=${encodeURIComponent(name)}`;
    try {
      const { discarded } = await view("triggers/discarded", query, place);
      const record = discarded.flatMap((batch) => batch.records).find((each) => each.eventID === eventID);
      render(target.lastChild, record ? sideBySide(record.dynamodb) : "It is no longer discarded.");
    } catch (error) {
      render(target.lastChild, h("span.problem", error.message));
    }
  };
  return h("details", { own: true, ontoggle }, h("summary", keyText({ dynamodb: { Keys } })), h("div"));
}
