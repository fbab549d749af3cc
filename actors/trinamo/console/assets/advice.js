// The page Advice: mistakes and waste in the requests that the cluster has seen.

import { count, h, poll, render } from "./dom.js";
import { control, session } from "./api.js";

const REFRESH = 1000;
const INVITATION =
  "The adviser reads the requests of your program. It finds pages that are never read, lost updates, scans that could" +
  " be queries, and more. Requests are slower while it watches.";

export function advicePage() {
  const element = h("div.advice");
  const failed = (error) => render(element, h("p.problem", error.message));
  const button = (name, title, method) =>
    h(name, { onclick: () => control(method, "advice", {}).then(refresh, failed) }, title);
  const draw = ({ watching, requests, findings, dropped }) => {
    if (!watching) return [h("h2", "Advice"), h("p", INVITATION), button("button.primary", "Start watching", "POST")];
    const more = dropped ? ", and more that were not kept" : "";
    return [
      h(
        "div.bar",
        h("h2", `${count(findings.length, "finding")} in ${count(requests, "request")}${more}`),
        button("button", "Clear", "POST"),
        button("button", "Stop watching", "DELETE"),
      ),
      findings.map(finding),
    ];
  };
  const drawSandbox = ({ requests, findings }) => [
    h("h2", `${count(findings.length, "finding")} in ${count(requests, "request")} of this sandbox`),
    findings.map(finding),
  ];
  const read = async () =>
    session.sandbox
      ? drawSandbox(await control("GET", `sandboxes/${session.sandbox.id}`))
      : draw(await control("GET", "advice"));
  const refresh = poll(element, REFRESH, async () => render(element, await read()), failed);
  return element;
}

function finding({ rule, title, table, times, evidence, cost, fix }) {
  const row = (name, text) => text && [h("dt", name), h("dd", text)];
  return h(
    "section",
    h("h3", title, " ", h("span.tag", rule)),
    h("dl.pairs", row("Table", `${table}, ${count(times, "time")}`), row("Seen", evidence), row("Cost", cost), row("Fix", fix)),
  );
}
