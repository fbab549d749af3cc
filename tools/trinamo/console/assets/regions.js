// The page Regions: global tables with the lag between their replicas, the writes that were lost, and the faults of Regions.

import { count, h, held, poll, render, table } from "./dom.js";
import { view } from "./api.js";
import { timeText } from "./backups.js";
import { commandLine } from "./code.js";
import { openForm } from "./dialogs.js";
import { INJECT, faultTable } from "./faults.js";
import { boundInput, field, readNumber, select } from "./fields.js";
import { write } from "./gate.js";
import { readNamespace } from "./namespace.js";
import { attempt } from "./notices.js";
import { presentPlace, session } from "./session.js";
import { inline } from "./values.js";

const REFRESH = 1000;
const VERBS = ["replica_lag", "partition_regions", "region_outage"];
const SHARED = "With --shared, all Regions use the same tables, so there is no lag and no write is lost.";
const NONE_LOST = "None. To lose a write, cut off a Region, change the same item in that Region and in another, and then reconnect.";

export const regionsPage = () => new RegionsPage().element;

function exampleCommand() {
  const RegionName = session.region === "eu-west-1" ? "us-west-2" : "eu-west-1";
  return commandLine("UpdateTable", { TableName: "orders", ReplicaUpdates: [{ Create: { RegionName } }] }, session);
}

class RegionsPage {
  constructor() {
    this.place = presentPlace();
    this.element = held("div.scrolls.regions");
    const failed = (error) => render(this.element, h("div.empty", h("p.problem", error.message)));
    poll(this.element, REFRESH, () => this.refresh(), failed);
  }

  async refresh() {
    const query = `account=${(await readNamespace()).account}`;
    const [shown, { faults }] = await Promise.all([view("regions", query), view("faults")]);
    this.shown = shown;
    this.faults = faults.filter((fault) => VERBS.includes(fault.verb));
    const named = shown.tables.flatMap(({ members, witness }) => [...members.map((each) => each.region), witness]);
    this.regions = [...new Set([...named, ...shown.down])].filter(Boolean).sort();
    render(this.element, this.regions.length || this.faults.length ? this.overview() : invitation(shown.shared));
  }

  async inject(writer, fault) {
    await writer.control(INJECT, fault);
    await this.refresh();
  }

  start(gesture, fault) {
    attempt(() => write(gesture, { place: this.place, requests: [INJECT] }, (writer) => this.inject(writer, fault)));
  }

  end(gesture, ids) {
    const requests = ids.map((id) => `DELETE faults/${id}`);
    const work = async (writer) => {
      for (const route of requests) await writer.control(route);
      await this.refresh();
    };
    attempt(() => write(gesture, { place: this.place, requests }, work));
  }

  overview() {
    const { shared, tables } = this.shown;
    return [
      h("div.cards", this.regions.map((region) => this.region(region))),
      shared && h("p.faint", SHARED),
      tables.map((each) => this.globalTable(each)),
      this.faults.length > 0 && [h("h3", "Faults"), faultTable(this.faults, (event, id) => this.end(event, [id]))],
    ];
  }

  region(region) {
    const others = this.regions.filter((each) => each !== region);
    const outages = this.faults.filter((fault) => fault.region === region);
    // Of two Regions that are each alone, the first has been cut off.
    const cuts = this.faults.filter((fault) => fault.groups?.find((group) => group.length === 1)?.[0] === region);
    const separates = (other) => (fault) => fault.groups?.filter((group) => group.includes(region) || group.includes(other)).length > 1;
    const unreachable = others.filter((other) => this.faults.some(separates(other)));
    const state = outages.length ? "down" : unreachable.length ? `cannot reach ${unreachable.join(", ")}` : "";
    const button = (name, text, title, onclick) => h(`${name}.toggle`, { onclick, title, "aria-label": `${text} ${region}` }, text);
    const end = (faults) => (event) => this.end(event, faults.map((fault) => fault.id));
    const cut = (event) => this.start(event, { verb: "partition_regions", groups: [[region], others] });
    const stop = (event) => this.start(event, { verb: "region_outage", region });
    const canCut = !this.shown.shared && others.length > 0;
    return h(
      "div.card",
      { key: region, class: outages.length + cuts.length > 0 && "dead" },
      h("div", h("b", region), h("span.faint", ` ${state}`)),
      h("span.space"),
      cuts.length
        ? button("button.primary", "Reconnect", null, end(cuts))
        : canCut && button("button", "Cut off", "Stop replication to and from this Region. The Region still serves requests.", cut),
      outages.length
        ? button("button.primary", "Bring back", null, end(outages))
        : button("button.danger", "Take down", "Fail this Region's requests with a 503, and stop its replication.", stop),
    );
  }

  globalTable({ account, name, consistency, members, witness, links, complete, ...more }) {
    const { lost_writes: lost, last_lost_writes: last, without_quorum: refusing = [] } = more;
    const member = ({ region, status }) => h("span.tag", status === "ACTIVE" ? region : `${region} ${status}`);
    const isEventual = consistency === "EVENTUAL" && !this.shown.shared;
    const titles = ["From", "To", "Fault", ["Lag", "number"], ["Last latency", "number"], ["Writes", "number"]];
    return h(
      "section",
      { key: `${account} ${name} ${members[0].region}` },
      h(
        "div.bar",
        h("h2", name),
        h("span.faint", `${consistency.toLowerCase()} consistency`),
        members.map(member),
        witness && h("span.tag", `witness ${witness}`),
        h("span.space"),
        links.length > 0 && h("button", { onclick: () => this.delay(name, members) }, "Add lag…"),
      ),
      !complete && h("p.problem", "A partition is not responding, so these numbers are too low."),
      refusing.length > 0 && h("p.problem", `These Regions have no quorum and reject writes: ${refusing.join(", ")}`),
      links.length > 0 && table("table", titles, links.map(link)),
      isEventual && [
        h("h3", lost ? count(lost, "lost write") : "Lost writes"),
        lost ? table("table.lost", ["Key", "Lost", "Overwritten by"], last.map(lostWrite)) : h("p.faint", NONE_LOST),
      ],
    );
  }

  delay(name, members) {
    const given = { from: "", to: "", lag: "2000" };
    const options = [["", "any Region"], ...members.map(({ region }) => [region, region])];
    const choice = (end) => select({ value: "", onchange: (event) => (given[end] = event.target.value) }, options);
    const fields = [
      h("p", "This delays the global tables with this name in all accounts."),
      field("From", choice("from")),
      field("To", choice("to")),
      field("Milliseconds", boundInput(given, "lag", { required: true, inputmode: "numeric" })),
    ];
    const save = (submit) => {
      const [from, to] = [given.from || undefined, given.to || undefined];
      const fault = { verb: "replica_lag", table: name, from, to, lag_ms: readNumber("Milliseconds", given.lag) };
      return submit({ requests: [INJECT] }, (writer) => this.inject(writer, fault));
    };
    openForm(`Add replication lag to ${name}`, { target: { place: this.place, isEverywhere: true }, fields, verb: "Start", save });
  }
}

const invitation = (shared) =>
  h(
    "div.empty",
    h("h2", "No global tables"),
    shared
      ? h("p", `${SHARED} To try replication, start a server without --shared and --demo.`)
      : [
          h("p", "Add a replica to a table, in its settings or with the AWS CLI. Then you can cut off Regions here and see which writes are lost."),
          h("pre.code", exampleCommand()),
        ],
  );

const duration = (ms) => (ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`);

const link = ({ from, to, cut, fault, lag_ms: lag, last_latency_ms: latency, writes }) =>
  h(
    "tr",
    h("td", from),
    h("td", to),
    h("td", fault && h("span.tag.bad", cut ? "cut" : "delayed")),
    h("td.number", { title: "The age of the oldest write that has not arrived" }, lag ? duration(lag) : "none"),
    h("td.number", writes ? duration(latency) : ""),
    h("td.number", writes.toLocaleString("en")),
  );

function lostWrite({ key, lost, won }) {
  const text = (item) =>
    Object.entries(item)
      .filter(([name]) => item === key || !(name in key))
      .map(([name, value]) => `${name}: ${inline(value)}`)
      .join(", ");
  const write = ({ region, time, item }) =>
    h(
      "td",
      h("div.faint", `${region}, ${timeText(time)}`),
      item ? h("code", text(item)) : item === null ? "a delete" : "an item that is too large to show",
    );
  return h("tr", h("td.key", text(key)), write(lost), won ? write(won) : h("td.faint", "nothing: its replica was deleted"));
}
