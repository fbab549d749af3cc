// The auto scaling of a table: its targets, and their latest activities.

import { h, held, poll, render, table } from "./dom.js";
import { call } from "./api.js";

const INTERVAL = 2000;
const ACTIVITIES_MAX = 10;
const TARGET_TITLES = ["Capacity", ["Current", "number"], ["Minimum", "number"], ["Maximum", "number"], "Policy"];

async function describe(what, parameters) {
  const request = { ServiceNamespace: "dynamodb", ...parameters };
  return (await call(`application-autoscaling:Describe${what}`, request, { background: true }))[what];
}

const indexOf = (entry) => entry.ResourceId.split("/")[3];
const capacityOf = (entry) => entry.ScalableDimension.split(":")[2]; // such as ReadCapacityUnits
const nameOf = (entry) =>
  (capacityOf(entry).startsWith("Read") ? "Reads" : "Writes") + (indexOf(entry) ? ` of ${indexOf(entry)}` : "");

// Returns an element that keeps itself current. `described()` returns the description of the table.
export function autoScaling(described) {
  const element = held("div");
  const refresh = async () => {
    const resource = `table/${described().TableName}`;
    const indexes = (described().GlobalSecondaryIndexes ?? []).map((each) => `${resource}/index/${each.IndexName}`);
    const targets = await describe("ScalableTargets", { ResourceIds: [resource, ...indexes] });
    const resources = [...new Set(targets.map((each) => each.ResourceId))];
    const all = async (what) => (await Promise.all(resources.map((ResourceId) => describe(what, { ResourceId })))).flat();
    const [policies, activities] = await Promise.all([all("ScalingPolicies"), all("ScalingActivities")]);
    const rows = targets.map((target) => targetRow(described(), target, policies));
    render(element, rows.length > 0 && [h("h3", "Auto scaling"), table("table", TARGET_TITLES, rows), latest(activities)]);
  };
  // A caller may lack the permission, and another engine the service.
  poll(element, INTERVAL, refresh, (error) => render(element, h("p.faint", `Auto scaling is not shown. ${error.message}`)));
  return element;
}

function targetRow(description, target, policies) {
  const index = description.GlobalSecondaryIndexes?.find((each) => each.IndexName === indexOf(target));
  const policy = policies.find((each) => nameOf(each) === nameOf(target));
  const units = [(index ?? description).ProvisionedThroughput?.[capacityOf(target)], target.MinCapacity, target.MaxCapacity];
  return h(
    "tr",
    { key: nameOf(target) },
    h("td", nameOf(target), Object.values(target.SuspendedState).includes(true) && h("span.tag", "suspended")),
    units.map((each) => h("td.number", (each ?? 0).toLocaleString("en"))),
    h("td", policy ? `${policy.TargetTrackingScalingPolicyConfiguration.TargetValue}% utilization` : "none"),
  );
}

function latest(activities) {
  if (!activities.length) return h("p.faint", "Auto scaling has not changed the capacity yet.");
  const row = (each) =>
    h(
      "tr",
      { key: each.ActivityId },
      h("td", new Date(each.StartTime * 1000).toISOString().slice(0, 19).replace("T", " ")),
      h("td", nameOf(each)),
      h("td", each.StatusCode === "Failed" ? each.StatusMessage : each.Description),
      h("td", { title: each.Cause }, each.Cause.replace(/^monitor alarm \S+-Alarm(High|Low)-.*/, (_, kind) => `${kind.toLowerCase()} load`)),
    );
  const newest = activities.sort((a, b) => b.StartTime - a.StartTime).slice(0, ACTIVITIES_MAX);
  const list = table("table", ["Time (UTC)", "Capacity", "Activity", "Cause"], newest.map(row));
  return [h("h3", "Latest scaling activities"), list];
}
