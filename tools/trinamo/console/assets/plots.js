// The plots of the page Requests: throughput and latency of the last minute.

import { h } from "./dom.js";

const SECONDS = 60;
const WIDTH = 10; // of a second, in the units of the drawing
const HEIGHT = 100;
const TOP = 4; // above the highest value

export const milliseconds = (value) => value.toFixed(value < 10 ? 2 : value < 100 ? 1 : 0);

// The value that a share of the sorted values does not exceed.
const quantile = (sorted, share) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))];
const ascending = (a, b) => a - b;
const noRequests = () => ({ count: 0, errors: 0, durations: [] });

// Requests by the second in which they ended.
export class History {
  constructor() {
    this.seconds = new Map();
  }

  // `dropped` requests ended in the last second too, and are not in the list. `now` is the time of the server.
  add(requests, dropped, now) {
    for (const { at, ms, error } of requests) {
      const second = this.#second(Math.floor(at + ms / 1000));
      second.count += 1;
      second.errors += error ? 1 : 0;
      second.durations.push(ms);
    }
    const present = Math.floor(now);
    if (dropped) this.#second(present - 1).count += dropped;
    for (const second of this.seconds.keys()) if (second < present - SECONDS) this.seconds.delete(second);
  }

  #second(number) {
    if (!this.seconds.has(number)) this.seconds.set(number, noRequests());
    return this.seconds.get(number);
  }

  // The last complete seconds, the oldest first.
  until(now) {
    const first = Math.floor(now) - SECONDS;
    return Array.from({ length: SECONDS }, (_, index) => this.seconds.get(first + index) ?? noRequests());
  }
}

export function throughput(seconds) {
  const highest = Math.max(...seconds.map((second) => second.count));
  const bar = (kind, value, index) => {
    const height = (value / Math.max(1, highest)) * (HEIGHT - TOP);
    return h(`rect.${kind}`, { x: index * WIDTH + 1, width: WIDTH - 2, y: HEIGHT - height, height });
  };
  const bars = seconds.map(({ count, errors }, index) => [bar("ok", count, index), bar("error", errors, index)]);
  const text = `${seconds.at(-1).count.toLocaleString("en")} now, peak ${highest.toLocaleString("en")}`;
  return plot("Requests per second", text, bars);
}

export function latency(seconds) {
  const sorted = seconds.map((second) => second.durations.toSorted(ascending));
  const all = sorted.flat().sort(ascending);
  if (!all.length) return plot("Latency", "no requests in the last minute", []);
  const highest = Math.max(...sorted.filter((each) => each.length).map((each) => quantile(each, 0.99)));
  const line = (kind, share) => {
    const points = sorted.map((each, index) => {
      if (!each.length) return "";
      const y = HEIGHT - 2 - (quantile(each, share) / highest) * (HEIGHT - 2 - TOP);
      const command = sorted[index - 1]?.length ? "L" : "M"; // no line over seconds without requests
      return `${command}${(index + 0.5) * WIDTH} ${y.toFixed(1)}h.1`;
    });
    return h(`path.${kind}`, { d: points.join(""), "vector-effect": "non-scaling-stroke" });
  };
  const [median, most] = [quantile(all, 0.5), quantile(all, 0.99)].map(milliseconds);
  return plot("Latency", `p50 ${median} ms, p99 ${most} ms`, [line("p99", 0.99), line("p50", 0.5)]);
}

function plot(title, text, content) {
  const size = { viewBox: `0 0 ${SECONDS * WIDTH} ${HEIGHT}`, preserveAspectRatio: "none" };
  const caption = h("figcaption", h("b", title), h("span.faint", text));
  return h(
    "figure",
    { key: title },
    caption,
    h("svg", { ...size, role: "img", "aria-label": `${title}: ${text}` }, content),
  );
}
