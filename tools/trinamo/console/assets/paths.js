// Paths into an item, as people write them: address.city, lines[0].price. A name with a dot or a bracket is quoted: "a.b".c

import { attributeOf } from "./values.js";

const NAME = String.raw`"(?:[^"\\]|\\.)*"|[^.[\]"]+`;
const PATH = new RegExp(String.raw`^(?:${NAME})(?:\.(?:${NAME})|\[\d+\])*$`);
const STEP = new RegExp(String.raw`\[\d+\]|${NAME}`, "g");
const DEPTH_MAX = 4; // of suggested paths
const PATHS_MAX = 500;

// The steps of a path: names, and positions in lists. Text that is no path is one name.
export function readPath(text) {
  if (!PATH.test(text)) return [text];
  return text.match(STEP).map((step) => {
    if (step[0] === "[") return Number(step.slice(1, -1));
    return step[0] === '"' ? step.slice(1, -1).replace(/\\(.)/g, "$1") : step;
  });
}

export const writeName = (name) => (/[.[\]"]/.test(name) ? `"${name.replace(/["\\]/g, "\\$&")}"` : name);

export const valueAt = (item, steps) =>
  steps.reduce((value, step) => (typeof step === "number" ? value?.L?.[step] : attributeOf(value?.M, step)), {
    M: item,
  });

// The paths that these items have, shorter ones first. The first element of a list stands for all.
export function pathsOf(items) {
  const paths = new Set();
  let level = items.map((item) => ["", { M: item }]);
  for (let depth = 0; depth < DEPTH_MAX && paths.size < PATHS_MAX; depth += 1) {
    level = level.flatMap(([path, { M = {}, L = [] }]) => [
      ...Object.entries(M).map(([name, value]) => [`${path}${path && "."}${writeName(name)}`, value]),
      ...L.slice(0, 1).map((value) => [`${path}[0]`, value]),
    ]);
    for (const [path] of level) paths.add(path);
    level = level.filter(([, value]) => value.M || value.L);
  }
  return [...paths].slice(0, PATHS_MAX);
}
