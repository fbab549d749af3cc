// Saves the loaded items as a file of JSON lines.

import { count, h } from "./dom.js";
import { notice } from "./notices.js";

const DOWNLOAD_MS = 10_000; // until the browser has certainly begun to read the file

export function download({ rows, source, isComplete }) {
  const { table = "statement", index, isPartial } = source;
  const name = [table, index, isPartial && "partial", "jsonl"].filter(Boolean).join(".");
  const lines = rows.map((Item) => `${JSON.stringify({ Item })}\n`);
  const href = URL.createObjectURL(new Blob(lines, { type: "application/x-ndjson" }));
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS);
  const warnings = [
    !isComplete && `${name} has only the ${count(rows.length, "item")} loaded so far.`,
    isPartial && `The items in ${name} may lack attributes. Importing that file would remove those attributes from the stored items.`,
  ].filter(Boolean);
  if (warnings.length) notice(warnings.join(" "), "caution");
}
