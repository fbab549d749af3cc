// The page Requests: the last thousand requests of all clients, as they end.

import { h, poll, render } from "./dom.js";
import { control } from "./api.js";
import { showCode } from "./code.js";
import { checkbox, open } from "./dialogs.js";
import { Grid } from "./grid.js";
import { showPermissions } from "./permissions.js";
import { History, latency, milliseconds, throughput } from "./plots.js";
import { toJson } from "./values.js";

const REFRESH = 1000;
const ROWS_MAX = 1000;
const UNITS = "Capacity units, if the program asked for them with ReturnConsumedCapacity";
const NOT_KEPT =
  "The request and the answer are only kept while the console is open. Send the request again to see them.";
const COLUMNS = [
  { title: "Time", width: 120, cell: (row) => time(row.at) },
  { title: "Operation", width: 150, cell: (row) => row.operation },
  { title: "Table", width: 100, grows: 0.25, cell: (row) => row.table },
  { title: "ms", width: 66, class: "number", cell: (row) => milliseconds(row.ms) },
  { title: h("span", { title: UNITS }, "Units"), width: 62, class: "number", cell: (row) => row.units ?? "" },
  { title: "Answer", width: 200, grows: 1, cell: outcome },
];

export const requestsPage = () => new RequestsPage().element;

class RequestsPage {
  constructor() {
    this.rows = []; // the newest first
    this.last = 0; // the number of the newest request that is known
    this.history = new History();
    this.filter = "";
    this.onlyErrors = false;
    this.isPaused = false;
    this.plots = h("div.plots");
    this.shown = h("span.faint");
    this.grid = new Grid({
      label: "Requests",
      columns: COLUMNS,
      rowClass: (row) => (row.error ? "failed" : ""),
      onopen: showRequest,
    });
    this.element = h("div.stack", this.plots, this.#bar(), this.grid.element);
    poll(
      this.element,
      REFRESH,
      () => this.#refresh(),
      (error) => render(this.plots, h("p.problem", error.message)),
    );
  }

  #bar() {
    const set = (name) => (value) => {
      this[name] = value;
      this.#draw();
    };
    const oninput = (event) => set("filter")(event.target.value);
    return h(
      "div.bar",
      h("input", { type: "search", placeholder: "Filter: PutItem orders Throttling", "aria-label": "Filter", oninput }),
      checkbox("Only errors", false, set("onlyErrors")),
      checkbox("Pause", false, set("isPaused")),
      h("button", { onclick: () => set("rows")([]) }, "Clear"),
      h("button", { onclick: showPermissions }, "Permissions"),
      this.shown,
    );
  }

  async #refresh() {
    const answer = await control("GET", "requests", undefined, `after=${this.last}`);
    if (answer.last < this.last) {
      this.last = 0; // the server was started again
      return;
    }
    this.history.add(answer.requests, this.last && answer.dropped, answer.now);
    const seconds = this.history.until(answer.now);
    render(this.plots, throughput(seconds), latency(seconds));
    const isFirst = this.last === 0;
    this.last = answer.last;
    if (this.isPaused || !(answer.requests.length || isFirst)) return;
    this.rows = [...answer.requests.reverse(), ...this.rows].slice(0, ROWS_MAX);
    this.#draw();
  }

  #draw() {
    const words = this.filter.toLowerCase().split(/\s+/);
    const found = this.rows.filter((row) => {
      const text = `${row.operation} ${row.table} ${outcome(row)}`.toLowerCase();
      return (row.error || !this.onlyErrors) && words.every((word) => text.includes(word));
    });
    this.shown.textContent = `${found.length.toLocaleString("en")} of the last ${this.rows.length.toLocaleString("en")}`;
    const hint = h("p", "What your program asks appears here at once, with the answer.");
    this.grid.setRows(found, {
      empty: this.rows.length ? h("h2", "No request matches") : [h("h2", "No requests yet"), hint],
    });
  }
}

function time(at) {
  const milliseconds = String(Math.floor((at % 1) * 1000)).padStart(3, "0");
  return `${new Date(at * 1000).toLocaleTimeString("en-GB")}.${milliseconds}`;
}

function outcome({ error, message, notes = [] }) {
  const answer = message ? `${error}: ${message}` : error || "OK";
  return (message ? [...notes, answer] : [answer, ...notes]).join(" · "); // a message may fill the row
}

async function showRequest(row) {
  const bodies = row.bodies ? await control("GET", `requests/${row.id}`).catch(() => null) : null; // or dropped meanwhile
  const units = row.units === null ? "" : ` · ${row.units} units`;
  const body = (title, json) => h("section", h("h3", title), h("pre.code", { tabindex: 0 }, toJson(json)));
  const isKnown = /^[A-Za-z]+$/.test(row.operation); // or what was sent instead of an operation
  const copy = () => showCode(row.operation, bodies.request ?? {});
  const content = h(
    "div.request",
    h("p.faint", `${time(row.at)} · ${milliseconds(row.ms)} ms · status ${row.status || "none"}${units}`),
    (row.error || row.notes) && h(row.error ? "p.problem" : "p", outcome(row)),
    bodies
      ? h("div.pair-view", body("Request", bodies.request), body("Answer", bodies.answer))
      : h("p.faint", NOT_KEPT),
    bodies && isKnown && h("footer", h("button", { onclick: copy }, "Copy as code")),
  );
  open(`${row.operation} ${row.table}`, () => content, { side: true });
}
