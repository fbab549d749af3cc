// The header's second row: what makes the server behave unusually now. It is hidden while there is nothing.

import { count, h } from "./dom.js";
import { control } from "./api.js";

const NAMED_MAX = 3; // faults

export const NO_ALERTS = { faults: [], offset: 0 };

// A part that cannot be read keeps its `last` value. For example, the clock cannot be read while no node is alive.
export async function readAlerts(cluster, last) {
  const [{ faults }, { offset_s: offset }] = await Promise.all([
    control("GET", "faults").catch(() => last),
    cluster.upstream ? { offset_s: 0 } : control("GET", "clock").catch(() => ({ offset_s: last.offset })),
  ]);
  return { faults, offset };
}

export function alertRow({ faults, offset }) {
  const isOutage = (fault) => fault.verb === "region_outage";
  const down = [...new Set(faults.filter(isOutage).map((fault) => fault.region))];
  const others = faults.filter((fault) => !isOutage(fault));
  const alert = (kind, page, title, detail) =>
    h("a.alert", { class: kind, href: `#/${page}` }, h("b", title), detail && h("span", detail));
  const names = others.slice(0, NAMED_MAX).map(describe).join(", ") + (others.length > NAMED_MAX ? ", …" : "");
  const alerts = [
    ...down.map((region) => alert("bad", "regions", `${region} is down`)),
    others.length > 0 && alert("", "cluster", count(others.length, "active fault"), names),
    offset > 0 && alert("", "cluster", `Clock is ${duration(offset)} ahead`),
  ].filter(Boolean);
  return alerts.length > 0 && h("div.alerts", { key: "alerts", role: "status" }, alerts);
}

function describe({ verb, table, node }) {
  const target = table ?? node;
  return target ? `${verb} on ${target}` : verb;
}

export function duration(seconds) {
  if (seconds < 120) return count(Math.ceil(seconds), "second");
  if (seconds < 2 * 3600) return count(Math.round(seconds / 60), "minute");
  if (seconds < 2 * 86400) return count(Math.round(seconds / 3600), "hour");
  return count(Math.round(seconds / 86400), "day");
}
