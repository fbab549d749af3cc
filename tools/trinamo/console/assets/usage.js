// The page Usage: what a table and its indexes consume over time, by partition, by key and by operation.

import { count, h, poll, redirector, render } from "./dom.js";
import { duration } from "./alerts.js";
import { view } from "./api.js";
import { readNamespace } from "./namespace.js";
import { session } from "./session.js";
import { sortableTable } from "./sorting.js";
import { capacityPlot, heatMap, number } from "./usage_plots.js";

const REFRESH = 1000;
const KEYS_MAX = 10;
const SPANS = { "1 minute": 1, "5 minutes": 5, "1 hour": 60, "24 hours": 1440 }; // the seconds of a column
const UNITS = [
  ["Read", "number"],
  ["Write", "number"],
  ["Throttled", "number"],
];

let span = "5 minutes"; // stays when another table is opened

// The parameters are in the order of their names, as a signature needs them.
async function read(name) {
  const { account } = await readNamespace();
  const query = { account, region: session.region, ...(name && { series: 1, table: name }) };
  return view("usage", new URLSearchParams(query).toString());
}

export function usagePage([name]) {
  const list = h("nav.list", { "aria-label": "Tables" });
  const content = h("div.content");
  const element = h("div.split.usage", list, content);
  const redirect = redirector();
  const refresh = async () => {
    const [all, one] = await Promise.all([read(), name && read(name)]);
    const units = unitsByTable(all);
    const [busiest] = [...units].sort(([, a], [, b]) => b - a);
    if (!name && busiest) redirect(link(busiest[0]));
    const entry = ([each, total]) => {
      const properties = { href: link(each), "aria-current": each === name ? "page" : null };
      return h("li", { key: each }, h("a", properties, h("span.name", each), h("small", number(total))));
    };
    render(list, h("ul", [...units].map(entry)));
    const draw = () => render(content, one?.tables.length ? details(name, one, draw) : nothing(name));
    draw();
  };
  poll(element, REFRESH, refresh, (error) => render(content, h("div.empty", h("p.problem", error.message))));
  return element;
}

const link = (name) => `#/usage/${encodeURIComponent(name)}`;

const written = (sums) => (sums.write_units ?? 0) + (sums.replicated_write_units ?? 0);

function unitsByTable(report) {
  const units = new Map();
  for (const { table: name, totals } of report.tables)
    if (name) units.set(name, (units.get(name) ?? 0) + totals.read_units + written(totals));
  return units;
}

const nothing = (name) =>
  h(
    "div.empty",
    h("h2", name ? `There is no table ${name}` : "No tables yet"),
    h("p", "The capacity that your program consumes appears here, with its cost on AWS."),
  );

function details(name, report, draw) {
  const { totals, cost, now } = report;
  const choose = (each) => () => {
    span = each;
    draw();
  };
  const tab = (each) => h("button", { role: "tab", "aria-selected": String(each === span), onclick: choose(each) }, each);
  const plots = ({ index, series }) => [
    h("h3", index ? `Index ${index}` : "Table"),
    h(
      "div.plots",
      capacityPlot("Read units", series, 1, SPANS[span], now),
      capacityPlot("Write units", series, 2, SPANS[span], now),
    ),
    series.partitions.length > 0 && heatMap(series.partitions, now),
  ];
  const [read, write] = [totals.read_units, written(totals)].map(number);
  return [
    h(
      "div.table-head",
      h("h1", name),
      h("span.faint", `${count(totals.requests, "request")}, ${read} read and ${write} write units in total`),
      h("span.space"),
      h("div.tabs", { role: "tablist" }, Object.keys(SPANS).map(tab)),
    ),
    h(
      "div.scrolls",
      h("p", costText(cost, report.tables.find((each) => !each.index))),
      report.tables.filter((each) => each.series).map(plots),
      h("div.pair-view", hotKeys(report.hot_keys), operations(report.tables)),
    ),
  ];
}

function costText({ currency, month, prices_date: date }, { seconds = 0, idle_seconds: idle = 0 } = {}) {
  const money = (amount) => amount.toLocaleString("en", { style: "currency", currency });
  const declared = month.as_declared ? ` Its current capacity costs ${money(month.as_declared)}.` : "";
  const prices = `${money(month.on_demand)} on demand, or ${money(month.provisioned)} provisioned`;
  const pause = idle > seconds / 2 ? `, of which the table was idle for ${duration(idle)}` : "";
  const basis = seconds ? `The rate is the average over ${duration(seconds)}${pause}. ` : "";
  return [
    `A month at this rate would cost ${prices}.${declared} `,
    h("span.faint", `${basis}Prices of ${date}, without storage.`),
  ];
}

const cells = (...numbers) => numbers.map((each) => h("td.number", each ? number(each) : ""));

function hotKeys(keys) {
  const row = ({ key, index, share, read_units: read, write_units: write, throttles }) => {
    const text = Object.values(key).map((value) => Object.values(value)[0]);
    return h(
      "tr",
      h("td.key", text.join(", "), index && [" ", h("span.tag", index)]),
      h("td.number", `${Math.round(share * 100)}%`),
      cells(read, write, throttles),
    );
  };
  const titles = ["Partition key", ["Share", "number"], ...UNITS];
  const found = keys.length ? sortableTable("table", titles, keys.slice(0, KEYS_MAX).map(row)) : h("p.faint", "None yet");
  return h("section", h("h3", "Hottest keys"), found);
}

function operations(tables) {
  const rows = tables.flatMap(({ index, operations: all }) =>
    Object.entries(all).map(([operation, sums]) =>
      h(
        "tr",
        h("td", operation, index && [" ", h("span.tag", index)]),
        cells(sums.requests, sums.read_units, written(sums), (sums.read_throttles ?? 0) + (sums.write_throttles ?? 0)),
      ),
    ),
  );
  const titles = ["Operation", ["Requests", "number"], ...UNITS];
  return h("section", h("h3", "Operations"), rows.length ? sortableTable("table", titles, rows) : h("p.faint", "None yet"));
}
