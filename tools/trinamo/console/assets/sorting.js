// Sorting by a column. An order is { by, descending }, or null for the order in which the rows arrived.

import { h, table } from "./dom.js";

export const compare = (a, b) => (a < b ? -1 : a > b ? 1 : 0);

// Returns a sorted copy. Rows without a value come last in both directions.
export function sortRows(rows, valueOf, descending, compareValues = compare) {
  const isMissing = (value) => value === undefined || value === null || value === "";
  const sign = descending ? -1 : 1;
  return rows
    .map((row) => [valueOf(row), row])
    .sort(([a], [b]) => (isMissing(a) || isMissing(b) ? isMissing(a) - isMissing(b) : sign * compareValues(a, b)))
    .map(([, row]) => row);
}

// Compares attribute values. Values of different types are grouped by type.
export function compareAttributes(a, b) {
  const [[type, first]] = Object.entries(a);
  const [[otherType, second]] = Object.entries(b);
  if (type !== otherType) return compare(type, otherType);
  if (type === "N") return compareNumbers(first, second);
  if (type === "B") return compare(atob(first), atob(second));
  return typeof first === "object" ? compare(JSON.stringify(first), JSON.stringify(second)) : compare(first, second);
}

// DynamoDB's numbers have 38 digits, so two that differ can be equal as JavaScript numbers.
function compareNumbers(a, b) {
  const rough = compare(Number(a), Number(b));
  if (rough || /e/i.test(a + b)) return rough;
  const places = Math.max(...[a, b].map((text) => text.split(".")[1]?.length ?? 0));
  const scaled = (text) => {
    const [whole, fraction = ""] = text.split(".");
    return BigInt(whole + fraction.padEnd(places, "0"));
  };
  return compare(scaled(a), scaled(b));
}

// Clicks on a column sort it ascending, then descending, then not at all.
export const nextOrder = (order, by) =>
  order?.by !== by ? { by, descending: false } : order.descending ? null : { by, descending: true };

export const ariaSort = (order, by) => (order?.by !== by ? null : order.descending ? "descending" : "ascending");

export const sortButton = (title, onclick) => h("button.sorter", { type: "button", onclick }, h("span", title));

const orders = new Map(); // by the titles of a table, since its page draws it again every second

// As `table` of dom.js. A cell is sorted by its `data-sort` number if it has one, and otherwise by its text.
export function sortableTable(name, titles, rows) {
  const id = JSON.stringify(titles);
  const arrange = (element) => {
    const order = orders.get(id);
    for (const cell of element.tHead.rows[0].cells) cell.ariaSort = ariaSort(order, cell.cellIndex);
    const valueOf = (row) => (order ? cellValue(row.cells[order.by]) : Number(row.dataset.position));
    element.tBodies[0].append(...sortRows([...element.tBodies[0].rows], valueOf, order?.descending));
    return element;
  };
  const heading = (each, position) => {
    const [title, kind = ""] = [each].flat();
    const onclick = (event) => {
      orders.set(id, nextOrder(orders.get(id), position));
      arrange(event.target.closest("table"));
    };
    return [title && sortButton(title, onclick), kind];
  };
  rows.forEach((row, position) => (row.dataset.position = position));
  return arrange(table(name, titles.map(heading), rows));
}

function cellValue({ dataset, classList, textContent: text }) {
  if (dataset.sort !== undefined) return Number(dataset.sort);
  return classList.contains("number") && text ? parseFloat(text.replaceAll(",", "")) : text;
}
