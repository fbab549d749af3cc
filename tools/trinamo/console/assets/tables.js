// The page Tables: all tables at the left, and the items, the history or the details of one.

import { count, h, held, poll, redirector, render, size } from "./dom.js";
import { listTables, view } from "./api.js";
import { Restoring } from "./backups.js";
import { Descriptions } from "./descriptions.js";
import { Details, linkTo } from "./details.js";
import { History } from "./history.js";
import { Items } from "./items.js";
import { readNamespace, tableBehind } from "./namespace.js";
import { newTable } from "./new_table.js";
import { goTo, presentPlace, remember, session } from "./session.js";

const REFRESH = 2000;
const PARTS = new Map(Object.entries({ details: Details, history: History }));

export const tablesPage = (path, parameters) => new TablesPage(path, parameters).element;

class TablesPage {
  constructor([chosen, part = "items"], parameters) {
    this.parameters = parameters; // of the link, until a part has taken them
    this.chosen = chosen; // a name, or undefined
    this.part = part;
    this.place = presentPlace();
    this.names = null; // until they are known
    this.filter = "";
    this.tables = new Descriptions(this.place);
    this.shown = null; // Items, History, Details or Restoring
    this.redirect = redirector();
    this.list = held("nav.list", { "aria-label": "Tables" });
    this.content = held("div.content");
    this.element = held("div.split", this.list, this.content);
    if (chosen !== undefined) remember({ table: chosen });
    const onerror = (error) => {
      if (this.shown) return; // the header of the console says it, and the table can still be read
      render(this.content, h("div.empty", h("h2", "Cannot read the tables"), h("p.problem", error.message)));
    };
    this.refresh = poll(this.element, REFRESH, () => this.#refresh(), onerror);
  }

  async #refresh() {
    const showChosen = async () => {
      // Keys with a policy may read a table, but not the status.
      await Promise.all([this.tables.describe(this.chosen), readNamespace().catch(() => null)]);
      if (this.element.isConnected) this.#drawTable(); // or else the URL is that of another page
      this.hasDrawn = true;
    };
    [this.names] = await Promise.all([listTables(this.place), this.chosen !== undefined && showChosen()]);
    this.#drawList();
    if (this.chosen === undefined) await this.#drawNothing();
    await this.tables.refresh(this.names, this.chosen);
    this.#drawList();
  }

  #create() {
    newTable(this.place, (name) => {
      goTo(this.place, linkTo(name));
      this.refresh();
    });
  }

  #drawList() {
    const found = this.names.filter((name) => name.toLowerCase().includes(this.filter.toLowerCase()));
    const oninput = (event) => {
      this.filter = event.target.value;
      this.#drawList();
    };
    const label = { placeholder: "Find a table", "aria-label": "Find a table" };
    const create = { type: "button", title: "New table", "aria-label": "New table", onclick: () => this.#create() };
    render(
      this.list,
      h("div.list-head", h("input", { type: "search", ...label, oninput }), h("button", create, "+")),
      h(
        "ul",
        found.map((name) => this.#entry(name)),
      ),
      this.names.length > 0 && !found.length && h("p.faint", "No table has this name."),
    );
  }

  #entry(name) {
    const items = this.tables.get(name)?.ItemCount?.toLocaleString("en");
    const link = { href: linkTo(name), title: name, "aria-current": name === this.chosen ? "page" : null };
    const mark = tableBehind(name, this.place) && h("span.tag", "alias");
    return h("li", { key: name }, h("a", link, h("span.name", name), mark, h("span.faint", items)));
  }

  #drawTable() {
    const table = this.tables.get(this.chosen);
    if (!table) {
      this.shown = null;
      render(
        this.content,
        h("div.empty", h("h2", `There is no table ${this.chosen}`), h("p", `It was not found in ${this.place.region}.`)),
      );
      return;
    }
    const Part = table.RestoreSummary ? Restoring : (PARTS.get(this.part) ?? Items);
    // A table that was deleted and created again has other rows, and maybe another key.
    if (this.shown instanceof Part && this.shownId === table.TableId) this.shown.update(table);
    else {
      this.shown = new Part(this.place, table, this.refresh, this.parameters);
      this.parameters = undefined;
      if (this.hasDrawn) this.shown.followSeeding?.();
      this.shownId = table.TableId;
      this.content.replaceChildren(h("header.table-head"), this.shown.element);
    }
    const keys = table.KeySchema.map((each) => each.AttributeName).join(", ");
    // Other engines leave out members of a description: Alternator has no ItemCount.
    const { ItemCount: items, TableSizeBytes: bytes } = table;
    const figures = [items !== undefined && count(items, "item"), bytes !== undefined && size(bytes)];
    const summary = [...figures.filter(Boolean), `key ${keys}`].join(" · ");
    const real = tableBehind(this.chosen, this.place);
    const tab = (part, title) =>
      h("a", { href: linkTo(this.chosen, part), "aria-current": part === this.part ? "page" : null }, title);
    render(
      this.content.firstChild,
      h("h1", table.TableName),
      real && h("span.tag.alias", `alias of ${real.name} in ${real.region}`),
      (table.TableStatus ?? "ACTIVE") !== "ACTIVE" && h("span.tag", table.TableStatus.toLowerCase()),
      h("span.faint", { title: summary }, summary),
      h("span.space"),
      h("div.tabs", tab("items", "Items"), tab("history", "History"), tab("details", "Indexes and settings")),
    );
  }

  // Goes to the table that was shown last, or explains how to make the first one.
  async #drawNothing() {
    if (!this.element.isConnected) return;
    if (this.names.length) {
      this.redirect(linkTo(this.names.includes(session.table) ? session.table : this.names[0]));
      return;
    }
    const regions = new Set((await view("cluster")).tables.map((table) => table.region));
    const elsewhere = `There are tables in ${[...regions].join(", ")}. Choose the Region in the header.`;
    render(
      this.content,
      h(
        "div.empty",
        h("h1", "No tables yet"),
        regions.size > 0 && h("p", elsewhere),
        h("p", "Create a table here or from your program. Any AWS SDK works with this endpoint:"),
        h("pre.code", `boto3.resource("dynamodb", endpoint_url="${location.origin}")`),
        h("button.primary", { onclick: () => this.#create() }, "New table"),
        h("p.faint", "To explore a running example, start the server with ", h("code", "trinamo dev --demo"), "."),
      ),
    );
  }
}
