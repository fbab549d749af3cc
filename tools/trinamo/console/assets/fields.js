// The parts of forms.

import { h } from "./dom.js";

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

// Returns the number that was typed into the field with this label. `Number` would turn "2s" into NaN, which JSON sends as null.
export function readNumber(label, text) {
  if (!/^(\d+\.?\d*|\.\d+)$/.test(text)) throw new Error(`${label} must be a number such as 2, not "${text}".`);
  return Number(text);
}

export function readProbability(text) {
  const [, digits, percent] = text.match(/^(\d+\.?\d*|\.\d+) ?(%?)$/) ?? [];
  const probability = Number(percent ? `${digits}e-2` : digits);
  if (!(probability <= 1)) throw new Error(`Probability must be between 0 and 1, such as 0.3 or 30%, not "${text}".`);
  return probability;
}
