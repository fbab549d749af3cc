// The page Backups: the backups of an account and Region, the copies in progress, and the space that histories take.

import { count, h, held, poll, render, size } from "./dom.js";
import { view } from "./api.js";
import { linkTo } from "./details.js";
import { confirm, openForm } from "./dialogs.js";
import { boundInput, field, select } from "./fields.js";
import { jobList } from "./jobs.js";
import { placeText, readNamespace } from "./namespace.js";
import { notice } from "./notices.js";
import { goTo, presentPlace, session } from "./session.js";
import { sortableTable } from "./sorting.js";

const REFRESH = 1000;
const NAME = { required: true, pattern: "[a-zA-Z0-9_.\\-]{3,255}", title: "3 to 255 letters, digits, _ . and -" };

export const backupsPage = () => new BackupsPage().element;

// A local time, such as "2026-12-24 18:30:05". Its milliseconds are added if it is `exact`.
export function timeText(seconds, exact = false) {
  const date = new Date(Math.round(seconds * 1000));
  const local = new Date(date - date.getTimezoneOffset() * 60_000).toISOString();
  return local.slice(0, exact ? 23 : 19).replace("T", " ");
}

// Asks for the name of a new table, begins a restore into it, and goes to where its progress is shown.
export function askForRestore(place, source, text, operation, request) {
  const chosen = { name: `${source.slice(0, 246)}-restored` };
  const save = (submit) => {
    const { name } = chosen;
    return submit({ table: name, backup: request.BackupArn, requests: [operation] }, async (writer) => {
      await writer.call(operation, { ...request, TargetTableName: name });
      notice(`Table ${name} is being restored in ${placeText(place)}.`);
      goTo(place, linkTo(name));
    });
  };
  const fields = [
    h("p", `${text} Indexes are restored too. The stream, TTL and PITR settings are not.`),
    field("New table", boundInput(chosen, "name", { ...NAME, autofocus: true })),
  ];
  openForm("Restore as new table", { target: { place }, fields, verb: "Restore", save });
}

const tableOf = (arn) => arn.split("/")[1];

function progress({ items, source_items: total }) {
  const text = `${(items ?? 0).toLocaleString("en")} of ${total === null ? "?" : count(total, "item")}`;
  return h("span.progress", h("progress", { "aria-label": "Copied items", max: total || 1, value: items ?? 0 }), h("span.faint", text));
}

// What a table shows in the place of its items while it is being restored.
export class Restoring {
  constructor(place, description) {
    this.place = place;
    this.element = held("div.empty");
    this.update(description);
  }

  async update({ TableArn, RestoreSummary }) {
    const { copies } = await view("backups", "", this.place).catch(() => ({ copies: [] }));
    const copy = copies.find((each) => each.arn === TableArn);
    const source = `${tableOf(RestoreSummary.SourceTableArn)} as it was at ${timeText(RestoreSummary.RestoreDateTime)}`;
    render(this.element, h("h2", "Being restored"), h("p", `From ${source}`), copy && progress(copy));
  }
}

class BackupsPage {
  constructor() {
    this.place = presentPlace();
    this.element = held("div.scrolls.backups");
    const onerror = (error) => {
      this.jobs = undefined; // it ends with its place in the page
      render(this.element, h("div.empty", h("h2", "Cannot read the backups"), h("p.problem", error.message)));
    };
    this.refresh = poll(this.element, REFRESH, () => this.#refresh(), onerror);
  }

  async #refresh() {
    const cluster = await view("cluster");
    const { account, region, has } = await readNamespace(cluster, this.place);
    const known = await view("backups", `account=${account}&region=${encodeURIComponent(region)}`);
    this.backups = known.backups.reverse();
    this.tables = cluster.tables.filter(has);
    Object.assign(this, { copies: known.copies, nodes: cluster.nodes });
    this.#draw();
  }

  #draw() {
    const titles = ["Name", "Table", "Created", ["Items", "number"], ["Size", "number"], ""];
    const create = { disabled: !this.tables.length, onclick: () => this.#create() };
    const rows = this.backups.map((backup) => this.#row(backup));
    render(
      this.element,
      h("div.row-line", h("h1", "Backups"), h("button.primary", create, "New backup")),
      rows.length
        ? sortableTable("table", titles, rows)
        : h("p.faint", "None yet. A backup is a copy of a table at one moment. It is kept even if the table is deleted."),
      this.#histories(),
      (this.jobs ??= jobList(timeText)),
    );
  }

  #row(backup) {
    const { arn, name } = backup;
    const copy = this.copies.find((each) => each.arn === arn || each.source === arn);
    const restore = () => {
      const text = `The new table gets the items that ${backup.table} had at ${timeText(backup.created_at)}.`;
      askForRestore(this.place, backup.table, text, "RestoreTableFromBackup", { BackupArn: arn });
    };
    const remove = () => {
      const text = `It has ${count(backup.items, "item")} of ${backup.table}, from ${timeText(backup.created_at)}. This cannot be undone.`;
      const target = { place: this.place, backup: arn, requests: ["DeleteBackup"] };
      confirm(`Delete backup ${name}?`, text, "Delete backup", target, async (writer) => {
        await writer.call("DeleteBackup", { BackupArn: arn });
        this.refresh();
      });
    };
    const buttons = [
      h("button", { onclick: restore }, "Restore"),
      backup.expires_at === null
        ? h("button.danger", { onclick: remove }, "Delete")
        : h("span.faint", `until ${timeText(backup.expires_at).slice(0, 10)}`),
    ];
    const isComplete = backup.status === "AVAILABLE";
    return h(
      "tr",
      { key: arn },
      h("td.name", { title: arn }, name),
      h("td.name", backup.table),
      h("td", timeText(backup.created_at)),
      h("td.number", isComplete && backup.items.toLocaleString("en")),
      h("td.number", { "data-sort": backup.bytes }, isComplete && size(backup.bytes)),
      h("td", h("div.row-line", copy ? [h("span.tag", isComplete ? "restoring" : "creating"), progress(copy)] : buttons)),
    );
  }

  #histories() {
    const rows = this.tables.map(({ name, history_bytes: bytes }) =>
      h(
        "tr",
        { key: name },
        h("td.name", h("a", { href: linkTo(name, "history") }, name)),
        h("td.number", { "data-sort": bytes }, bytes ? size(bytes) : "none"),
      ),
    );
    const [fullest] = this.nodes.filter((node) => node.alive).sort((a, b) => b.history_bytes - a.history_bytes);
    return [
      h("h3", "Point-in-time recovery (PITR)"),
      h("p.faint", "With PITR, a table keeps earlier versions of its items, so you can view or restore it as of a past time."),
      rows.length > 0 && sortableTable("table", ["Table", ["History", "number"]], rows),
      fullest &&
        h(
          "p.progress",
          h("progress", { "aria-label": "Space for histories", max: fullest.history_bytes_max, value: fullest.history_bytes }),
          h("span.faint", `${size(fullest.history_bytes)} of ${size(fullest.history_bytes_max)} on the fullest node (--history-bytes)`),
        ),
    ];
  }

  #create() {
    const names = this.tables.map((each) => each.name);
    const chosen = {
      table: names.includes(session.table) ? session.table : names[0],
      name: timeText(Date.now() / 1000).replace(" ", "_").replaceAll(":", "."),
    };
    const save = (submit) => {
      const { table, name } = chosen;
      return submit({ table, requests: ["CreateBackup"] }, async (writer) => {
        await writer.call("CreateBackup", { TableName: table, BackupName: name });
        notice(`${table} is being backed up.`);
        this.refresh();
      });
    };
    const onchange = (event) => (chosen.table = event.target.value);
    const options = names.map((name) => [name, name]);
    const fields = [
      field("Table", select({ value: chosen.table, autofocus: true, onchange }, options)),
      field("Backup name", boundInput(chosen, "name", NAME)),
    ];
    openForm("New backup", { target: { place: this.place }, fields, verb: "Back up", save });
  }
}
