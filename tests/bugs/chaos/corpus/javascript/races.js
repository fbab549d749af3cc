import { randomBytes, randomUUID } from "node:crypto";
import { at, change, db, FAILED, IF_NEW, load, Refused, row, successor, under } from "./common.js";

export async function readAndAdd(owner, amount) {
  const balance = (await load(owner)).balance + amount;
  await db.update(change(owner, "SET balance = :balance", { balance }));
  return balance;
}

export async function addIfUnchanged(owner, amount) {
  const seen = (await load(owner)).balance;
  const update = change(owner, "SET balance = :balance", { balance: seen + amount, seen });
  await db.update({ ...update, ConditionExpression: "balance = :seen" });
}

export async function addIfItExists(owner, amount) {
  const update = change(owner, "SET balance = :balance", { balance: (await load(owner)).balance + amount });
  await db.update({ ...update, ConditionExpression: "attribute_exists(pk)" });
}

export async function addToAString(owner, amount) {
  const balance = (Number((await load(owner)).balance) + Number(amount)).toFixed(2);
  await db.update(change(owner, "SET balance = :balance", { balance }));
  return balance;
}

export async function addWithAnAcceptComment(owner, amount) {
  // chaos: accept race
  await db.put(row(owner, { balance: (await load(owner)).balance + amount }));
}

export async function mergeAndPut(owner, fields) {
  await db.put(row(owner, { ...(await load(owner)), ...fields }));
}

export async function mergeWithALock(owner, fields) {
  await db.put(successor(await load(owner), { ...fields, touched: new Date().toISOString() }));
}

export async function replaceAMap(owner, text) {
  const notes = { ...(await load(owner)).notes, [randomBytes(6).toString("base64url")]: text };
  await db.update(change(owner, "SET notes = :notes", { notes }));
}

export async function setAMapKey(owner, text) {
  if (!(await load(owner))) throw new Refused("no record for this customer");
  const names = { "#key": randomBytes(6).toString("base64url") };
  await db.update({ ...change(owner, "SET notes.#key = :text", { text }), ExpressionAttributeNames: names });
}

export async function checkAndCreate(owner) {
  if (await load(owner)) throw new Refused("the name is taken");
  await db.put(row(owner, { nonce: randomUUID() }));
}

export async function createWithACondition(owner) {
  if (await load(owner)) throw new Refused("the name is taken");
  await db.put({ ...row(owner, { nonce: randomUUID() }), ...IF_NEW });
}

export async function countAndInsert(owner) {
  if ((await db.query({ ...under(owner), Limit: 2 })).Count >= 2) throw new Refused("no seat is left");
  await db.put(row(owner, { sk: randomUUID() }));
}

export const redeemInAHandler = async (owner) => {
  if ((await load(owner)).spent) {
    return { statusCode: 409, body: JSON.stringify({ reason: "no credit for this order" }) };
  }
  await db.update(change(owner, "SET spent = :spent", { spent: true }));
  return { statusCode: 200, body: JSON.stringify({ nonce: randomUUID(), touched: Date.now() }) };
};

export async function fillACache(owner, amount) {
  const item = await load(owner);
  if (item) return { price: item.price, cached: true };
  await db.put(row(owner, { price: amount }));
  return { price: amount, cached: false };
}

export async function recordTheTime(owner) {
  if (!(await load(owner))) throw new Refused("no record for this customer");
  const named = { now: Math.floor(Date.now() / 1000), nonce: randomBytes(3).toString("hex") };
  await db.update(change(owner, "SET touched = :now, nonce = :nonce", named));
}

async function store(owner, attributes) {
  await db.put(row(owner, attributes));
}

export async function addThroughAHelper(owner, amount) {
  await store(owner, { balance: (await load(owner)).balance + amount });
}

export async function appendThroughAHelper(owner, text) {
  await store(owner, { notes: [...(await load(owner)).notes, text] });
}

export class Wallet {
  #client = db;
  receipts = [];

  async spendWithAReceipt(owner, amount) {
    const { Item } = await this.#client.get({ ...at(owner), ConsistentRead: true });
    const receipt = { nonce: randomUUID(), touched: Date.now() };
    await this.#client.put(row(owner, { balance: Item.balance - amount, ...receipt }));
    return this.receipts.push(receipt);
  }
}

export async function spendUnderARandomTag(owner, amount) {
  const item = await load(owner);
  if (item.balance < amount) throw new Refused("no credit for this order");
  const text = "SET balance = balance - :amount, nonce = :nonce";
  const update = change(owner, text, { amount, nonce: randomUUID(), seen: item.nonce });
  await db.update({ ...update, ConditionExpression: "nonce = :seen" });
}

export async function lockWithAFrozenClock(owner, amount, now) {
  const item = await load(owner);
  const text = "SET balance = :balance, touched = :now";
  const update = change(owner, text, { balance: item.balance + amount, now, seen: item.touched });
  await db.update({ ...update, ConditionExpression: "touched = :seen" });
}

async function saveAgain(item) {
  const previous = await load(item.pk);
  await db.put(row(item.pk, item));
  return previous;
}

export async function editThroughASecondRead(owner, title) {
  await saveAgain({ ...(await load(owner)), title });
}

export async function editOneOfACollection(owner, title) {
  const [head] = (await db.query({ ...under(owner), Limit: 5 })).Items;
  await db.put(row(owner, { ...head, title }));
}

export async function startAfterAFailedUpdate(owner, text) {
  const name = randomUUID();
  const update = { ...change(owner, "SET #name = :text", { text }), ExpressionAttributeNames: { "#name": name } };
  try {
    await db.update({ ...update, ConditionExpression: "attribute_exists(pk)" });
  } catch (error) {
    if (error.name !== FAILED) throw error;
    await db.put(row(owner, { [name]: text }));
  }
}

export async function beginToLock(owner, title) {
  const item = await load(owner);
  if (item.revision) {
    await db.put(successor(item, { title }));
  } else {
    const first = row(owner, { ...item, title, revision: 1 });
    await db.put({ ...first, ConditionExpression: "attribute_not_exists(revision)" });
  }
}

export async function lockWithAHistoryItem(owner, title) {
  const item = await load(owner);
  const latest = row(owner, { ...item, title, revision: item.revision + 1 });
  const history = { ...row(owner, { sk: `v${item.revision + 1}` }), ...IF_NEW };
  await db.transactWrite({ TransactItems: [{ Put: latest }, { Put: history }] });
}

export async function editUnlessClosed(owner, title) {
  const put = row(owner, { ...(await load(owner)), title });
  await db.put({ ...put, ConditionExpression: "attribute_not_exists(spent)" });
}

export async function hideAnItem(owner) {
  if ((await load(owner)).spent) return { statusCode: 404 };
  await db.update(change(owner, "SET spent = :spent", { spent: true }));
  return { statusCode: 200 };
}

export async function archiveAnItem(owner) {
  if ((await load(owner)).phase === "archived") throw new Refused("no record for this customer");
  await db.update(change(owner, "SET phase = :phase", { phase: "archived" }));
}

export async function moveToTheBin(owner) {
  if (!(await load(owner))) throw new Refused("no credit for this order");
  await db.transactWrite({ TransactItems: [{ Put: row(owner, { sk: "bin" }) }, { Delete: at(owner) }] });
}

export async function copyAndDelete(owner) {
  const item = await load(owner);
  if (!item) throw new Refused("no credit for this order");
  await db.put(row(owner, { ...item, sk: "bin" }));
  await db.delete(at(owner));
}

export async function discard(owner) {
  await db.delete(at(owner));
}

export async function editWhatWasChecked(owner, title) {
  if (!(await load(owner))) throw new Refused("no record for this customer");
  await db.update(change(owner, "SET title = :title", { title }));
}

export async function editOnlyWhatExists(owner, title) {
  if (!(await load(owner))) throw new Refused("no record for this customer");
  await db.update({ ...change(owner, "SET title = :title", { title }), ConditionExpression: "attribute_exists(pk)" });
}

export async function editOrCreate(owner, title) {
  if (await load(owner)) await db.update(change(owner, "SET title = :title", { title }));
  else await db.put({ ...row(owner, { title, city: "Bern" }), ...IF_NEW });
}

export async function deleteAndReturn(owner) {
  const item = await load(owner);
  if (!item) throw new Refused("no record for this customer");
  await db.delete(at(owner));
  return item.title;
}

export async function exchangeACode(owner) {
  if (!(await load(owner))) throw new Refused("no credit for this order");
  await db.put(row(owner, { sk: randomUUID() }));
  await db.delete(at(owner));
}

export async function exchangeACodeOnce(owner) {
  if (!(await load(owner))) throw new Refused("no credit for this order");
  const code = { ...at(owner), ConditionExpression: "attribute_exists(pk)" };
  await db.transactWrite({ TransactItems: [{ Put: row(owner, { sk: randomUUID() }) }, { Delete: code }] });
}

export async function extendASet(owner, text) {
  const notes = new Set([...(await load(owner)).notes, text]);
  await db.update(change(owner, "SET notes = :notes", { notes }));
}

export async function dropFromAList(owner, text) {
  const notes = (await load(owner)).notes.filter((note) => note !== text);
  await db.update(change(owner, "SET notes = :notes", { notes }));
}

export async function editANestedMap(owner, text) {
  const { notes } = await load(owner);
  notes.drafts.latest = text;
  await db.update(change(owner, "SET notes = :notes", { notes }));
}

export async function editAMapInJson(owner, text) {
  const notes = { ...JSON.parse((await load(owner)).notes), latest: text };
  await db.update(change(owner, "SET notes = :notes", { notes: JSON.stringify(notes) }));
}

export async function beginAList(owner, text) {
  const notes = (await load(owner))?.notes ?? [];
  await db.put(row(owner, { notes: notes.includes(text) ? notes : [...notes, text] }));
}

export async function dropIfUnchanged(owner, text) {
  const seen = (await load(owner)).notes;
  const update = change(owner, "SET notes = :notes", { notes: seen.filter((note) => note !== text), seen });
  await db.update({ ...update, ConditionExpression: "notes = :seen" });
}

export async function replaceAList(owner, text) {
  const previous = (await load(owner)).notes;
  await db.update(change(owner, "SET notes = :notes", { notes: [text] }));
  return previous.length;
}

export async function moveAPoint(owner, amount) {
  const point = { ...(await load(owner)).notes, x: amount, y: amount };
  await db.update(change(owner, "SET notes = :notes", { notes: point }));
}

export async function deleteAnEmptyList(owner) {
  if ((await load(owner))?.notes.length === 0) await db.delete(at(owner));
}

export async function takeUnlessAnotherHolds(owner, name) {
  if (((await load(owner))?.keeper ?? name) !== name) throw new Refused("the name is taken");
  await db.put(row(owner, { keeper: name }));
}

export async function keepTheLowest(owner, amount) {
  if (amount < (await load(owner)).price) await db.update(change(owner, "SET price = :amount", { amount }));
}

export async function keepTheLowestByACondition(owner, amount) {
  if (amount >= (await load(owner)).price) return;
  try {
    await db.update({ ...change(owner, "SET price = :amount", { amount }), ConditionExpression: "price > :amount" });
  } catch (error) {
    if (error.name !== FAILED) throw error;
  }
}

export async function addToASetThatMayBeNew(owner, text) {
  const update = change(owner, "ADD notes :notes SET title = :text", { notes: new Set([text]), text });
  try {
    await db.update({ ...update, ConditionExpression: "attribute_exists(pk)" });
  } catch (error) {
    if (error.name !== FAILED) throw error;
    await db.update(update);
  }
}

export async function addToASetWithADefault(owner, text) {
  const notes = new Set([text]);
  try {
    await db.update({ ...change(owner, "ADD notes :notes", { notes }), ConditionExpression: "attribute_exists(pk)" });
  } catch (error) {
    if (error.name !== FAILED) throw error;
    await db.update(change(owner, "ADD notes :notes SET title = :title", { notes, title: "Dr" }));
  }
}

export async function beginAListWithAVersion(owner, text) {
  const item = (await load(owner)) ?? { notes: [] };
  if (item.notes.includes(text)) return;
  const notes = [...item.notes, text];
  const first = { ...row(owner, { notes, revision: 1 }), ConditionExpression: "attribute_not_exists(revision)" };
  await db.put(item.revision ? successor(item, { notes }) : first);
}

export async function slideASession(owner, now) {
  if ((await load(owner)).touched < now) await db.update(change(owner, "SET touched = :now", { now }));
}
