// Partitions that have lost the majority of their replicas, and the explanation for the user.

import { count, h } from "./dom.js";

const ELECTION_MAX = 4000; // ms; a majority of replicas elects a leader sooner

let leaderlessSince = new Map(); // by partition

// Takes each fresh status. Returns null, or the ids of those partitions with a title and a remedy.
export function lostMajority({ nodes, partitions }) {
  const now = performance.now();
  const leaderless = partitions.filter((each) => !each.leader).map((each) => each.id);
  leaderlessSince = new Map(leaderless.map((id) => [id, leaderlessSince.get(id) ?? now]));
  // One late election is enough, because the leaders that survive a crash step down a second later.
  if (!leaderless.some((id) => now - leaderlessSince.get(id) >= ELECTION_MAX)) return null;
  const down = nodes.filter((node) => !node.alive).map((node) => node.id);
  return {
    partitions: leaderless,
    // Without a running node, the status lists no tables.
    title: down.length === nodes.length ? "No node is running" : `No majority for ${count(leaderless.length, "partition")}`,
    remedy: down.length ? `Restart ${new Intl.ListFormat("en").format(down)}.` : "Check the network between the nodes.",
  };
}

const RULE =
  "A partition elects a leader only while most of its replicas reach each other. " +
  "Without a leader, its requests fail, but its acknowledged writes are kept.";

export const majorityNote = (lost) => h("p.problem", { hidden: !lost }, lost && [h("b", `${lost.title}.`), ` ${RULE} ${lost.remedy}`]);
