// Dates for numbers that are timestamps. DynamoDB has no type for them, so the name and the size of a number decide.

import { h } from "./dom.js";

const FIRST_S = 1e9; // 2001
const LAST_S = 4.1e9; // 2099
const NEAR_S = 5 * 365 * 86_400; // so near to now, a number with any other name is taken for a timestamp
const UNITS = [1, 1e3, 1e6, 1e9]; // in a second
const OF_TIMES =
  /\b(at|on|ts|ttl|time|timestamp|date|datetime|epoch|expir\w*|created|updated|modified|since|until|start|end)\b/;
const OF_OTHERS = /\b(id|phone|mobile|number|count|size|bytes|amount|total|price|balance)$/;

// The date of a value of the attribute `name`, undefined if it is no timestamp.
export function dateOf(name, value) {
  if (value.N === undefined) return undefined;
  const seconds = UNITS.map((unit) => Number(value.N) / unit).find((each) => each >= FIRST_S && each < LAST_S);
  if (seconds === undefined) return undefined;
  const words = name
    .replace(/([a-z])([A-Z])/g, "$1 $2")
    .replaceAll("_", " ")
    .toLowerCase();
  const isTime = OF_TIMES.test(words) || Math.abs(seconds - Date.now() / 1000) < NEAR_S;
  return isTime && !OF_OTHERS.test(words) ? new Date(seconds * 1000) : undefined;
}

// The element that follows a timestamp, undefined for other values.
export function dateNote(name, value) {
  const date = dateOf(name, value);
  if (!date) return undefined;
  const datetime = date.toISOString();
  return h("time", { datetime, title: date.toString() }, `${datetime.slice(0, 19).replace("T", " ")} UTC`);
}
