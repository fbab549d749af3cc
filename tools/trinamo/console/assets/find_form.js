// The form above the items: conditions for a Query or a Scan, or a PartiQL statement.

import { h, held, render } from "./dom.js";
import { select, textInput } from "./fields.js";
import { notice } from "./notices.js";
import { pathsOf, readPath, valueAt, writeName } from "./paths.js";
import { emptyForm, emptyKeyValues, forEachKeyAttribute, hasIndex, indexes, keyParts, toRequest } from "./query.js";
import { typeOf } from "./values.js";

const COMPARISONS = [
  ["=", "="],
  ["<>", "≠"],
  ["<", "<"],
  ["<=", "≤"],
  [">", ">"],
  [">=", "≥"],
  ["between", "between"],
  ["begins_with", "begins with"],
];
export const OF_SORT_KEYS = COMPARISONS.filter(([name]) => name !== "<>");
export const OF_FILTERS = [
  ...COMPARISONS,
  ["contains", "contains"],
  ["not contains", "does not contain"],
  ["in", "is one of (a, b, …)"],
  ["attribute_exists", "exists"],
  ["attribute_not_exists", "does not exist"],
];
const VALUE_TYPES = [
  ["", "type?"],
  ["S", "string"],
  ["N", "number"],
  ["BOOL", "true/false"],
  ["NULL", "null"],
  ["B", "base64"],
];
const LANGUAGES = [
  ["form", "Form"],
  ["partiql", "PartiQL"],
];

const forms = new Map(); // the id of a table -> its form, which stays while other pages are shown
const drafts = new Map(); // likewise, the statement that was last typed
let filterCount = 0;

const IN_URL = {
  index: "index",
  ...forEachKeyAttribute((n) => ({
    [`partition${n}`]: `pk${n}`,
    [`comparison${n}`]: `op${n}`,
    [`sort${n}`]: `sk${n}`,
    [`other${n}`]: `and${n}`,
  })),
};
const FILTER_FIELDS = ["attribute", "comparison", "type", "text", "other"];
const isAmong = (options, value) => options.some(([name]) => name === value);

function newFilter(attribute, comparison, type, text, other) {
  filterCount += 1;
  return { key: `filter-${filterCount}`, attribute, comparison, type, text, other };
}

// Returns the form that the parameters of a URL describe, or null if they describe none.
function formOf(parameters) {
  if (![...Object.values(IN_URL), "filter", "region"].some((name) => parameters.has(name))) return null;
  const form = { ...emptyForm(), descending: parameters.has("descending") };
  for (const [field, name] of Object.entries(IN_URL)) form[field] = parameters.get(name) ?? form[field];
  form.filters = parameters.getAll("filter").map(filterOf);
  const comparisons = Object.keys(form).filter((field) => field.startsWith("comparison"));
  if (comparisons.every((field) => isAmong(OF_SORT_KEYS, form[field])) && !form.filters.includes(null)) return form;
  notice("The query in this URL is invalid, so all items are shown.", "error");
  return emptyForm();
}

function filterOf(text) {
  try {
    const fields = JSON.parse(text);
    const isText = fields.length === FILTER_FIELDS.length && fields.every((each) => typeof each === "string");
    return isText && isAmong(OF_FILTERS, fields[1]) && isAmong(VALUE_TYPES, fields[2]) ? newFilter(...fields) : null;
  } catch {
    return null;
  }
}

export class FindForm {
  // `find(gesture)` sends the request. `rows()` returns the items that are shown, whose attributes are suggested. `actions` are buttons.
  // `parameters` are those of the URL.
  constructor(table, { find, rows, actions, parameters }) {
    Object.assign(this, { table, find, rows, actions });
    const last = formOf(parameters) ?? forms.get(table.TableId);
    this.form = last && hasIndex(table, last.index) ? last : emptyForm();
    if (parameters.has("index") && this.form !== last)
      notice(`The table has no index ${last.index}, so all items are shown.`, "error");
    forms.set(table.TableId, this.form);
    this.language = parameters.has("partiql") ? "partiql" : "form";
    this.statement = parameters.get("partiql") ?? drafts.get(table.TableId) ?? `SELECT * FROM "${table.TableName}"`;
    const onsubmit = (event) => {
      event.preventDefault();
      find(event);
    };
    this.element = held("form.find", { onsubmit, "aria-label": "Find items" });
    this.draw();
  }

  // Takes a new description of the table, whose indexes a program may have changed.
  update(table) {
    const names = (described) => indexes(described).map((index) => index.IndexName).join();
    const isChanged = names(table) !== names(this.table);
    this.table = table;
    if (!hasIndex(table, this.form.index)) Object.assign(this.form, emptyForm());
    if (isChanged) this.draw();
  }

  // The operation and the parameters that the form describes.
  request() {
    if (this.language === "form") return toRequest(this.table, this.form);
    return { operation: "ExecuteStatement", parameters: { Statement: this.statement } };
  }

  // The form as parameters of the URL.
  parameters() {
    if (this.language !== "form") return [["partiql", this.statement]];
    const { form } = this;
    return [
      ...Object.entries(IN_URL).map(([field, name]) => [name, form[field] === emptyForm()[field] ? "" : form[field]]),
      ["descending", form.descending && "1"],
      ...form.filters.map((filter) => ["filter", JSON.stringify(FILTER_FIELDS.map((field) => filter[field]))]),
    ];
  }

  draw() {
    const tabs = LANGUAGES.map(([name, label]) => {
      const onclick = () => this.#change(this, "language", name);
      return h(
        "button",
        { type: "button", role: "tab", "aria-selected": String(this.language === name), onclick },
        label,
      );
    });
    render(
      this.element,
      h("div.find-head", { key: "head" }, h("div.tabs", { role: "tablist", "aria-label": "Language" }, tabs), h("span.space"), this.actions),
      this.language === "form"
        ? [this.#conditions(), this.form.filters.map((each) => this.#filter(each))]
        : this.#editor(),
    );
  }

  #change(target, name, value) {
    target[name] = value;
    this.draw();
  }

  #editor() {
    const onkeydown = (event) => {
      if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) this.find(event);
    };
    const oninput = (event) => {
      this.statement = event.target.value;
      drafts.set(this.table.TableId, this.statement);
    };
    const hints = { key: "statement", rows: 3, spellcheck: "false", "aria-label": "PartiQL statement" };
    return [
      h("textarea.statement", { ...hints, value: this.statement, oninput, onkeydown }),
      h("div.conditions", { key: "run" }, h("button.primary", "Run"), h("small", "or Ctrl+Enter")),
    ];
  }

  #conditions() {
    const { form, table } = this;
    const sort = keyParts(table, form.index, "RANGE");
    const input = (name, hints) =>
      textInput({ ...hints, value: form[name], oninput: (event) => this.#change(form, name, event.target.value) });
    const isQuery = keyParts(table, form.index, "HASH").every(([, n]) => form[`partition${n}`] !== "");
    return h(
      "div.conditions",
      { key: "conditions" },
      indexes(table).length > 0 && this.#index(),
      keyParts(table, form.index, "HASH").map(([key, n]) =>
        h(
          "label",
          { key: `partition${n}-${form.index}` },
          h("span", key.AttributeName),
          input(`partition${n}`, { placeholder: "any" }),
        ),
      ),
      sort.map(([key, n]) =>
        h(
          "label",
          { key: `sort${n}-${form.index}` },
          h("span", key.AttributeName),
          this.#comparison(form, OF_SORT_KEYS, `comparison${n}`),
          input(`sort${n}`, { placeholder: "any" }),
          form[`comparison${n}`] === "between" && input(`other${n}`, { "aria-label": "and" }),
        ),
      ),
      sort.length > 0 &&
        h(
          "label.check",
          { key: `order-${isQuery}`, title: !isQuery && "A Scan has no order. Enter a partition key." },
          h("input", {
            type: "checkbox",
            disabled: !isQuery,
            checked: isQuery && form.descending,
            onchange: (event) => (form.descending = event.target.checked),
          }),
          "Descending",
        ),
      h("button.primary", { key: "find" }, "Find"),
      h("button", { key: "filter", type: "button", onclick: () => this.#addFilter() }, "Add filter"),
    );
  }

  #index() {
    const names = indexes(this.table).map((index) => [index.IndexName, `index ${index.IndexName}`]);
    const onchange = (event) => {
      Object.assign(this.form, emptyKeyValues()); // other attributes are the key now
      this.#change(this.form, "index", event.target.value);
    };
    return h(
      "label",
      { key: "index" },
      h("span", "Read from"),
      select({ value: this.form.index, onchange }, [["", "the table"], ...names]),
    );
  }

  #comparison(condition, comparisons, field = "comparison") {
    const onchange = (event) => this.#change(condition, field, event.target.value);
    return select({ value: condition[field], onchange, "aria-label": "comparison" }, comparisons);
  }

  #addFilter() {
    this.form.filters.push(newFilter("", "=", "", "", ""));
    this.draw();
    this.element.querySelector(".filter:last-child input").focus();
  }

  #filter(filter) {
    const input = (name, label) =>
      textInput({
        key: name,
        value: filter[name],
        placeholder: label,
        "aria-label": label,
        oninput: (event) => (filter[name] = event.target.value),
      });
    const remove = () =>
      this.#change(
        this.form,
        "filters",
        this.form.filters.filter((each) => each !== filter),
      );
    const hasValue = !filter.comparison.startsWith("attribute_");
    const chooseType = (event) => Object.assign(filter, { type: event.target.value, isChosen: true });
    return h(
      "div.filter",
      { key: filter.key },
      this.#attribute(filter),
      this.#comparison(filter, OF_FILTERS),
      hasValue && input("text", "value"),
      filter.comparison === "between" && input("other", "and"),
      hasValue &&
        select(
          { key: `type-${filter.type}`, value: filter.type, onchange: chooseType, "aria-label": "type of the value" },
          VALUE_TYPES,
        ),
      h("button.plain", { type: "button", "aria-label": "Remove filter", onclick: remove }, "×"),
    );
  }

  #paths() {
    const rows = this.rows();
    if (this.suggested?.rows !== rows) this.suggested = { rows, paths: pathsOf(rows) };
    return this.suggested.paths;
  }

  #valuesAt(path) {
    const steps = readPath(path);
    return this.rows().flatMap((row) => valueAt(row, steps) ?? []);
  }

  // Returns the one type that the items have at a path, or that its members have. Returns "" if they do not tell.
  #typeAt(path) {
    const members = this.#valuesAt(path).flatMap((value) => value.L ?? value);
    const types = new Set(members.map((value) => typeOf(value).replace(/^([SNB])S$/, "$1")));
    types.delete("NULL"); // it stands for a missing value of any type
    const defined = this.table.AttributeDefinitions.find((each) => writeName(each.AttributeName) === path);
    if (!types.size) return defined?.AttributeType ?? "";
    const [type] = types;
    return types.size === 1 && isAmong(VALUE_TYPES, type) ? type : "";
  }

  // An input that suggests the paths that the items have, and chooses the type that the attribute has in them.
  #attribute(filter) {
    const onchange = ({ target }) => {
      const find = (path) => this.#valuesAt(path).length > 0;
      // A name with a dot may be typed without quotes, if the items have it and not the path.
      if (!find(target.value) && find(writeName(target.value))) target.value = writeName(target.value);
      filter.attribute = target.value;
      filter.type = this.#typeAt(filter.attribute) || (filter.isChosen ? filter.type : "");
      this.draw();
    };
    const list = `${filter.key}-names`;
    return [
      textInput({
        key: "attribute",
        value: filter.attribute,
        placeholder: "attribute or path",
        "aria-label": "attribute",
        list,
        onchange,
      }),
      h(
        "datalist",
        { key: "names", id: list },
        this.#paths().map((path) => h("option", { value: path })),
      ),
    ];
  }
}
