// A race as two timelines, one for each caller. Time runs downward.

import { h } from "./dom.js";
import { linkToRequests } from "./requests.js";

// `steps`: [{ caller: "A" or "B", text, location, request }]. A text begins with its operation. Unless `bothRan`, caller B
// is imagined, and the last step does the harm.
export function raceTimelines(steps, { bothRan = false } = {}) {
  const step = ({ caller, text, location, request }, position) => {
    const [operation, ...words] = text.split(" ");
    const name = request ? h("a", { href: linkToRequests([request], true) }, operation) : operation;
    return h(
      "li",
      { class: `caller-${caller}${!bothRan && position === steps.length - 1 ? " harmful" : ""}`, "aria-label": `Caller ${caller}` },
      h("span.step-number", { "aria-hidden": "true" }, String(position + 1)),
      h("div", h("b", name), " ", words.join(" "), location && h("code", `${location.path}:${location.line}`)),
    );
  };
  return h(
    "figure.race",
    h("div.callers", { "aria-hidden": "true" }, h("b.caller-A", "Caller A"), h("b.caller-B", "Caller B")),
    h("ol", steps.map(step)),
    !bothRan && h("figcaption.faint", "Caller A's requests were observed. Caller B shows what happens if the same code runs concurrently."),
  );
}
