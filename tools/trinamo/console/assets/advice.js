// The page Advice: the findings of chaos, and mistakes and waste in the requests that the cluster has seen.

import { count, h, poll, render } from "./dom.js";
import { view } from "./api.js";
import { bugsOfRun } from "./bugs.js";
import { confirm } from "./dialogs.js";
import { write } from "./gate.js";
import { DEFAULT_ACCOUNT, SANDBOX_PREFIX } from "./namespace.js";
import { attempt } from "./notices.js";
import { raceTimelines } from "./race.js";
import { linkToRequests } from "./requests.js";
import { presentPlace, session } from "./session.js";

const REFRESH = 1000;
const INVITATION =
  "The adviser analyzes your program's requests. It finds pages that are never read, lost updates, scans that could" +
  " be queries, and more. Requests are slower while the adviser is on.";

export function advicePage() {
  const element = h("div.advice");
  const failed = (error) => render(element, h("p.problem", error.message));
  const place = presentPlace();
  const [START, STOP] = ["POST advice", "DELETE advice"]; // a start also clears the findings
  const send = (routes) => async (writer) => {
    for (const route of routes) await writer.control(route, {});
    await refresh();
  };
  const button = (name, title, ...requests) =>
    h(name, { key: title, onclick: (event) => attempt(() => write(event, { place, requests }, send(requests))) }, title);
  const draw = ({ watching, requests, findings, dropped, large }) => {
    if (!watching && !findings.length) return [h("h2", "Advice"), h("p", INVITATION), button("button.primary", "Start watching", START)];
    const more = dropped ? ", and more that were not kept" : "";
    const restart = () => {
      const text = `This clears the ${count(findings.length, "finding")} of the last time.`;
      confirm("Start watching again?", text, "Clear and start", { place, isEverywhere: true, requests: [START] }, send([START]));
    };
    return [
      h(
        "div.bar",
        h("h2", `${count(findings.length, "finding")} in ${count(requests, "request")}${more}${skipped(large)}`),
        h("span.space"),
        watching
          ? [button("button", "Clear", START), button("button.toggle", "Stop watching", STOP)]
          : [button("button", "Clear", START, STOP), h("button.toggle.primary", { key: "start", onclick: restart }, "Start watching")],
      ),
      findings.map(finding),
    ];
  };
  const drawSandbox = ({ requests, findings, large }) => [
    h("h2", `${count(findings.length, "finding")} in ${count(requests, "request")} of this sandbox${skipped(large)}`),
    findings.map(finding),
  ];
  const drawServer = (advice) => [bugsOfRun(advice.chaos ?? []), draw(advice)];
  const read = async () =>
    session.sandbox
      ? drawSandbox(await view(`sandboxes/${session.sandbox.id}`))
      : drawServer(await view("advice"));
  const refresh = poll(element, REFRESH, async () => render(element, await read()), failed);
  return element;
}

function finding({ kind, title, table, account, region, times, line, test, evidence, cost, fix, steps = [], ...more }) {
  const row = (name, text) => text && [h("dt", name), h("dd", text)];
  return h(
    "section.finding",
    h("h3", title, " ", h("span.tag", kind)),
    h(
      "dl.pairs",
      row("Table", table && `${table} in ${whereText(account, region)}`),
      row("Code", line && h("code", line)),
      row("Test", test),
      row("Evidence", evidence),
      row("Seen", [count(times, "time"), requestLink("first", more.requests, times), requestLink("latest", more.latest_requests, times)]),
      row("Cost", cost),
      row("Fix", fix),
      row("More", h("code", `trinamo explain ${kind}`)),
    ),
    steps.length > 0 && raceTimelines(steps),
  );
}

// A sandbox's findings are shown only in that sandbox, and the header names it.
const whereText = (account, region) =>
  account === DEFAULT_ACCOUNT || account.startsWith(SANDBOX_PREFIX) ? region : `account ${account}, ${region}`;

function requestLink(which, requests = [], times = 1) {
  if (!requests.length) return null;
  const href = linkToRequests(requests.map(({ id }) => id), requests.length === 1);
  const noun = requests.length === 1 ? "request" : "requests";
  return [" · ", h("a", { href }, times > 1 ? `Show the ${which} ${noun}` : `Show the ${noun}`)];
}

function skipped(large) {
  return large ? `; skipped ${count(large, "request")} larger than 128 KB` : "";
}
