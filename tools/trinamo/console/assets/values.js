// Attribute values: how they are shown, and how items are written as text.
//
// A value is DynamoDB JSON, such as { S: "a" }. Plain JSON has no sets and no binary values, and JavaScript's numbers have 17
// digits instead of 38. So numbers stay text everywhere, and an item with sets or binary values is edited as DynamoDB JSON.

import { h } from "./dom.js";
import { dateNote } from "./dates.js";

export const typeOf = (value) => Object.keys(value)[0];

// An attribute of an item. `item[name]` would also find what every object has, such as "constructor".
export const attributeOf = (item, name) => (item && Object.hasOwn(item, name) ? item[name] : undefined);

const PREVIEW_MAX = 120;
const LINE_MAX = 50;

// One line of text for a grid.
export function preview(value, room = PREVIEW_MAX) {
  if (value === undefined) return "";
  const type = typeOf(value);
  const content = value[type];
  switch (type) {
    case "S":
      return content.length > room ? `${content.slice(0, room)}…` : content;
    case "N":
      return content;
    case "BOOL":
      return String(content);
    case "NULL":
      return "null";
    case "B":
      return binary(content);
    case "L":
      return `[${several(content, (each) => preview(each, 20), room)}]`;
    case "M":
      return `{${several(Object.entries(content), ([name, each]) => `${name}: ${preview(each, 20)}`, room)}}`;
    case "BS":
      return `{${several(content, binary, room)}}`;
    default:
      return `{${several(content, (each) => each, room)}}`;
  }
}

// As `preview`, for the value of a key attribute. The size of a binary value would not tell two items apart.
export const keyPreview = (value, room) => preview(value?.B === undefined ? value : { S: value.B }, room);

// One line with the whole value. Strings are quoted, so they differ from numbers.
export function inline(value) {
  const type = typeOf(value);
  const content = value[type];
  if (type === "S") return JSON.stringify(content);
  if (type === "L") return `[${content.map(inline).join(", ")}]`;
  if (type === "M") return `{${Object.entries(content).map(([name, each]) => `${name}: ${inline(each)}`).join(", ")}}`;
  if (["SS", "NS", "BS"].includes(type)) return `{${content.map((each) => inline({ [type[0]]: each })).join(", ")}}`;
  return type === "B" ? `base64 ${content}` : preview(value);
}

function several(entries, show, room) {
  let line = "";
  for (const [index, entry] of entries.entries()) {
    if (line.length > room) return `${line}, … ${entries.length - index} more`;
    line += (index ? ", " : "") + show(entry);
  }
  return line;
}

const binary = (base64) => `${Math.floor((base64.replace(/=+$/, "").length * 3) / 4)} bytes`;

export const isNested = (value) => value !== undefined && ["M", "L", "SS", "NS", "BS"].includes(typeOf(value));

// A value with everything in it. Nested values unfold. `name` is that of its attribute.
export function tree(value, isOpen = true, name = "") {
  const type = typeOf(value);
  const content = value[type];
  if (type === "M" || type === "L") {
    const entries = type === "M" ? Object.entries(content) : content.map((each, index) => [index, each]);
    if (!entries.length) return h("span.value", type === "M" ? "{}" : "[]");
    return h(
      "details.tree",
      { open: isOpen && entries.length <= 50 },
      h("summary", h("span.faint", preview(value, 60))),
      h(
        "dl",
        entries.map(([name, each]) => [h("dt", String(name)), h("dd", tree(each, false, String(name)))]),
      ),
    );
  }
  if (["SS", "NS", "BS"].includes(type))
    return h(
      "span.value",
      content.map((each) => h("span.member", type === "BS" ? tree({ B: each }) : each)),
    );
  if (type === "S") return h("span.value.S", content === "" ? h("span.faint", "(empty string)") : content);
  if (type === "B") return h("span.value", `${binary(content)} `, h("code", content.slice(0, 400)));
  return h("span", { class: `value ${type}` }, preview(value, Infinity), dateNote(name, value));
}

// JSON text in which short lists and objects take one line, as in { "id": { "S": "a" } }.
export function toJson(value, indent = "") {
  if (value === null || typeof value !== "object") return JSON.stringify(value);
  const deeper = `${indent}  `;
  const [begin, end] = Array.isArray(value) ? "[]" : "{}";
  const entries = Array.isArray(value)
    ? value.map((each) => toJson(each, deeper))
    : Object.entries(value).map(([name, each]) => `${JSON.stringify(name)}: ${toJson(each, deeper)}`);
  const line = begin + entries.join(", ") + end;
  const isShort = line.length + indent.length < LINE_MAX && (entries.length < 2 || !/[[{]/.test(line.slice(1)));
  const isValue = entries.length === 1 && !/[[{]/.test(line.slice(1)); // { "S": "any text" }
  if (!entries.length || isShort || isValue) return line;
  return `${begin}\n${deeper}${entries.join(`,\n${deeper}`)}\n${indent}${end}`;
}

// Whether two trees of JSON are equal. Numbers and sets of attribute values are compared by their meaning.
export const same = (a, b) => JSON.stringify(sorted(asStored(a))) === JSON.stringify(sorted(asStored(b)));
const sorted = (value) =>
  Array.isArray(value)
    ? value.map(sorted)
    : value && typeof value === "object"
      ? Object.fromEntries(
          Object.entries(value)
            .sort(([a], [b]) => (a < b ? -1 : 1))
            .map(([name, each]) => [name, isSet(name, each) ? each.toSorted() : sorted(each)]),
        )
      : value;

const isSet = (type, content) => ["SS", "NS", "BS"].includes(type) && Array.isArray(content);

// Returns an item or a value with its numbers as DynamoDB returns them: 1.50e3 becomes 1500.
export function asStored(tree, type = "") {
  if (typeof tree === "string") return type === "N" || type === "NS" ? plainNumber(tree) : tree;
  if (Array.isArray(tree)) return tree.map((each) => asStored(each, type));
  if (!tree || typeof tree !== "object") return tree;
  return Object.fromEntries(Object.entries(tree).map(([name, each]) => [name, asStored(each, name)]));
}

function plainNumber(text) {
  const [, sign, whole, fraction = "", exponent = 0] = text.match(/^([-+]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([-+]?\d{1,3}))?$/i) ?? [];
  if (sign === undefined) return text;
  const point = whole.length + Number(exponent);
  const digits = "0".repeat(Math.max(-point, 0)) + (whole + fraction).padEnd(point, "0");
  const before = digits.slice(0, Math.max(point, 0)).replace(/^0+/, "");
  const after = digits.slice(Math.max(point, 0)).replace(/0+$/, "");
  return `${sign === "-" && (before || after) ? "-" : ""}${before || "0"}${after && `.${after}`}`;
}

// Text for the editor

export function isPlain(value) {
  const type = typeOf(value);
  if (type === "M") return Object.values(value.M).every(isPlain);
  if (type === "L") return value.L.every(isPlain);
  return ["S", "N", "BOOL", "NULL"].includes(type);
}

export function toPlainText(value, indent = "") {
  const type = typeOf(value);
  const deeper = `${indent}  `;
  const lines = (open, entries, end) =>
    entries.length ? `${open}\n${deeper}${entries.join(`,\n${deeper}`)}\n${indent}${end}` : open + end;
  switch (type) {
    case "N":
      return value.N;
    case "NULL":
      return "null";
    case "M":
      return lines(
        "{",
        Object.entries(value.M).map(([name, each]) => `${JSON.stringify(name)}: ${toPlainText(each, deeper)}`),
        "}",
      );
    case "L":
      return lines(
        "[",
        value.L.map((each) => toPlainText(each, deeper)),
        "]",
      );
    default:
      return JSON.stringify(value[type]);
  }
}

// As JSON.parse, which would silently keep the last value of a name that an object has twice.
function parseJson(written) {
  const value = JSON.parse(written);
  const objects = []; // the names of each open one
  for (const [token, string, colon] of written.matchAll(/("(?:[^"\\]|\\.)*")(\s*:)?|[{}]/g)) {
    if (token === "{") objects.push(new Set());
    else if (token === "}") objects.pop();
    else if (colon) {
      const name = JSON.parse(string);
      if (objects.at(-1).has(name)) throw new Error(`The attribute ${string} appears twice. Remove one of them.`);
      objects.at(-1).add(name);
    }
  }
  return value;
}

const NUMBER = "\u0000number";
const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;

// DynamoDB JSON has no bare numbers, and JSON.parse would round them.
export function fromTypedText(written) {
  const item = parseJson(written);
  const number = [...written.matchAll(STRING_OR_NUMBER)].find(([token]) => token[0] !== '"');
  if (!number) return item;
  const line = written.slice(0, number.index).split("\n").length;
  throw new Error(`In DynamoDB JSON, the number in line ${line} needs quotes and a type: {"N": "${number[0]}"}.`);
}

export function fromPlainText(written) {
  parseJson(written); // its error names the place
  const marked = written.replace(STRING_OR_NUMBER, (token) =>
    token[0] === '"' ? token : JSON.stringify({ [NUMBER]: token }),
  );
  return fromTree(JSON.parse(marked));
}

function fromTree(value) {
  if (value === null) return { NULL: true };
  if (typeof value === "string") return { S: value };
  if (typeof value === "boolean") return { BOOL: value };
  if (Array.isArray(value)) return { L: value.map(fromTree) };
  if (NUMBER in value) return { N: value[NUMBER] };
  return { M: Object.fromEntries(Object.entries(value).map(([name, each]) => [name, fromTree(each)])) };
}

export const keyOf = (item, key) =>
  Object.fromEntries(key.map(({ AttributeName: name }) => [name, attributeOf(item, name)]));

// id "a", day 7
export const keyText = (key) =>
  Object.entries(key)
    .map(([name, value]) => `${name} ${inline(value)}`)
    .join(", ");
