// The TTL of a table, in its settings.

import { h, held, poll, render } from "./dom.js";
import { call } from "./api.js";
import { openForm } from "./dialogs.js";
import { field, textInput } from "./fields.js";
import { write } from "./gate.js";
import { attempt } from "./notices.js";

const INTERVAL = 2000;
const EFFECT = "Items whose time has already passed will be deleted.";

// Returns an element that keeps itself current, since a program can change the setting too.
// `replicas()` returns the other Regions, in which the setting deletes items too.
export function timeToLive({ place, table: TableName }, replicas) {
  const element = held("div");
  const target = { place, table: TableName, requests: ["UpdateTimeToLive"] };
  const draw = (...content) => render(element, h("h3", "Time to Live (TTL)"), h("p", content));
  const set = async (writer, AttributeName, Enabled) => {
    await writer.call("UpdateTimeToLive", { TableName, TimeToLiveSpecification: { AttributeName, Enabled } });
    refresh();
  };
  const turnOn = () => {
    const input = textInput({ value: "expires", required: true, autofocus: true });
    const hint = `The attribute that holds the expiration time, in seconds since the Unix epoch. ${EFFECT}`;
    const save = (submit) => submit({}, (writer) => set(writer, input.value.trim(), true));
    const fields = field("Attribute", input, hint);
    openForm("Time to Live (TTL)", { target: { ...target, replicas: replicas() }, fields, verb: "Turn on", save });
  };
  const read = async () => {
    const answer = await call("DescribeTimeToLive", { TableName }, { place, background: true });
    const { TimeToLiveStatus: status, AttributeName: name } = answer.TimeToLiveDescription;
    const turnOff = (event) => attempt(() => write(event, target, (writer) => set(writer, name, false)));
    const isOn = status.startsWith("ENABL"); // ENABLED or ENABLING
    if (isOn) draw(`Items expire at the time in the attribute ${name}. `, h("button", { onclick: turnOff }, "Turn off"));
    else draw("Items do not expire. ", h("button", { onclick: turnOn }, "Turn on"));
  };
  draw("Reading the setting…");
  const refresh = poll(element, INTERVAL, read, (error) => draw(`The setting is not shown. ${error.message}`));
  return element;
}
