// Maps of plain JSON that look like DynamoDB JSON, such as {"SS": ["a"]}. Only the user knows which of the two is meant.

import { typeOf } from "./values.js";

// For each type, the types that its content has if it is read as plain JSON.
const CONTENTS = new Map(
  Object.entries({ S: ["S"], N: ["S", "N"], B: ["S"], BOOL: ["BOOL"], NULL: ["BOOL"], SS: ["L"], NS: ["L"], BS: ["L"], L: ["L"], M: ["M"] }),
);

function looksTyped({ M = {} }) {
  const [type, ...others] = Object.keys(M);
  return others.length === 0 && CONTENTS.has(type) && CONTENTS.get(type).includes(typeOf(M[type]));
}

const hasTypedLook = (value) => looksTyped(value) || Object.values(value.M ?? value.L ?? {}).some(hasTypedLook);

// Returns the name of the first attribute that has such a map, or undefined.
export const findTypedLook = (item) => Object.keys(item).find((name) => hasTypedLook(item[name]));

// Returns an item in which those maps are the values that they look like.
export const takeTypes = (item) => Object.fromEntries(Object.entries(item).map(([name, value]) => [name, typed(value)]));

function typed(value) {
  if (!looksTyped(value)) return value.M ? { M: takeTypes(value.M) } : value.L ? { L: value.L.map(typed) } : value;
  const [[type, content]] = Object.entries(value.M);
  if (type === "M") return { M: takeTypes(content.M) };
  if (type === "L") return { L: content.L.map(typed) };
  const bare = (each) => each[typeOf(each)];
  return { [type]: content.L ? content.L.map(bare) : bare(content) };
}
