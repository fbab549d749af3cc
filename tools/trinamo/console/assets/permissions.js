// The panel Permissions of the page Requests: why requests were refused, who has a policy, and the least policy.

import { h, poll, render, table } from "./dom.js";
import { view } from "./api.js";
import { trinamoCommand } from "./code.js";
import { open } from "./dialogs.js";
import { write } from "./gate.js";
import { attempt } from "./notices.js";
import { presentPlace } from "./session.js";

const REFRESH = 1000;
const ROWS_MAX = 20;

export function showPermissions() {
  const element = h("div.request");
  const failed = (error) => render(element, h("p.problem", error.message));
  const target = { place: presentPlace(), requests: ["DELETE policy"] };
  const clear = (event) => attempt(() => write(event, target, (writer) => writer.control("DELETE policy", {})).then(refresh));
  const read = async () => {
    const [shown, policy] = await Promise.all([view("permissions"), view("policy")]);
    render(element, refusals(shown), keys(shown), leastPolicy(policy), h("footer", h("button", { onclick: clear }, "Clear")));
  };
  open("Permissions", () => element, { side: true });
  const refresh = poll(element, REFRESH, read, failed);
}

function refusals({ refusals }) {
  const row = ({ at, principal, why }) =>
    h("tr", h("td", new Date(at * 1000).toLocaleTimeString("en-GB")), h("td", name(principal)), h("td", why));
  return section(
    "Denied requests",
    refusals.length ? table("table", ["Time", "Principal", "Reason"], refusals.toReversed().slice(0, ROWS_MAX).map(row)) : null,
    "No policy has denied a request.",
  );
}

function keys({ keys, acting }) {
  const rows = [...acting.map((principal) => ({ id: "all other keys", principal })), ...keys.toReversed()];
  const row = ({ id, principal }) => h("tr", h("td", id), h("td", principal));
  return section(
    "Keys with a policy",
    rows.length ? table("table", ["Access key", "Principal"], rows.slice(0, ROWS_MAX).map(row)) : null,
    ["None. ", h("code", trinamoCommand("credentials policy.json")), " creates a key with a policy."],
  );
}

function leastPolicy(policy) {
  const text = policy.Statement.length ? h("pre.code", { tabindex: 0 }, JSON.stringify(policy, null, 2)) : null;
  return section("Least-privilege policy for the requests so far", text, "Your program has not sent a request yet.");
}

const name = (arn) => arn.slice(arn.lastIndexOf(":") + 1);
const section = (title, content, otherwise) => h("section", h("h3", title), content ?? h("p.faint", otherwise));
