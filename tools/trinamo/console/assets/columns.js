// The columns of the grid of items: one for each attribute of the loaded items, those of the key first.
//
// The key stays in view when the grid scrolls, so its width is limited. A key that is longer takes two lines of smaller text. If
// that is not enough, its middle is left out, since keys of one table tend to differ at both ends.

import { h } from "./dom.js";
import { dateNote, dateOf } from "./dates.js";
import { compareAttributes } from "./sorting.js";
import { attributeOf, isNested, keyPreview, preview, typeOf } from "./values.js";

const COLUMNS_MAX = 100;
const WIDTH_MIN = 70; // pixels
const WIDTH_MAX = 300;
const PADDING = 24;
const BOLD = 1.2; // how much wider the text of a title can be
const FROZEN_MAX = 2; // the key of a GSI can have eight attributes
const DATE = 165;
const ARROW = 10; // in the title of a sorted column
const KEYS_SHARE = 0.6; // of the grid's width
const SMALL = 11 / 14; // the text of long keys, as in style.css
const LINES_FILLED = 1.85; // of two: a line ends before the character that does not fit
const MEASURED = 200; // the longest values of a column

const canvas = document.createElement("canvas").getContext("2d");
canvas.font = `14px ${getComputedStyle(document.documentElement).fontFamily}`;
const measure = (text) => canvas.measureText(text).width;

// Returns the columns, and how many attributes have none. `key` has the names of the key that was searched, `first` those
// and the table's, `keys` those of all indexes too. `room` is the width of the grid. `unfold(item)` shows nested values.
export function itemColumns(items, { key, first, keys, room, unfold }) {
  const attributes = survey(items, keys);
  const names = [...new Set([...first, ...attributes.keys()])].filter((name) => attributes.has(name));
  const frozen = names.filter((name) => key.includes(name)).slice(0, FROZEN_MAX);
  const widths = share(
    frozen.map((name) => keyWidth(items, name)),
    room * KEYS_SHARE,
  );
  const columns = names.slice(0, COLUMNS_MAX).map((name, position) => {
    const title = keys.includes(name) ? h("span.key", { title: "Key attribute" }, name) : name;
    const { isNumber, hasDate, texts } = attributes.get(name);
    const width = Math.min(WIDTH_MAX, widthOf(name, texts, hasDate));
    const sort = { id: name, value: (item) => attributeOf(item, name), compare: compareAttributes };
    const show = keys.includes(name) ? keyPreview : preview;
    const column = { title, class: isNumber ? "number" : "", width, sort, cell: (item) => cell(item, name, unfold, show) };
    if (position >= frozen.length) return column;
    return {
      ...column,
      width: widths[position],
      isFrozen: true,
      cell: (item) => keyCell(item, name, widths[position], unfold),
    };
  });
  return { columns, omitted: names.length - columns.length };
}

// name -> { isNumber, hasDate, texts }, in the order in which the names appear.
function survey(items, keys) {
  const attributes = new Map();
  for (const item of items)
    for (const [name, value] of Object.entries(item)) {
      if (!attributes.has(name)) attributes.set(name, { isNumber: true, hasDate: false, texts: new Set() });
      const attribute = attributes.get(name);
      const isDate = dateOf(name, value) !== undefined;
      attribute.isNumber &&= value.N !== undefined && !isDate;
      attribute.hasDate ||= isDate;
      attribute.texts.add((keys.includes(name) ? keyPreview : preview)(value, 48));
    }
  return attributes;
}

// Returns the width that a column needs for its title and a set of texts.
export function widthOf(name, texts, hasDate) {
  const longest = [...texts].sort((a, b) => b.length - a.length).slice(0, MEASURED);
  const content = Math.max(...longest.map(measure)) + (hasDate ? DATE : 0);
  return Math.ceil(Math.max(WIDTH_MIN, measure(name) * BOLD + ARROW + PADDING, content + PADDING));
}

function keyWidth(items, name) {
  const values = items.map((item) => attributeOf(item, name)).filter((value) => value !== undefined);
  const hasDate = values.some((value) => dateOf(name, value));
  return widthOf(name, new Set(values.map((value) => keyPreview(value, Infinity))), hasDate);
}

// Narrows one or two widths to `room`. One that needs less than half of it stays.
function share(widths, room) {
  const total = widths.reduce((sum, width) => sum + width, 0);
  return widths.map((width) => Math.floor(Math.min(width, Math.max(room / widths.length, room - (total - width)))));
}

function cell(item, name, unfold, show = preview) {
  const value = attributeOf(item, name);
  if (value === undefined) return "";
  if (isNested(value)) {
    const onclick = () => unfold(item);
    return h("button.nested", { type: "button", title: "Expand", tabindex: -1, onclick }, preview(value));
  }
  const title = show(value).length > 20 ? show(value, 2048) : undefined; // the cell may cut it
  return [h("span", { class: typeOf(value), title }, show(value)), dateNote(name, value)];
}

function keyCell(item, name, width, unfold) {
  const value = attributeOf(item, name);
  const text = value?.S ?? value?.B;
  if (text === undefined) return cell(item, name, unfold);
  const [needed, room] = [measure(text), width - PADDING];
  if (needed <= room) return h("span.S", text);
  const characters = [...text];
  const fitting = Math.floor((characters.length * room * LINES_FILLED) / (needed * SMALL));
  if (fitting < characters.length) characters.splice(fitting >> 1, characters.length - fitting + 1, "…");
  return h("span.long", { title: text }, characters.join(""));
}
