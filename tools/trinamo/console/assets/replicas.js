// The replicas of a global table, in the table's settings.

import { h, table } from "./dom.js";
import { confirm, openForm } from "./dialogs.js";
import { boundInput, field } from "./fields.js";
import { namespaceParameters } from "./location.js";

const CONSISTENCY = {
  EVENTUAL: "Multi-Region eventual consistency (MREC).",
  STRONG: "Multi-Region strong consistency (MRSC).",
};

// `change(writer, parameters, text)` sends an UpdateTable. `link` leads to these settings.
export function replicaSettings(place, description, link, change) {
  const { Replicas: listed = [], GlobalTableWitnesses: witnesses = [], MultiRegionConsistency: consistency } = description;
  const target = { place, table: description.TableName, requests: ["UpdateTable"] };
  const add = h("p.actions", h("button", { onclick: () => addReplica(target, change) }, "Add replica"));
  const others = listed.filter((each) => each.RegionName !== place.region);
  if (!others.length && !witnesses.length)
    return [h("h3", "Replicas"), h("p.faint", "None. A replica in another Region makes this a global table."), add];
  const row = (region, role, status, action) =>
    h("tr", h("td", region), h("td", role), h("td", status && h("span.tag", status)), h("td", action));
  const replica = ({ RegionName: region, ReplicaStatus: status }) => {
    const remove = () =>
      confirm(
        `Delete the replica in ${region}?`,
        `The table in ${region} is deleted, with its items. The table in ${place.region} is kept.`,
        "Delete replica",
        target,
        (writer) => change(writer, { ReplicaUpdates: [{ Delete: { RegionName: region } }] }, "The replica is being deleted."),
      );
    const href = `${link}?${new URLSearchParams(namespaceParameters(place, region))}`;
    const button = h("button", { onclick: remove, "aria-label": `Delete the replica in ${region}` }, "Delete");
    return row(h("a", { href }, region), "Replica", status, button);
  };
  return [
    h("h3", "Replicas"),
    h("p", CONSISTENCY[consistency ?? "EVENTUAL"], " ", h("a", { href: "#/regions" }, "See replication and outages")),
    table("table.replicas", ["Region", "Role", "Status", ""], [
      row(place.region, "This table", description.TableStatus),
      others.map(replica),
      witnesses.map((each) => row(each.RegionName, "Witness", each.WitnessStatus)),
    ]),
    add,
  ];
}

function addReplica(target, change) {
  const replica = { RegionName: "" };
  const input = boundInput(replica, "RegionName", { required: true, autofocus: true, placeholder: "eu-west-1" });
  const save = (submit) =>
    submit({}, (writer) => change(writer, { ReplicaUpdates: [{ Create: replica }] }, "The replica is being created."));
  openForm(`New replica of ${target.table}`, { target, fields: field("Region", input), verb: "Add replica", save });
}
