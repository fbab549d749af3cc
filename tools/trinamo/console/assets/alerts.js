// The header's second row: what makes the server behave unusually now. It is hidden while there is nothing, unless it `keepsRoom`.

import { count, h } from "./dom.js";
import { view } from "./api.js";
import { lostMajority } from "./majority.js";

const NAMED_MAX = 3; // faults

export const NO_ALERTS = { faults: [], offset: 0, lost: null };

// A part that cannot be read keeps its `last` value. For example, the clock cannot be read while no node is alive.
export async function readAlerts(cluster, last) {
  const lost = lostMajority(cluster);
  const [{ faults }, { offset_s: offset }] = await Promise.all([
    view("faults").catch(() => last),
    cluster.upstream ? { offset_s: 0 } : view("clock").catch(() => ({ offset_s: last.offset })),
  ]);
  return { faults, offset, lost };
}

export function alertRow({ faults, offset, lost }, keepsRoom) {
  const isOutage = (fault) => fault.verb === "region_outage";
  const down = [...new Set(faults.filter(isOutage).map((fault) => fault.region))];
  const others = faults.filter((fault) => !isOutage(fault) && !fault.crashed); // crash_at fires only once
  const alert = (kind, page, title, detail) =>
    h("a.alert", { class: kind, href: `#/${page}` }, h("b", title), detail && h("span", detail));
  const names = others.slice(0, NAMED_MAX).map(describe).join(", ") + (others.length > NAMED_MAX ? ", …" : "");
  const alerts = [
    lost && alert("bad", "cluster", lost.title, `Requests fail without a leader. ${lost.remedy}`),
    ...down.map((region) => alert("bad", "regions", `${region} is down`)),
    others.length > 0 && alert("", "cluster", count(others.length, "active fault"), names),
    offset > 0 && alert("", "cluster", `Clock is ${duration(offset)} ahead`),
  ].filter(Boolean);
  if (!alerts.length) return keepsRoom && h("div.calm", { key: "calm" }, "No alerts");
  return h("div.alerts", { key: "alerts", role: "status" }, alerts);
}

function describe({ verb, table, node, step }) {
  if (step) return `${verb} ${step}`;
  const target = table ?? node;
  return target ? `${verb} on ${target}` : verb;
}

export function duration(seconds) {
  if (seconds < 120) return count(Math.ceil(seconds), "second");
  if (seconds < 2 * 3600) return count(Math.round(seconds / 60), "minute");
  if (seconds < 2 * 86400) return count(Math.round(seconds / 3600), "hour");
  return count(Math.round(seconds / 86400), "day");
}
