// Faults: the list of those that are active, and the dialogs that inject one.

import { h, render, table } from "./dom.js";
import { openForm } from "./dialogs.js";
import { boundInput, field, readNumber, readProbability, select } from "./fields.js";
import { readNamespace, sandboxOf } from "./namespace.js";
import { notice } from "./notices.js";
// The server makes this module. It has what each step needs, and each verb's label and the member for its amount.
import { STEPS, VERBS } from "./verbs.js";

export const INJECT = "POST faults";

const LABELS = { ms: "Milliseconds", lag_ms: "Milliseconds", items: "Items" };

// `end(gesture, id)` ends a fault.
export function faultTable(faults, end) {
  if (!faults.length) {
    return h("p.faint", "None. Faults show what your program does when requests are throttled or responses are lost.");
  }
  return table(
    "table",
    ["Fault", "Applies to", ["Fired", "number"], ""],
    faults.map((fault) => faultRow(fault, end)),
  );
}

function faultRow({ id, verb, matched, fired, seed, needs, crashed, ...selection }, end) {
  const described = Object.entries(selection).map(([name, value]) => {
    return `${name} ${typeof value === "object" ? JSON.stringify(value) : value}`;
  });
  return h(
    "tr",
    { key: id },
    h("td", verb),
    h(
      "td",
      described.join(", ") || "all requests",
      crashed ? h("div.problem", `Crashed ${crashed}.`) : needs && h("div.faint", `Needs ${needs}.`),
    ),
    h("td.number", `${fired.toLocaleString("en")} of ${matched.toLocaleString("en")}`),
    h("td", h("button", { onclick: (event) => end(event, id) }, "End")),
  );
}

// Throttles a table until that is ended on the page Cluster.
export function throttle(target, done = () => {}) {
  const { place, table: name } = target;
  const share = select({ value: "1", autofocus: true }, [
    ["1", "all requests"],
    ["0.5", "50% of requests"],
    ["0.1", "10% of requests"],
  ]);
  const save = async (submit) => {
    const probability = share.value === "1" ? {} : { probability: Number(share.value) };
    await inject(submit, place, { verb: "throttle", table: name, ...probability });
    notice(`${name} is throttled until you end the fault on the Cluster page.`);
    done();
  };
  const explanation =
    "Reads and writes are rejected, as they are on AWS when they exceed the table's capacity. The SDKs retry them.";
  openForm(`Throttle ${name}`, { target, fields: [h("p", explanation), field("Applies to", share)], verb: "Throttle", save });
}

export function crashAtStep(place, done) {
  const steps = Object.keys(STEPS);
  const needs = h("span");
  const explain = () => render(needs, `Needs ${STEPS[step.value]}.`);
  const step = select({ value: steps[0], autofocus: true, onchange: explain }, steps.map((name) => [name, name]));
  explain();
  const save = async (submit) => {
    await submit({ requests: [INJECT] }, (writer) => writer.control(INJECT, { verb: "crash_at", step: step.value }));
    done();
  };
  const explanation = "The first node that reaches this step crashes, for any table. The fault fires once.";
  const fields = [h("p", explanation), field("Step", step, needs)];
  openForm("Crash at a step", { target: { place, isEverywhere: true }, fields, verb: "Start", save });
}

export function newFault(place, tables, done) {
  const fault = { verb: "throttle", table: "", operation: "", probability: "", amount: "" };
  const fields = h("div.fields");
  const draw = () => {
    const [, amount] = VERBS[fault.verb];
    const verbs = Object.entries(VERBS).map(([name, [label]]) => [name, label]);
    const choose = (event) => {
      fault.verb = event.target.value;
      draw();
    };
    render(
      fields,
      field("Fault", select({ value: fault.verb, autofocus: true, onchange: choose }, verbs)),
      field(
        "Table",
        select({ value: fault.table, onchange: (event) => (fault.table = event.target.value) }, [
          ["", sandboxOf(place) ? "all of this sandbox" : "all, in every account and Region"],
          ...tables.map((name) => [name, name]),
        ]),
      ),
      isOfRequests(fault) && [
        field(
          "Operation",
          boundInput(fault, "operation", { placeholder: "all reads and writes" }),
          "For example PutItem.",
        ),
        field(
          "Probability",
          boundInput(fault, "probability", { placeholder: "1" }),
          "The share of requests that are affected, such as 0.3 or 30%.",
        ),
      ],
      amount && field(LABELS[amount], boundInput(fault, "amount", { required: true, inputmode: "numeric" })),
    );
  };
  draw();
  const save = async (submit) => {
    await inject(submit, place, parametersOf(fault));
    done();
  };
  openForm("New fault", { target: { place }, fields, verb: "Start", save });
}

const inject = (submit, place, fault) =>
  submit({ requests: [INJECT] }, async (writer) => {
    const table = fault.table && (await readNamespace(undefined, place)).qualify(fault.table);
    await writer.control(INJECT, { ...fault, table, sandbox: sandboxOf(place) });
  });

const isOfRequests = (fault) => fault.verb !== "index_lag";

function parametersOf({ verb, table, operation, probability, amount }) {
  const parameters = { verb };
  if (table) parameters.table = table;
  if (isOfRequests({ verb }) && operation) parameters.operation = operation;
  if (isOfRequests({ verb }) && probability) parameters.probability = readProbability(probability);
  const [, member] = VERBS[verb];
  if (member) parameters[member] = readNumber(LABELS[member], amount);
  return parameters;
}
