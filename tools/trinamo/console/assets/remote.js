// What the console shows about another endpoint: the line under the header, the upstream, and the page Differences.

import { count, h, poll, render, table } from "./dom.js";
import { view } from "./api.js";
import { attempt } from "./notices.js";

const REFRESH = 1000;
const FILE = "trinamo-difference.json";

// Returns the line that says where the server is connected, null if nowhere.
export function remoteLine(cluster) {
  const remote = cluster?.upstream ?? cluster?.compare;
  if (!remote) return null;
  const where = [h("b", remote.target), remote.loopback ? "" : ", which is not this machine"];
  const writes = remote.writes === "all tables" ? "Every table there can be changed." : "Only tables that this run created can be changed.";
  const text = cluster.upstream
    ? ["Connected to ", where, `. ${writes}`]
    : ["Compared with ", where, ": ", h("a", { href: "#/differences" }, count(remote.differences, "difference"))];
  return h("p", { class: remote.loopback ? "" : "real" }, text);
}

// The page Cluster of a server without nodes.
export function upstreamView({ upstream, tables }, reset) {
  const row = (name, text) => [h("dt", name), h("dd", text)];
  return [
    h("h3", "Upstream"),
    h(
      "dl.pairs",
      row("Endpoint", upstream.target),
      row("Region", upstream.region),
      row("Created by this run", tables.map((each) => each.name).join(", ") || "no table"),
    ),
    h("p.faint", "Crashes, the clock, snapshots and splits need Trinamo's own nodes, so they are not available with an upstream."),
    h("p.actions", h("button.danger", { onclick: reset }, "Reset…")),
  ];
}

export function differencesPage() {
  const element = h("div.advice");
  const draw = ({ differences, other, compared, not_compared: skipped, partial_reads: partial }) => [
    h("h2", `${count(differences.length, "difference")} in ${count(compared, "response")} from ${other}`),
    Object.entries(skipped).map(([reason, number]) => h("p.faint", `Not compared: ${number}, ${reason}.`)),
    partial > 0 && h("p.faint", `Not checked for missing items: ${count(partial, "partial read")}.`),
    differences.map(difference),
  ];
  const refresh = async () => render(element, draw(await view("differences")));
  poll(element, REFRESH, refresh, (error) => render(element, h("p.problem", error.message)));
  return element;
}

function difference({ id, operation, table: name, count: times, mismatches, file }) {
  const cell = (value) => h("td", h("code", typeof value === "string" ? value : JSON.stringify(value)));
  const rows = mismatches.map(({ path, trinamo, other }) => h("tr", h("td", path), cell(trinamo), cell(other)));
  return h(
    "section.difference",
    { key: id },
    h("h3", `${operation} ${name}`, h("span.faint", ` ${count(times, "time")}`)),
    table("table", ["Field", "Trinamo", "Other endpoint"], rows),
    file &&
      h(
        "p.actions",
        h("button", { onclick: () => attempt(() => download(id)) }, "Download the requests"),
        h("code.faint", `trinamo replay ${FILE}`),
      ),
  );
}

async function download(id) {
  const file = await view("differences", `file=${id}`);
  const href = URL.createObjectURL(new Blob([JSON.stringify(file, null, 2)], { type: "application/json" }));
  h("a", { href, download: FILE }).click();
  URL.revokeObjectURL(href);
}
