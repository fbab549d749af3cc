// The latest exports, imports and bulk puts, with their progress. It is empty while there are none.

import { count, h, held, poll, render, table } from "./dom.js";
import { call } from "./api.js";

const REFRESH = 1000;
const SHOWN_MAX = 10;
// For each kind: its title, the name in its operations and members, and the members with its list and its description.
const KINDS = [
  ["export", "Export", "ExportSummaries", "ExportDescription"],
  ["import", "Import", "ImportSummaryList", "ImportTableDescription"],
  ["bulk put", "BulkOperation", "BulkOperationsSummaryList", "BulkOperationDescription"],
];
const QUIETLY = { background: true };

async function list(kind) {
  const [, name, member] = kind;
  const arns = [];
  let NextToken;
  do {
    const page = await call(`List${name}s`, { NextToken }, QUIETLY);
    arns.push(...page[member].map((each) => each[`${name}Arn`]));
    ({ NextToken } = page);
  } while (NextToken);
  return arns.map((arn) => ({ kind, arn, id: arn.split("/").pop() }));
}

// Returns an element that refreshes itself, since a request that describes a running job may wait for it.
export function jobList(timeText) {
  const element = held("div");
  let ended = new Map();
  const describe = async (job) => {
    const [, name, , member] = job.kind;
    const found = ended.get(job.arn) ?? (await call(`Describe${name}`, { [`${name}Arn`]: job.arn }, QUIETLY))[member];
    return { ...job, found };
  };
  const row = ({ kind: [title, name], arn, found }) => {
    const errors = found.ErrorCount ?? found.FailedItemCount;
    const items = count(found.ItemCount ?? found.ProcessedItemCount ?? 0, "item");
    return h(
      "tr",
      { key: arn },
      h("td", { title: arn }, title),
      h("td.name", (found.TableArn ?? found.TableDetails[0].TableName).split("/").pop()),
      h("td", timeText(found.StartTime)),
      h("td.number", errors ? `${items}, ${count(errors, "error")}` : items),
      h("td", h("span.tag", found[`${name}Status`]), found.FailureMessage && h("p.faint", found.FailureMessage)),
    );
  };
  const refresh = async () => {
    const all = (await Promise.all(KINDS.map(list))).flat().sort((a, b) => b.id.localeCompare(a.id));
    const jobs = await Promise.all(all.slice(0, SHOWN_MAX).map(describe));
    ended = new Map(jobs.filter(({ found }) => found.EndTime).map(({ arn, found }) => [arn, found]));
    const titles = ["Job", "Table", "Started", ["Progress", "number"], "Status"];
    render(element, jobs.length > 0 && [h("h3", "Exports and imports"), table("table", titles, jobs.map(row))]);
  };
  poll(element, REFRESH, refresh, (error) => render(element, h("p.problem", `Cannot read the jobs: ${error.message}`)));
  return element;
}
