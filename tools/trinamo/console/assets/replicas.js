// The replicas of a global table, in the table's settings.

import { h, table } from "./dom.js";
import { session } from "./api.js";
import { boundInput, confirm, field, form, open } from "./dialogs.js";
import { namespaceParameters } from "./location.js";

const CONSISTENCY = {
  EVENTUAL: "Multi-Region eventual consistency (MREC).",
  STRONG: "Multi-Region strong consistency (MRSC).",
};

// `change(parameters, text)` sends an UpdateTable. `link` leads to these settings.
export function replicaSettings(description, link, change) {
  const { Replicas: listed = [], GlobalTableWitnesses: witnesses = [], MultiRegionConsistency: consistency } = description;
  const add = h("p.actions", h("button", { onclick: () => addReplica(description, change) }, "Add replica"));
  const others = listed.filter((each) => each.RegionName !== session.region);
  if (!others.length && !witnesses.length)
    return [h("h3", "Replicas"), h("p.faint", "None. A replica in another Region makes this a global table."), add];
  const row = (region, role, status, action) =>
    h("tr", h("td", region), h("td", role), h("td", status && h("span.tag", status)), h("td", action));
  const replica = ({ RegionName: region, ReplicaStatus: status }) => {
    const remove = () =>
      confirm(
        `Delete the replica in ${region}?`,
        "The table in that Region is deleted.",
        "Delete replica",
        () => change({ ReplicaUpdates: [{ Delete: { RegionName: region } }] }, "The replica is being deleted."),
        { table: description.TableName },
      );
    const href = `${link}?${new URLSearchParams(namespaceParameters(region))}`;
    const button = h("button", { onclick: remove, "aria-label": `Delete the replica in ${region}` }, "Delete");
    return row(h("a", { href }, region), "Replica", status, button);
  };
  return [
    h("h3", "Replicas"),
    h("p", CONSISTENCY[consistency ?? "EVENTUAL"], " ", h("a", { href: "#/regions" }, "See replication and outages")),
    table("table.replicas", ["Region", "Role", "Status", ""], [
      row(session.region, "This table", description.TableStatus),
      others.map(replica),
      witnesses.map((each) => row(each.RegionName, "Witness", each.WitnessStatus)),
    ]),
    add,
  ];
}

function addReplica({ TableName }, change) {
  const replica = { RegionName: "" };
  const input = boundInput(replica, "RegionName", { required: true, autofocus: true, placeholder: "eu-west-1" });
  const add = () => change({ ReplicaUpdates: [{ Create: replica }] }, "The replica is being created.");
  open(`New replica of ${TableName}`, (close) => form([field("Region", input)], "Add replica", add, close), { table: TableName });
}
