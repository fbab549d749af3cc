// The findings that chaos has made under `trinamo run`. The HTML report has the same markup.

import { count, h } from "./dom.js";
import { raceTimelines } from "./race.js";

export function bugsOfRun(bugs) {
  const confirmed = bugs.filter((each) => each.confirmed).length;
  return bugs.length > 0 && [h("h2", `${count(bugs.length, "finding")} of chaos, ${confirmed} confirmed`), bugs.map(bug)];
}

function bug({ kind, confirmed, title, place, cause, steps, effect }) {
  const level = confirmed ? h("span.tag.bad", "confirmed") : h("span.tag", "advice");
  return h(
    "section.finding",
    h("h3", title, " ", level, " ", h("span.tag", kind)),
    pairs([{ label: "at", entries: [place], is_code: true }, ...cause]),
    steps.length > 0 && raceTimelines(steps, { bothRan: true }),
    pairs(effect),
  );
}

function pairs(rows) {
  const pair = ({ label, entries, is_code }) => [
    h("dt", label),
    h(`dd.row-${label}`, entries.map((each) => h(is_code ? "code" : "div", each))),
  ];
  return h("dl.pairs.rows", rows.map(pair));
}
