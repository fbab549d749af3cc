// Items grouped by partition key, each with its own attributes: for tables that hold several kinds of items.
//
// Keys: Tab and the arrows move; Enter opens an item.

import { count, h, held, render } from "./dom.js";
import { dateNote } from "./dates.js";
import { attributeOf, isNested, keyPreview, preview, tree, typeOf } from "./values.js";

const STEP = 200; // items that are added to the page when its end comes near
const NEAR = 600; // pixels
const TEXT_MAX = 200; // characters of a value that is not a key

export class Collections {
  // `onopen(item)` opens an item, `onend()` is called when the last items come into view.
  constructor({ label, onopen, onend }) {
    Object.assign(this, { onopen, onend });
    this.element = held("div.collections", { role: "region", "aria-label": label, onscroll: () => this.#extend() });
    this.groups = new Map(); // the partition key as JSON -> its items
    this.total = 0;
    this.reset();
    new ResizeObserver(() => this.#extend()).observe(this.element);
  }

  // Begins at the top, for the items of another request.
  reset() {
    this.limit = STEP;
    this.drawn = new Set();
    this.element.scrollTop = 0;
  }

  // `key` has the names of the partition and sort key, `keys` those of all keys. `isComplete`: no more items will follow.
  setItems(items, { key, keys, isComplete, empty }) {
    Object.assign(this, { key, keys, isComplete, empty, total: items.length, groups: new Map() });
    for (const item of items) {
      const partition = JSON.stringify(attributeOf(item, key[0]) ?? null);
      if (!this.groups.has(partition)) this.groups.set(partition, []);
      this.groups.get(partition).push(item);
    }
    this.#draw();
    this.#extend();
  }

  #extend() {
    const { scrollTop, scrollHeight, clientHeight } = this.element;
    if (!this.key || !clientHeight || scrollHeight - scrollTop - clientHeight > NEAR) return;
    if (this.limit >= this.total) this.onend();
    else {
      this.limit += STEP;
      this.#draw();
    }
  }

  #draw() {
    const drawn = new Set();
    const sections = [];
    for (const [partition, items] of this.groups) {
      if (drawn.size >= this.limit) break;
      const shown = items.slice(0, this.limit - drawn.size);
      for (const item of shown) drawn.add(item);
      const isLast = sections.length === this.groups.size - 1;
      const size = `${count(items.length, "item")}${isLast && !this.isComplete ? " so far" : ""}`;
      const head = h("header", h("div", h("h3", keyCell(items[0], this.key[0])), h("small", size)));
      const body = h(
        "div",
        shown.map((item) => this.#item(item)),
      );
      sections.push(h("section.collection", { key: partition }, head, body));
    }
    const [partition, sort] = this.key;
    const titles = h(
      "div.titles",
      { key: "titles" },
      h("span.key", partition),
      h("div", sort && h("span.key.sort", sort), h("span", "Attributes")),
    );
    render(this.element, sections.length ? [titles, sections] : h("div.empty", this.empty));
    this.drawn = drawn;
  }

  #item(item) {
    const onclick = (event) => {
      if (!event.target.closest("details") && !String(getSelection())) this.onopen(item);
    };
    const onkeydown = (event) => this.#onkey(event, item);
    // An item never changes, so the content that it has in the page can stay.
    const content = this.drawn.has(item) ? [] : this.#content(item);
    return h("div.item", { key: item, own: true, tabindex: 0, onclick, onkeydown }, content);
  }

  #content(item) {
    const [, sort] = this.key;
    const names = Object.keys(item).filter((name) => !this.key.slice(0, 2).includes(name));
    // The keys of indexes come last: they repeat what the other attributes say.
    const ordered = names.sort((a, b) => this.keys.includes(a) - this.keys.includes(b));
    const attribute = (name) => {
      const [value, isKey] = [item[name], this.keys.includes(name)];
      const text = () => h("span", { class: `value ${typeOf(value)}` }, isKey ? keyPreview(value, Infinity) : preview(value, TEXT_MAX));
      const shown = isNested(value) || value.S === "" ? tree(value, false) : [text(), dateNote(name, value)];
      return h("div", { class: isKey ? "of-index" : "" }, h("dt", name), h("dd", shown));
    };
    return [sort && h("div.sort", keyCell(item, sort)), h("dl.attributes", ordered.map(attribute))];
  }

  #onkey(event, item) {
    if (event.target !== event.currentTarget) return;
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step) {
      const all = [...this.element.querySelectorAll(".item")];
      all[all.indexOf(event.target) + step]?.focus();
    } else if (event.key === "Enter") this.onopen(item);
    else return;
    event.preventDefault();
  }
}

function keyCell(item, name) {
  const value = attributeOf(item, name);
  if (value === undefined) return h("span.faint", "(not in the response)");
  return [keyPreview(value, Infinity), dateNote(name, value)];
}
