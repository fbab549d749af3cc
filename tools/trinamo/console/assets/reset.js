// The question before a reset, which names all that it removes.

import { count } from "./dom.js";
import { confirm } from "./dialogs.js";
import { notice, whileWorking } from "./notices.js";
import { RESET } from "./verbs.js"; // the server makes this module

const NAMED_MAX = 10; // tables
const ROUTE = "POST reset";
const FINAL = "This cannot be undone.";

const list = (names) => new Intl.ListFormat("en").format(names);

// `cluster` is the status of the server.
export function askForReset(place, cluster, done) {
  const [title, text, result] = cluster.upstream ? ofUpstream(cluster) : ofNodes(cluster);
  confirm(title, text, "Reset", { place, isEverywhere: true, requests: [ROUTE] }, async (writer) => {
    await whileWorking("Resetting…", writer.control(ROUTE, {}));
    notice(result);
    await done();
  });
}

function ofNodes({ tables, compare }) {
  const regions = [...new Set(tables.map((table) => table.region))].sort();
  const accounts = new Set(tables.map((table) => table.account)).size;
  const amount = tables.length > 0 ? ` Now that is ${count(tables.length, "table")} of ${count(accounts, "account")}, in ${list(regions)}.` : "";
  const text = [
    `This removes the tables of all accounts and Regions with their items, whatever the header shows.${amount}`,
    compare && `Their copies at ${compare.target} are removed too.`,
    `In full, it removes ${RESET.all}. It also sets the clock back. ${FINAL}`,
    RESET.kept,
  ];
  return ["Reset the cluster?", text, "The cluster is empty."];
}

function ofUpstream({ tables, upstream }) {
  const names = tables.slice(0, NAMED_MAX).map((table) => table.name);
  if (tables.length > NAMED_MAX) names.push(`${tables.length - NAMED_MAX} more`);
  const text = [
    `This removes the ${count(tables.length, "table")} that this run has created in ${upstream.region} at ${upstream.target}` +
      `${names.length ? `: ${list(names)}` : ""}. Other tables are kept.`,
    `It also removes this run's backups, and this server's ${RESET.state}. ${FINAL}`,
  ];
  return ["Reset?", text, "This run's tables were removed."];
}
