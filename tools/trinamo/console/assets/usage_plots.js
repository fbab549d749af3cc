// The plots of the page Usage. A point is [time, read units, write units, read throttles, write throttles].

import { h } from "./dom.js";

const COLUMNS = 60;
const WIDTH = 10; // of a column, in the units of the drawing
const HEIGHT = 100;
const TOP = 6; // above the highest value
const HEAT_STEP = 5; // seconds of a cell
const HEAT_ROWS_MAX = 32;
const WRITE_WEIGHT = 3; // DynamoDB: a partition takes three times as many reads as writes

export const number = (value) => value.toLocaleString("en", { maximumFractionDigits: value < 10 ? 2 : 0 });

// Adds points up in columns of `step` seconds, of which the last has the present. Each has its end, and the four sums.
function columns(points, step, now) {
  const first = Math.floor(now / step) - COLUMNS + 1;
  const found = Array.from({ length: COLUMNS }, (_, at) => [(first + at + 1) * step, 0, 0, 0, 0]);
  for (const point of points) {
    const column = found[Math.floor(point[0] / step) - first];
    if (column) for (let at = 1; at < column.length; at += 1) column[at] += point[at];
  }
  return found;
}

// Units a second as bars, with throttled items on top, and the provisioned units as a line. `kind` is 1 for reads, 2 for writes.
export function capacityPlot(title, series, kind, step, now) {
  const all = columns(step < 60 ? series.seconds : series.minutes, step, now);
  const provisioned = all.map(([end]) => series.provisioned.findLast(([since]) => since < end)?.[kind] ?? null);
  // Single seconds are known only for the last five minutes.
  const seconds = series.seconds.filter(([time]) => time >= all[0][0] - step);
  const most =
    step < 60
      ? `peak ${number(Math.max(0, ...seconds.map((point) => point[kind])))}`
      : `highest ${step / 60}-minute average ${number(Math.max(...all.map((column) => column[kind])) / step)}`;
  const throttles = all.reduce((sum, column) => sum + column[kind + 2], 0);
  const highest = Math.max(...all.map((column) => (column[kind] + column[kind + 2]) / step), ...provisioned) || 1;
  const y = (value) => HEIGHT - (value / highest) * (HEIGHT - TOP);
  const bar = (name, at, from, to) =>
    to > from && h(`rect.${name}`, { x: at * WIDTH + 1, width: WIDTH - 2, y: y(to), height: y(from) - y(to) });
  const bars = all.map((column, at) => {
    const used = column[kind] / step;
    return [bar("ok", at, 0, used), bar("error", at, used, used + column[kind + 2] / step)];
  });
  const line = provisioned.map((units, at) =>
    units === null ? "" : `${(provisioned[at - 1] ?? null) === null ? "M" : "L"}${at * WIDTH} ${y(units)}h${WIDTH}`,
  );
  const mode = provisioned.at(-1) === null ? ", on demand" : `, ${number(provisioned.at(-1))} provisioned`;
  const limit = series.provisioned.length ? mode : "";
  const text = `${most} per second${limit}${throttles ? `, ${number(throttles)} throttled` : ""}`;
  const size = { viewBox: `0 0 ${COLUMNS * WIDTH} ${HEIGHT}`, preserveAspectRatio: "none" };
  return h(
    "figure",
    h("figcaption", h("b", title), h("span.faint", text)),
    h(
      "svg",
      { ...size, role: "img", "aria-label": `${title}: ${text}` },
      bars,
      h("path.provisioned", { d: line.join(""), "vector-effect": "non-scaling-stroke" }),
    ),
  );
}

const load = ([, read, write]) => read + WRITE_WEIGHT * write;
const isUsed = (cell) => cell.slice(1).some(Boolean);

// A row for each partition over the last five minutes. The darker a cell, the more load; a red one was throttled.
export function heatMap(partitions, now) {
  const rows = partitions.map(({ id, seconds }) => {
    const cells = columns(seconds, HEAT_STEP, now);
    return { id, cells, total: cells.reduce((sum, cell) => sum + load(cell), 0) };
  });
  const hottest = new Set(rows.toSorted((a, b) => b.total - a.total).slice(0, HEAT_ROWS_MAX));
  const shown = rows.filter((row) => hottest.has(row));
  const highest = Math.max(1, ...shown.flatMap((row) => row.cells.map(load)));
  const cell = (each, at) => {
    const [, read, write, ...throttles] = each;
    const throttled = throttles[0] + throttles[1];
    const text = `${number(read / HEAT_STEP)} read and ${number(write / HEAT_STEP)} write units per second on average`;
    const opacity = throttled ? 1 : 0.12 + (0.88 * load(each)) / highest;
    return (
      isUsed(each) &&
      h(
        throttled ? "rect.error" : "rect",
        { x: at, width: 0.92, height: 1, opacity: opacity.toFixed(2) },
        h("title", throttled ? `${text}, ${number(throttled)} throttled` : text),
      )
    );
  };
  const size = { viewBox: `0 0 ${COLUMNS} 1`, preserveAspectRatio: "none", role: "img" };
  const others = rows.length > shown.length ? `, the ${shown.length} hottest of ${rows.length}` : "";
  return h(
    "div.heat",
    shown.map(({ id, cells }) => [
      h("span", `Partition ${id}`),
      h("svg", { ...size, "aria-label": `The load on partition ${id}` }, cells.map(cell)),
    ]),
    h("span"),
    h("span", `Partitions in the last 5 minutes${others}. Darker cells had more load, and red cells were throttled.`),
  );
}
