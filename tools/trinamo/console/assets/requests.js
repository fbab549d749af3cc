// The page Requests: the last thousand requests of all clients, as they end.

import { count, h, poll, render } from "./dom.js";
import { view } from "./api.js";
import { showCode } from "./code.js";
import { open } from "./dialogs.js";
import { checkbox } from "./fields.js";
import { Grid } from "./grid.js";
import { showPermissions } from "./permissions.js";
import { History, latency, milliseconds, throughput } from "./plots.js";
import { toJson } from "./values.js";

const REFRESH = 1000;
const ROWS_MAX = 1000;
const UNITS = "Consumed capacity units, including those of indexes";
const NOT_KEPT =
  "Bodies are kept only while the console is open. Send the request again to see the request and its response.";
const sorted = (id, value) => ({ sort: { id, value }, cell: (row) => value(row) ?? "" });
const COLUMNS = [
  { title: "Time", width: 120, ...sorted("time", (row) => row.at), cell: (row) => time(row.at) },
  { title: "Operation", width: 116, fits: true, ...sorted("operation", (row) => row.operation) },
  { title: "Table", width: 70, fits: true, ...sorted("table", (row) => row.table) },
  { title: "Index", width: 62, fits: true, ...sorted("index", (row) => row.index) },
  { title: "Key", width: 110, fits: true, ...sorted("key", (row) => row.key), cell: (row) => withTitle(row.key) },
  { title: h("span", { title: UNITS }, "Units"), width: 66, class: "number", ...sorted("units", (row) => row.units) },
  { title: "ms", width: 58, class: "number", ...sorted("ms", (row) => row.ms), cell: (row) => milliseconds(row.ms) },
  { title: "Response", width: 92, fits: true, ...sorted("response", outcome), cell: (row) => withTitle(outcome(row)) },
];
// They appear once a request has a caller header or a sandbox.
const CALLER_COLUMNS = [
  { title: "Test", width: 90, fits: true, ...sorted("test", (row) => row.test), cell: (row) => withTitle(row.test) },
  { title: "Line", width: 90, fits: true, ...sorted("line", line), cell: (row) => withTitle(line(row)) },
];
const ALL_COLUMNS = [...COLUMNS, ...CALLER_COLUMNS];
const withTitle = (text) => text && h("span", { title: text }, text); // the cell may cut it

// The link to the requests that the adviser has given these ids. With `opens`, the first one is opened.
export const linkToRequests = (ids, opens = false) =>
  `#/requests?${new URLSearchParams({ only: ids.join(" "), ...(opens && { open: 1 }) })}`;

export const requestsPage = (_, parameters) => new RequestsPage(parameters).element;

class RequestsPage {
  constructor(parameters) {
    this.only = parameters.get("only")?.split(" "); // the requests of a finding
    this.opens = parameters.has("open");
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
    this.element = h("div.stack", this.plots, this.#bar(), this.#scope(), this.grid.element);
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

  #scope() {
    const links = [h("a", { href: "#/requests" }, "Show all requests"), h("a", { href: "#/advice" }, "Back to Advice")];
    return this.only && h("p.scope", h("span", `Showing ${count(this.only.length, "request")} of a finding.`), links);
  }

  async #refresh() {
    const answer = await view("requests", `after=${this.last}`);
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
    const fresh = answer.requests.filter((row) => !this.only || this.only.includes(row.advice_id));
    this.rows = [...fresh.reverse(), ...this.rows].slice(0, ROWS_MAX);
    this.#draw();
    if (this.opens && isFirst && this.rows.length && this.element.isConnected) showRequest(this.rows.at(-1));
  }

  #draw() {
    const words = this.filter.toLowerCase().split(/\s+/);
    const found = this.rows.filter((row) => {
      const text = [row.operation, row.table, row.index, row.key, outcome(row), row.test, row.lines].join(" ").toLowerCase();
      return (row.error || !this.onlyErrors) && words.every((word) => text.includes(word));
    });
    this.shown.textContent = `${found.length.toLocaleString("en")} of the last ${this.rows.length.toLocaleString("en")}`;
    const columns = this.rows.some((row) => row.test || row.lines) ? ALL_COLUMNS : COLUMNS;
    this.grid.setRows(found, { empty: this.#explanation(), columns: columns === this.grid.columns ? null : columns });
  }

  #explanation() {
    if (this.rows.length) return h("h2", "No request matches");
    if (this.only) return [h("h2", "No longer in the log"), h("p", "The log keeps the last 1,000 requests.")];
    return [h("h2", "No requests yet"), h("p", "Your program's requests appear here, with their responses.")];
  }
}

function line({ lines }) {
  return lines?.[0];
}

function time(at) {
  const milliseconds = String(Math.floor((at % 1) * 1000)).padStart(3, "0");
  return `${new Date(at * 1000).toLocaleTimeString("en-GB")}.${milliseconds}`;
}

function outcome({ error, message, notes = [] }) {
  const result = message ? `${error}: ${message}` : error || "OK";
  return (message ? [...notes, result] : [result, ...notes]).join(" · "); // a message may fill the row
}

async function showRequest(row) {
  const bodies = row.bodies ? await view(`requests/${row.id}`).catch(() => null) : null; // or dropped meanwhile
  const units = row.units === null ? "" : ` · ${count(row.units, "capacity unit")}`;
  const body = (title, json) => h("section", h("h3", title), h("pre.code", { tabindex: 0 }, toJson(json)));
  const pair = (name, text) => text && [h("dt", name), h("dd", text)];
  const isKnown = /^[A-Za-z]+$/.test(row.operation); // or what was sent instead of an operation
  const copy = () => showCode(row.operation, bodies.request ?? {});
  const lines = row.lines?.map((each) => h("div", h("code", each)));
  const pairs = [pair("Index", row.index), pair("Key", row.key), pair("Test", row.test), pair("Sent from", lines)];
  const content = h(
    "div.request",
    h("p.faint", `${time(row.at)} · ${milliseconds(row.ms)} ms · status ${row.status || "none"}${units}`),
    pairs.some(Boolean) && h("dl.pairs", pairs),
    (row.error || row.notes) && h(row.error ? "p.problem" : "p", outcome(row)),
    bodies
      ? h("div.pair-view", body("Request", bodies.request), body("Response", bodies.answer))
      : h("p.faint", NOT_KEPT),
    bodies && isKnown && h("footer", h("button", { onclick: copy }, "Copy as code")),
  );
  open(`${row.operation} ${row.table}`, () => content, { side: true });
}
