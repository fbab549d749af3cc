// Notices, dialogs, and the parts of forms.

import { h } from "./dom.js";
import { tableBehind } from "./namespace.js";

const NOTICE_MS = 5000; // an error stays until it is closed

export function notice(text, kind = "info") {
  const note = h(
    "p.notice",
    { class: kind },
    text,
    h("button.plain", { "aria-label": "Close", onclick: () => note.remove() }, "×"),
  );
  document.getElementById("notices").append(note);
  if (kind !== "error") setTimeout(() => note.remove(), NOTICE_MS);
}

// Performs an action that a click has started, and shows its error.
export async function attempt(action) {
  try {
    await action();
  } catch (error) {
    notice(error.message, "error");
  }
}

// For a dialog that changes the table with this name.
function aliasWarning(name) {
  const table = tableBehind(name);
  return table && h("p.alias-warning", `${name} is an alias. This changes table ${table.name} in ${table.region}.`);
}

// Opens a dialog. `build(close)` returns its content. Escape closes it, and the focus returns to where it was.
// `table` is the name of the table that the dialog changes.
export function open(title, build, { side = false, table } = {}) {
  const before = document.activeElement;
  const close = () => dialog.close();
  const onclose = () => {
    dialog.remove();
    before?.focus();
  };
  const dialog = h("dialog", { class: side ? "side" : "", "aria-label": title, onclose });
  const closeButton = h("button.plain", { type: "button", "aria-label": "Close", onclick: close }, "×");
  dialog.append(h("header", h("h2", title), closeButton), aliasWarning(table) ?? "", build(close));
  document.body.append(dialog);
  dialog.showModal();
}

export function confirm(title, text, verb, action, options) {
  const build = (close) => {
    const onsubmit = (event) => {
      event.preventDefault();
      close();
      attempt(action);
    };
    const cancel = h("button", { type: "button", onclick: close }, "Cancel");
    return h("form", { onsubmit }, h("p", text), h("footer", cancel, h("button.danger", { autofocus: true }, verb)));
  };
  open(title, build, options);
}

// A form in a dialog. `save` may throw, and its error is shown in the form. `extra` are buttons at the left.
export function form(fields, verb, save, close, extra = []) {
  const problem = h("p.problem", { role: "alert", hidden: true });
  const button = h("button.primary", verb);
  const onsubmit = async (event) => {
    event.preventDefault();
    button.disabled = true;
    problem.hidden = true;
    try {
      await save();
      close();
    } catch (error) {
      problem.textContent = error.message;
      problem.hidden = false;
    }
    button.disabled = false;
  };
  const cancel = h("button", { type: "button", onclick: close }, "Cancel");
  return h("form", { onsubmit }, fields, problem, h("footer", extra, h("span.space"), cancel, button));
}

// The key lets the input keep its text when `render` adds or removes other fields.
export const field = (label, input, hint) =>
  h("label.field", { key: label }, h("span", label), input, hint && h("small", hint));

// `options`: [[value, label]]
export const select = (properties, options) =>
  h(
    "select",
    properties,
    options.map(([value, label]) => h("option", { value, selected: value === properties.value }, label)),
  );

export const textInput = (properties) => h("input", { autocomplete: "off", spellcheck: "false", ...properties });

// A text input that writes into a member of `target`.
export const boundInput = (target, name, properties) =>
  textInput({ ...properties, value: target[name], oninput: (event) => (target[name] = event.target.value.trim()) });

export const checkbox = (label, checked, onchange) =>
  h(
    "label.check",
    h("input", { type: "checkbox", checked, onchange: (event) => onchange(event.target.checked) }),
    label,
  );
