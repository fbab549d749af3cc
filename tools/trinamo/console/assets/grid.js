// A grid for many rows: only those in view are in the page. A row can unfold to show its details below it.
//
// Keys: arrows, Page Up and Down, Home and End move; Enter opens a row, Space unfolds it.

import { h, held } from "./dom.js";
import { widthOf } from "./columns.js";
import { ariaSort, nextOrder, sortButton, sortRows } from "./sorting.js";

const ROW = 30; // pixels, as in style.css
const OVERSCAN = 8; // rows above and below the view

export class Grid {
  // `columns`: [{ title, width, grows, fits, isFrozen, cell(row), class }], with the width in pixels. Frozen columns are the first
  // ones, and stay in view. `detail(row)` returns the unfolded content, `onopen(row)` opens a row,
  // `onend()` is called when the last rows come into view.
  // A column with `fits` widens to its longest text, as far as the grid has room.
  // A column with `sort`: { id, value(row), compare } sorts the rows when its title is clicked. Then `onsort()` is called.
  constructor({ label, columns = [], detail, onopen, onend, onsort, order = null, rowClass = () => "" }) {
    Object.assign(this, { columns, detail, onopen, onend, onsort, order, rowClass });
    this.unsorted = [];
    this.rows = [];
    this.current = -1;
    this.unfolded = new Map(); // row -> height of its details
    this.shown = new Map(); // row -> element
    this.folds = []; // [index of an unfolded row, height of its details]
    this.head = held("div.grid-head", { role: "row" });
    this.body = held("div.grid-body", { role: "rowgroup" });
    this.empty = held("div.empty", { hidden: true });
    this.element = held(
      "div.grid",
      { role: "grid", tabindex: 0, "aria-label": label, own: true },
      this.head,
      this.body,
      this.empty,
    );
    this.element.addEventListener("scroll", () => this.draw(), { passive: true });
    this.element.addEventListener("keydown", (event) => this.#onkey(event));
    this.sizes = new ResizeObserver((entries) => this.#onresize(entries));
    new ResizeObserver(() => this.draw()).observe(this.element);
    this.#setColumns(columns);
    this.draw();
  }

  #setColumns(columns) {
    this.columns = columns;
    this.needed = columns.map(({ width }) => width);
    this.element.style.setProperty("--width", `${columns.reduce((sum, { width }) => sum + width, 0)}px`);
    const heading = ({ title, sort }) => (sort ? sortButton(title, () => this.#sortBy(sort.id)) : title);
    this.head.replaceChildren(...this.#cells("columnheader", heading));
    this.#markOrder();
    this.#clear();
  }

  // The needed widths never shrink, so that columns do not move back and forth as rows come and go.
  #fit(lines) {
    const tracks = this.columns.map(({ title, width, grows, fits }, position) => {
      if (!fits) return grows ? `minmax(${width}px, ${grows}fr)` : `${width}px`;
      const texts = lines.map((line) => line.children[position].textContent);
      this.needed[position] = Math.max(this.needed[position], widthOf(title, texts));
      return `minmax(${width}px, ${this.needed[position]}px)`;
    });
    this.element.style.setProperty("--columns", tracks.join(" "));
  }

  #markOrder() {
    for (const [position, { sort }] of this.columns.entries())
      this.head.children[position].ariaSort = sort ? ariaSort(this.order, sort.id) : null;
  }

  #sortBy(id) {
    this.order = nextOrder(this.order, id);
    this.#markOrder();
    this.#clear();
    this.setRows(this.unsorted);
    this.element.scrollTop = 0;
    this.onsort?.();
  }

  // The column by which the rows are sorted, if it is among the present ones.
  get sortedColumn() {
    return this.order ? this.columns.find(({ sort }) => sort?.id === this.order.by) : undefined;
  }

  // Shows other rows, and other `columns` if given. Rows that stay keep their details and the selection, and do not move while somebody reads them.
  setRows(unsorted, { empty = this.explanation, columns } = {}) {
    if (columns) this.#setColumns(columns);
    Object.assign(this, { unsorted, explanation: empty });
    const sort = this.sortedColumn?.sort;
    const rows = sort ? sortRows(unsorted, sort.value, this.order.descending, sort.compare) : unsorted;
    const kept = new Set(rows);
    const { scrollTop } = this.element;
    const isRead = scrollTop > 0 || this.unfolded.size > 0;
    const anchor = isRead ? this.rows.slice(this.#at(scrollTop)).find((row) => kept.has(row)) : undefined;
    const before = this.#top(this.rows.indexOf(anchor));
    const selected = this.rows[this.current];
    this.rows = rows;
    this.current = selected === undefined ? -1 : rows.indexOf(selected);
    for (const row of [...this.unfolded.keys()]) if (!kept.has(row)) this.unfolded.delete(row);
    this.empty.hidden = rows.length > 0 || empty === undefined;
    if (empty !== undefined) this.empty.replaceChildren(...[empty].flat());
    this.#setRoles(this.empty.hidden);
    this.#layout();
    this.element.scrollTop = anchor === undefined ? 0 : scrollTop + this.#top(rows.indexOf(anchor)) - before;
    this.draw();
  }

  // A grid may contain only rows. So while this one explains why it has none, it is a plain group for screen readers.
  #setRoles(isGrid) {
    this.element.role = isGrid ? "grid" : "group";
    this.element.ariaRowCount = isGrid ? this.rows.length : null;
    this.head.hidden = this.body.hidden = !isGrid;
  }

  #clear() {
    for (const element of this.shown.values()) element.remove();
    this.shown.clear();
  }

  redraw() {
    this.#clear();
    this.draw();
  }

  // Rows have one height, and a few of them have details.
  #layout() {
    this.folds = [...this.unfolded].map(([row, height]) => [this.rows.indexOf(row), height]);
    this.body.style.height = `${this.#top(this.rows.length)}px`;
  }

  #top(index) {
    let top = index * ROW;
    for (const [row, height] of this.folds) if (row < index) top += height;
    return top;
  }

  #at(position) {
    let low = 0,
      high = this.rows.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#top(middle + 1) <= position) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  draw() {
    this.#layout();
    const { scrollTop, clientHeight } = this.element;
    const first = Math.max(0, this.#at(scrollTop) - OVERSCAN);
    const last = Math.min(this.rows.length, this.#at(scrollTop + clientHeight) + OVERSCAN);
    const visible = new Set();
    const newLines = [];
    let above = null; // rows are in the page in their order, for screen readers
    for (let index = first; index < last; index += 1) {
      const row = this.rows[index];
      visible.add(row);
      let element = this.shown.get(row);
      if (!element) {
        element = this.#make(row);
        newLines.push(element.firstChild);
        this.shown.set(row, element);
        if (above) above.after(element);
        else this.body.prepend(element);
      }
      above = element;
      element.style.top = `${this.#top(index)}px`;
      element.classList.toggle("current", index === this.current);
      element.setAttribute("aria-rowindex", index + 1);
    }
    for (const [row, element] of this.shown) {
      if (visible.has(row)) continue;
      element.remove();
      this.shown.delete(row);
    }
    this.#fit(newLines);
    if (last === this.rows.length && clientHeight) this.onend?.();
  }

  #cells(role, content) {
    let left = 0;
    return this.columns.map((column) => {
      const { class: kind = "", isFrozen, width } = column;
      const frozen = isFrozen && { class: `${kind} frozen`, style: { left: `${left}px` } };
      left += width;
      return h("div.cell", { role, class: kind, ...frozen }, content(column));
    });
  }

  #make(row) {
    const line = h(
      "div.line",
      this.#cells("gridcell", ({ cell }) => cell(row, this)),
    );
    const element = h(
      "div",
      {
        role: "row",
        class: `row ${this.rowClass(row)}`,
        onclick: (event) => {
          this.current = this.rows.indexOf(row);
          this.draw();
          if (!event.target.closest("button, input, a, .details, summary") && !String(getSelection()))
            this.onopen?.(row);
        },
      },
      line,
    );
    if (this.unfolded.has(row)) this.#attach(element, row);
    return element;
  }

  #attach(element, row) {
    const details = h("div.details", this.detail(row));
    details.row = row;
    element.classList.add("unfolded");
    element.append(details);
    this.sizes.observe(details);
  }

  #onresize(entries) {
    for (const { target } of entries) {
      const { row, offsetHeight: height } = target;
      if (!target.isConnected || !this.unfolded.has(row)) continue;
      const isNew = this.unfolded.get(row) === 0;
      this.unfolded.set(row, height);
      this.#layout();
      if (isNew) this.#reveal(this.#top(this.rows.indexOf(row)), ROW + height);
    }
    this.draw();
  }

  // Scrolls as little as possible until a row is in view, or its beginning if it is higher than the view.
  #reveal(top, height) {
    const room = this.element.clientHeight - this.head.offsetHeight;
    const lowest = Math.min(top, top + height - room);
    if (this.element.scrollTop < lowest) this.element.scrollTop = lowest;
    if (this.element.scrollTop > top) this.element.scrollTop = top;
  }

  unfold(row) {
    const element = this.shown.get(row);
    if (this.unfolded.delete(row)) {
      element?.classList.remove("unfolded");
      element?.querySelector(".details")?.remove();
    } else {
      this.unfolded.set(row, 0);
      if (element) this.#attach(element, row);
    }
    this.draw();
  }

  #onkey(event) {
    if (event.target !== this.element) return;
    const page = Math.max(1, Math.floor(this.element.clientHeight / ROW) - 2);
    const moves = { ArrowDown: 1, ArrowUp: -1, PageDown: page, PageUp: -page, Home: -Infinity, End: Infinity };
    const row = this.rows[this.current];
    if (event.key in moves && this.rows.length) {
      this.current = Math.min(this.rows.length - 1, Math.max(0, this.current + moves[event.key]));
      this.#reveal(this.#top(this.current), ROW);
      this.draw();
    } else if (event.key === "Enter" && row) this.onopen?.(row);
    else if (event.key === " " && row && this.detail) this.unfold(row);
    else return;
    event.preventDefault();
  }
}
