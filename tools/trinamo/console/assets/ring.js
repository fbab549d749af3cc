// The hash ring of a table: a circle for each node, and on it an arc for each replica of a partition.

import { count, h } from "./dom.js";

const CENTER = 200;
const OUTER = 184; // the radius of the first node's circle
const SPACE = 6; // between two circles
const GAP = 0.0035; // between two arcs, as a share of the circle

export const colorOf = (nodes, name) => `var(--n${(nodes.findIndex((node) => node.id === name) % 7) + 1})`;

// The part of the hash space that a partition has, from 0 to 1. Keys begin with their hash, a number of 128 bits.
export function rangeOf(partition) {
  const [start, end] = partition.range;
  const position = (key) => parseInt(key.slice(0, 13).padEnd(13, "0"), 16) / 16 ** 13;
  return [start === "" ? 0 : position(start), end === "" ? 1 : position(end)];
}

// Followers learn of a commit with the leader's next message, so a few entries are not a lag.
const LAG_MIN = 5;

export function lagOf(partition, replica) {
  const entries = latestEntry(partition) - replica.applied;
  return entries < LAG_MIN ? 0 : entries;
}

export const latestEntry = (partition) => Math.max(0, ...partition.replicas.map((replica) => replica.commit));

// `before` has the latest entry of each partition when the ring was last drawn, to show which ones were written to.
export function ring(nodes, partitions, title, before) {
  const width = Math.min(26, 110 / nodes.length);
  const hole = OUTER - (nodes.length - 0.5) * (width + SPACE) - SPACE; // the radius that is free for the title
  return h(
    "svg.ring",
    { viewBox: "0 0 400 400", role: "img", "aria-label": `Replicas of ${title}` },
    nodes.map((node, index) => {
      const circle = { node, width, radius: OUTER - index * (width + SPACE), color: colorOf(nodes, node.id) };
      return drawNode(circle, partitions, before);
    }),
    h("foreignObject", { x: CENTER - hole, y: CENTER - 22, width: 2 * hole, height: 24 }, h("div.ring-title", { title }, title)),
    h("text.ring-text", { x: CENTER, y: CENTER + 15 }, count(partitions.length, "partition")),
  );
}

function drawNode(circle, partitions, before) {
  const { node, radius, width } = circle;
  const state = node.alive ? "" : "dead";
  return h(
    "g",
    { key: node.id },
    h("circle.track", { cx: CENTER, cy: CENTER, r: radius, "stroke-width": width, class: state }),
    partitions.map((partition) => {
      const replica = partition.replicas.find((each) => each.node === node.id);
      return replica && drawReplica(circle, partition, replica, before.get(partition.id));
    }),
    h("text.node-name", { x: CENTER, y: CENTER - radius + 4 }, node.id),
  );
}

function drawReplica({ radius, width, color }, partition, replica, before) {
  const isLeader = partition.leader === replica.node;
  const lag = lagOf(partition, replica);
  const states = [isLeader && "leads", lag > 0 && "lags", before < replica.commit && "writes"].filter(Boolean);
  const role = isLeader ? "leader" : replica.role;
  const behind = lag > 0 ? `, ${count(lag, "entry", "entries")} behind` : "";
  return h(
    "path.replica",
    {
      key: partition.id,
      d: arc(rangeOf(partition), radius),
      class: states.join(" "),
      "stroke-width": width,
      style: { stroke: color },
    },
    h("title", `partition ${partition.id} on ${replica.node}: ${role}, term ${replica.term}${behind}`),
  );
}

function arc([from, to], radius) {
  const point = (share) => {
    const angle = 2 * Math.PI * share;
    return `${(CENTER + radius * Math.sin(angle)).toFixed(2)} ${(CENTER - radius * Math.cos(angle)).toFixed(2)}`;
  };
  const isWhole = to - from > 0.9999;
  const start = isWhole ? 0 : from + GAP;
  const end = isWhole ? 0.9999 : Math.max(start + 0.001, to - GAP); // an arc cannot end where it begins
  return `M${point(start)}A${radius} ${radius} 0 ${end - start > 0.5 ? 1 : 0} 1 ${point(end)}`;
}
