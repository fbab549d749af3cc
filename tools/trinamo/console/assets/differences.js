// Where two values differ, and how to show them so that they do not look alike.

import { h } from "./dom.js";
import { writeName } from "./paths.js";
import { attributeOf, same, tree, typeOf } from "./values.js";

const PATHS_MAX = 10; // of one attribute

// Returns [path, before, after] for the innermost parts of an attribute that differ, or for the whole attribute if there are many.
export function differences(name, before, after) {
  const parts = differingParts(name, before, after);
  return parts.length > PATHS_MAX ? [[name, before, after]] : parts;
}

function differingParts(path, a, b) {
  if (same(a, b)) return [];
  if (a?.M && b?.M) {
    const member = (name) => differingParts(`${path}.${writeName(name)}`, attributeOf(a.M, name), attributeOf(b.M, name));
    return Object.keys({ ...a.M, ...b.M }).flatMap(member);
  }
  if (a?.L && b?.L) {
    const longer = a.L.length > b.L.length ? a.L : b.L;
    return longer.flatMap((_, at) => differingParts(`${path}[${at}]`, a.L[at], b.L[at]));
  }
  return [[path, a, b]];
}

// A value beside an `other` one. It names its type if that differs, as the string "5" must beside the number 5.
export function contrasted(path, value, other) {
  const hasOtherType = other !== undefined && typeOf(value) !== typeOf(other);
  return [tree(value, false, path), hasOtherType && h("span.faint", ` (${typeOf(value)})`)];
}
