// The gate: the only code of the console that can write, through DynamoDB's API or under /_trinamo/.
//
// 1. A write needs a gesture: the event of a click, a key or a submitted form, while its handler runs. A gesture serves once.
// 2. The gesture fixes a target. Its writer rejects any other request, and ends with its work. It may also put back an item
//    that one of its own writes has replaced.
// 3. The second click of a double click is no gesture, and neither is the repeat of a held key.
// 4. Neither is a click that quickly follows another at the same point, if the page has meanwhile put another button there.
//
// A target has these members:
//
//     place       from presentPlace(): the credentials, the account and the Region
//     requests    the operations or control routes, such as ["PutItem"] or ["POST faults"]. Each is sent once, but for batches,
//                 and DeleteItem once for each key.
//     table, statement or backup    what an operation names
//     keys        the keys of the items that may be written, or ALL_ITEMS

import { tableAddress } from "./namespace.js";
import { notice } from "./notices.js";
import { noteWrite } from "./source.js";
import { sendControl, sendOperation } from "./transport.js";
import { attributeOf } from "./values.js";

export const ALL_ITEMS = "all items";

const GESTURES = ["click", "keydown", "submit"];
const BATCH = 25; // DynamoDB: requests in a BatchWriteItem
const TRIES_MAX = 10;
const UNCERTAIN = "The change may have been made, so check before you repeat it.";
const AIMING_MS = 1500; // until a user has noticed that the page has moved
const JITTER = 4; // pixels
const spent = new WeakSet();
const misdirected = new WeakSet(); // clicks

// Calls `work(writer)`, and returns its result. Does nothing for a second click, unless each click `counts`.
export async function write(gesture, target, work, { counts = false } = {}) {
  const isHandled = gesture instanceof Event && GESTURES.includes(gesture.type) && gesture.eventPhase !== Event.NONE;
  if (!isHandled || spent.has(gesture)) throw new Error("A write needs a gesture of its own.");
  spent.add(gesture);
  if (gesture.detail > 1 && !counts) return undefined;
  if (misdirected.has(gesture)) return notice("Another button has moved under the pointer, so this click did nothing.");
  const writer = new Writer(target);
  try {
    return await work(writer);
  } finally {
    writer.stop();
  }
}

class Writer {
  #target;
  #requests;
  #sent = new Set();
  #replaced = new WeakSet(); // the items that its writes have returned
  #permitsItem;
  #stopping = new AbortController();

  constructor({ place, requests, table, statement, backup, keys = [] }) {
    if (!place || !Object.isFrozen(place)) throw new Error("A write needs a fixed place.");
    this.#target = { place, table, statement, backup };
    this.#requests = new Set(requests);
    this.#permitsItem = keys === ALL_ITEMS ? () => true : among(keys);
  }

  // The options for the reads that belong to this work.
  get reading() {
    return { place: this.#target.place, signal: this.#stopping.signal };
  }

  // No further request is sent. A write that is under way still ends, so that its result is known.
  stop() {
    this.#stopping.abort(new DOMException("You stopped it.", "AbortError"));
  }

  async call(operation, parameters) {
    const { table, statement, backup } = this.#target;
    const { TableName, TargetTableName, RequestItems = {}, Statement, BackupArn } = parameters;
    const tables = [TableName, TargetTableName, ...Object.keys(RequestItems)].filter((name) => name !== undefined);
    const batched = Object.values(RequestItems).flat().map((request) => request.PutRequest ?? request.DeleteRequest);
    const items = [parameters, ...batched].flatMap((request) => request.Item ?? request.Key ?? []);
    const isOfTarget = tables.every((name) => name === table) && Statement === statement && BackupArn === backup;
    if (!isOfTarget || !items.every(this.#permitsItem)) throw new Error(`This ${operation} has another target than you chose.`);
    const id = operation === "DeleteItem" ? `${operation} ${JSON.stringify(parameters.Key)}` : operation;
    const answer = await this.#send(operation, () => this.#perform(operation, parameters), id);
    if (answer.Attributes) this.#replaced.add(answer.Attributes);
    return answer;
  }

  // Undoes a write, also after a stop. `Item` is the `Attributes` of that write's response.
  async putBack(Item, parameters) {
    if (!this.#replaced.delete(Item)) throw new Error("Only an item that was just replaced can be put back.");
    return this.#perform("PutItem", { ...parameters, TableName: this.#target.table, Item });
  }

  #perform(operation, parameters) {
    const { place, table } = this.#target;
    const note = () => /Item|Statement/.test(operation) && noteWrite(tableAddress(place, table));
    return sendOperation(place, operation, parameters).finally(note);
  }

  // control("POST faults", { verb: "crash", node: "n1" })
  async control(route, parameters) {
    const [method, name] = route.split(" ");
    const answer = await this.#send(route, () => sendControl(this.#target.place, method, name, parameters));
    dispatchEvent(new Event("controlled"));
    return answer;
  }

  // Writes any number of items: requests as in BatchWriteItem. Unprocessed ones are sent again, a few times.
  // `advance(number)` is called with the number of items that each batch has written.
  async writeAll(requests, advance) {
    const { table } = this.#target;
    let left = requests;
    for (let tries = 0; left.length && tries < TRIES_MAX; ) {
      const batch = left.slice(0, BATCH);
      const answer = await this.call("BatchWriteItem", { RequestItems: { [table]: batch } });
      const unprocessed = attributeOf(answer.UnprocessedItems, table) ?? [];
      advance(batch.length - unprocessed.length);
      left = [...left.slice(BATCH), ...unprocessed];
      tries = unprocessed.length === batch.length ? tries + 1 : 0;
    }
    if (left.length) throw new Error("The table is not accepting writes.");
  }

  async #send(request, send, id = request) {
    this.#stopping.signal.throwIfAborted();
    if (!this.#requests.has(request) || this.#sent.has(id)) throw new Error(`You did not ask for this ${request}.`);
    if (request !== "BatchWriteItem") this.#sent.add(id);
    try {
      return await send();
    } catch (error) {
      const isRejected = error.status >= 400 && error.status < 500;
      if (isRejected) this.#sent.delete(id); // it has changed nothing
      else for (const member of ["message", "text"]) error[member] = `${error[member] ?? ""} ${UNCERTAIN}`.trim();
      throw error;
    }
  }
}

// Returns a test of whether an item has one of these keys.
function among(keys) {
  const names = Object.keys(keys[0] ?? {});
  const textOf = (item) => JSON.stringify(names.map((name) => attributeOf(item, name)));
  const texts = new Set(keys.map(textOf));
  return (item) => texts.has(textOf(item));
}

let lastClick = null;
addEventListener(
  "click",
  (event) => {
    if (event.detail === 0) return; // a key has caused it
    const click = { button: event.target.closest?.("button"), x: event.clientX, y: event.clientY, time: event.timeStamp };
    const isRepeat = lastClick && Math.hypot(click.x - lastClick.x, click.y - lastClick.y) <= JITTER && click.time - lastClick.time < AIMING_MS;
    if (isRepeat && lastClick.button && click.button !== lastClick.button) misdirected.add(event);
    lastClick = click;
  },
  { capture: true },
);

// A form's `submit` does not say which click or key has caused it, so their repeats must end before it.
addEventListener(
  "click",
  (event) => {
    const button = event.target.closest?.("button");
    if (event.detail > 1 && button?.form && button.type === "submit") event.preventDefault();
  },
  { capture: true },
);
addEventListener(
  "keydown",
  (event) => {
    const addsLines = event.target.localName === "textarea" && !event.ctrlKey && !event.metaKey;
    if (event.key !== "Enter" || !event.repeat || addsLines) return;
    event.preventDefault();
    event.stopPropagation();
  },
  { capture: true },
);
