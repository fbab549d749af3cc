// What one request of the form has found so far, and where those rows come from.

import { call } from "./api.js";
import { indexes } from "./query.js";
import { isSelect, readSelect } from "./statement.js";

const PAGE = 1000; // items of one request

export class Results {
  rows = [];
  selected = new Set();
  token = undefined; // where the next page begins
  pages = 0;
  pagesAsked = 0; // `pages` at the last click on Load more
  ms = 0; // like `units` and `scanned`, a sum of all pages
  units = 0;
  scanned = 0;
  isLoading = false;
  isComplete = false;
  isHeld = false; // whether it is a write that has not been sent
  problem = null;
  abort = new AbortController();

  // `table` describes the open table. `query` is the request as parameters of the URL.
  constructor(place, table, request, query) {
    Object.assign(this, { place, table, request, query });
    const { Statement } = request.parameters;
    this.isRead = Statement === undefined || isSelect(Statement);
    this.source = this.isRead ? sourceOf(table, request.parameters) : { hasKeys: false, isPartial: true };
  }

  async readPage() {
    const { operation, parameters } = this.request;
    const [start, next] =
      operation === "ExecuteStatement" ? ["NextToken", "NextToken"] : ["ExclusiveStartKey", "LastEvaluatedKey"];
    const page = { ...parameters, Limit: PAGE, [start]: this.token };
    const answer = await this.receive((more) =>
      call(operation, { ...page, ...more }, { place: this.place, signal: this.abort.signal }),
    );
    this.token = answer[next];
    this.isComplete = this.token === undefined;
  }

  // Reads as far as `earlier` results have.
  async readAgain(earlier) {
    this.pagesAsked = earlier.pagesAsked;
    do await this.readPage();
    while (!this.isComplete && this.pages < earlier.pages);
    this.#keepRowsOf(earlier);
  }

  // Whether a change of an item's other attributes can move or remove its row.
  get dependsOnAttributes() {
    const { IndexName, FilterExpression, Statement } = this.request.parameters;
    return Boolean(IndexName || FilterExpression || Statement);
  }

  // The rows that `earlier` results have too stay the same objects, so they stay selected, unfolded and in view.
  #keepRowsOf(earlier) {
    const known = new Map(earlier.rows.map((row) => [JSON.stringify(row), row]));
    this.rows = this.rows.map((row) => {
      const text = JSON.stringify(row);
      const kept = known.get(text) ?? row;
      known.delete(text); // a projection may have equal rows
      return kept;
    });
    this.selected = new Set(this.rows.filter((row) => earlier.selected.has(row)));
  }

  // Takes a map from rows to their replacements, which are selected if those rows were.
  replaceRows(replacements) {
    const replace = (row) => replacements.get(row) ?? row;
    this.rows = this.rows.map(replace);
    this.selected = new Set([...this.selected].map(replace));
  }

  // Adds the response of `send(parameters)`, which must add those parameters to its request.
  async receive(send) {
    const started = performance.now();
    const answer = await send({ ReturnConsumedCapacity: "TOTAL" });
    this.ms += performance.now() - started;
    this.pages += 1;
    this.units += answer.ConsumedCapacity?.CapacityUnits ?? 0;
    this.scanned += answer.ScannedCount ?? 0;
    this.rows = [...this.rows, ...(answer.Items ?? [])];
    return answer;
  }
}

// Returns the `table` and `index` that a read names. `hasKeys`: each row has the real key of an item of the open table.
// `isPartial`: the rows may lack attributes.
function sourceOf(open, { TableName, IndexName, Statement }) {
  const { table, index, paths } = Statement === undefined ? { table: TableName, index: IndexName, paths: null } : readSelect(Statement);
  const isOpen = table === open.TableName;
  // The response names a nested value by the last step of its path, so `customer.id` would pass for the key `id`.
  const selectsItself = ({ AttributeName: name }) => {
    const namesakes = paths.filter((path) => path.includes(name));
    return namesakes.length > 0 && namesakes.every((path) => path.length === 1);
  };
  const projection = isOpen ? indexes(open).find((each) => each.IndexName === index)?.Projection : undefined;
  return {
    table,
    index,
    hasKeys: isOpen && (paths === null || open.KeySchema.every(selectsItself)),
    isPartial: paths !== null || (index !== undefined && projection?.ProjectionType !== "ALL"),
  };
}
