// The page Requests: the last thousand requests of all clients, as they end.

import { count, h, held, poll, render } from "./dom.js";
import { view } from "./api.js";
import { showCode } from "./code.js";
import { open } from "./dialogs.js";
import { checkbox } from "./fields.js";
import { Grid } from "./grid.js";
import { readLocation, writeParameters } from "./location.js";
import { DEFAULT_ACCOUNT, hasUpstream } from "./namespace.js";
import { showPermissions } from "./permissions.js";
import { History, latency, milliseconds, throughput } from "./plots.js";
import { presentPlace } from "./session.js";
import { sourceWatch } from "./source.js";
import { toJson } from "./values.js";

const REFRESH = 1000;
const ROWS_MAX = 1000;
const UNITS = "Consumed capacity units, including those of indexes";
const NOT_KEPT =
  "Bodies are kept only while the console is open. Send the request again to see the request and its response.";
const RESTARTED = "The server has restarted since this request, so its bodies are gone.";
// The filter's "throttling" also finds these responses.
const THROTTLED = /ThroughputExceeded|RequestLimitExceeded|Rate exceeded|\d unprocessed (item|key)/;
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
// It appears once a request has another Region than the header.
const REGION_COLUMN = { title: "Region", width: 90, fits: true, ...sorted("region", (row) => row.region) };
const withTitle = (text) => text && h("span", { title: text }, text); // the cell may cut it

// The link to the requests that the adviser has given these ids. With `opens`, the first one is opened.
export const linkToRequests = (ids, opens = false) =>
  `#/requests?${new URLSearchParams({ only: ids.join(" "), ...(opens && { open: 1 }) })}`;

export const requestsPage = (_, parameters) => new RequestsPage(parameters).element;

class RequestsPage {
  constructor(parameters) {
    this.only = parameters.get("only")?.split(" "); // the requests of a finding
    this.opens = parameters.has("open");
    this.place = presentPlace();
    this.isNewSource = sourceWatch();
    this.rows = []; // the newest first
    this.paused = null; // the rows that are shown during a pause
    this.last = 0; // the number of the newest request that is known
    this.filter = parameters.get("filter") ?? "";
    this.onlyErrors = parameters.has("errors");
    this.plots = held("div.plots");
    this.shown = held("span.faint");
    this.grid = new Grid({
      label: "Requests",
      columns: COLUMNS,
      rowClass: (row) => (row.error ? "failed" : ""),
      onopen: showRequest,
    });
    this.element = held("div.stack", this.plots, this.#bar(), this.#scope(), this.grid.element);
    poll(
      this.element,
      REFRESH,
      () => this.#refresh(),
      (error) => render(this.plots, h("p.problem", error.message)),
    );
  }

  #bar() {
    const set = (changes) => {
      Object.assign(this, changes);
      const others = [...readLocation().parameters].filter(([name]) => !["filter", "errors"].includes(name));
      writeParameters([["filter", this.filter], ["errors", this.onlyErrors && "1"], ...others]);
      this.#draw();
    };
    const hints = { placeholder: "Filter: PutItem orders Throttling", "aria-label": "Filter" };
    return h(
      "div.bar",
      h("input", { type: "search", ...hints, value: this.filter, oninput: (event) => set({ filter: event.target.value }) }),
      checkbox("Only errors", this.onlyErrors, (onlyErrors) => set({ onlyErrors })),
      checkbox("Pause", false, (isPaused) => set({ paused: isPaused ? this.rows : null })),
      h("button", { onclick: () => set({ rows: [], paused: this.paused && [] }) }, "Clear"),
      h("button", { onclick: showPermissions }, "Permissions"),
      this.shown,
    );
  }

  #scope() {
    const links = [h("a", { href: "#/requests" }, "Show all requests"), h("a", { href: "#/advice" }, "Back to Advice")];
    return this.only && h("p.scope", h("span", `Showing ${count(this.only.length, "request")} of a finding.`), links);
  }

  async #refresh() {
    let answer = await view("requests", `after=${this.last}`);
    const isFirst = this.isNewSource(answer.log);
    if (isFirst) {
      const hasSkipped = this.last > 0;
      Object.assign(this, { rows: [], last: 0, history: new History() });
      if (hasSkipped) answer = await view("requests", "after=0");
    }
    this.history.add(answer.requests, this.last && answer.dropped, answer.now);
    const seconds = this.history.until(answer.now);
    render(this.plots, throughput(seconds), latency(seconds));
    const isNew = answer.requests.length > 0 || this.last === 0;
    this.last = answer.last;
    if (!isNew) return;
    const fresh = answer.requests.filter((row) => !this.only || this.only.includes(row.advice_id));
    this.rows = [...fresh.reverse().map((row) => ({ ...row, log: answer.log })), ...this.rows].slice(0, ROWS_MAX);
    this.#draw();
    if (this.opens && this.rows.length && this.element.isConnected) showRequest(this.rows.at(-1));
    this.opens = false;
  }

  #draw() {
    const rows = this.paused ?? this.rows;
    const words = this.filter.toLowerCase().split(/\s+/);
    const found = rows.filter((row) => {
      const kind = THROTTLED.test(outcome(row)) ? "throttling" : "";
      const text = [row.operation, row.region, row.table, row.index, row.key, outcome(row), kind, row.test, row.lines].join(" ").toLowerCase();
      return (row.error || !this.onlyErrors) && words.every((word) => text.includes(word));
    });
    this.shown.textContent = `${found.length.toLocaleString("en")} of the last ${rows.length.toLocaleString("en")}`;
    const isAbroad = !hasUpstream() && rows.some((row) => row.region && row.region !== this.place.region);
    const callers = rows.some((row) => row.test || row.lines) ? CALLER_COLUMNS : [];
    const columns = [...COLUMNS.slice(0, 2), ...(isAbroad ? [REGION_COLUMN] : []), ...COLUMNS.slice(2), ...callers];
    const areSame = columns.length === this.grid.columns.length; // each choice has another number
    this.grid.setRows(found, { empty: this.#explanation(rows), columns: areSame ? null : columns });
  }

  #explanation(rows) {
    if (rows.length) return h("h2", "No request matches");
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
  const kept = row.bodies ? await view(`requests/${row.id}`).catch(() => null) : null; // or dropped meanwhile
  const bodies = kept?.log === row.log ? kept : null; // after a restart, the numbers begin again
  const account = row.account === DEFAULT_ACCOUNT ? "" : row.account;
  const units = row.units === null ? "" : ` · ${count(row.units, "capacity unit")}`;
  const body = (title, json) => h("section", h("h3", title), h("pre.code", { tabindex: 0 }, toJson(json)));
  const pair = (name, text) => text && [h("dt", name), h("dd", text)];
  const isKnown = row.region && /^[A-Za-z]+$/.test(row.operation); // or it was rejected before its target was read
  const copy = () => showCode(row.operation, bodies.request ?? {}, { ...presentPlace(), account, region: row.region });
  const lines = row.lines?.map((each) => h("div", h("code", each)));
  const texts = { Region: row.region, Account: account, Index: row.index, Key: row.key, Test: row.test, "Sent from": lines };
  const pairs = Object.entries(texts).map((each) => pair(...each));
  const content = h(
    "div.request",
    h("p.faint", `${time(row.at)} · ${milliseconds(row.ms)} ms · status ${row.status || "none"}${units}`),
    pairs.some(Boolean) && h("dl.pairs", pairs),
    (row.error || row.notes) && h(row.error ? "p.problem" : "p", outcome(row)),
    bodies
      ? h("div.pair-view", body("Request", bodies.request), body("Response", bodies.answer))
      : h("p.faint", kept ? RESTARTED : NOT_KEPT),
    bodies && isKnown && h("footer", h("button", { onclick: copy }, "Copy as code")),
  );
  open(`${row.operation} ${row.table}`, () => content, { side: true });
}
