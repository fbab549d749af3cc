import assert from "node:assert";
import { randomUUID } from "node:crypto";
import { at, change, db, FAILED, IF_NEW, indexed, Refused, row, sleep, successor } from "./common.js";

export async function setBalance(owner, amount) {
  await db.update(change(owner, "SET balance = :amount ADD notes :notes", { amount, notes: new Set(["set"]) }));
}

export async function writeAndReadBack(owner, title) {
  await db.update(change(owner, "SET title = :title", { title }));
  return (await db.get(at(owner))).Item.title;
}

export async function readBackConsistently(owner, title) {
  await db.update(change(owner, "SET title = :title", { title }));
  return (await db.get({ ...at(owner), ConsistentRead: true })).Item.title;
}

export async function pollUntilVisible(owner) {
  await db.put(row(owner, { nonce: randomUUID() }));
  while (!(await db.get(at(owner))).Item) await sleep(500);
}

export function onlyShow(owner) {
  return db.get(at(owner)).then(({ Item }) => Item.balance);
}

export async function guardWithAStaleRead(owner) {
  if ((await db.get(at(owner))).Item) return false;
  await db.put(row(owner, { balance: 0 }));
  return true;
}

export async function staleReadWithALock(owner, title) {
  const { Item } = await db.get(at(owner));
  if (!Item) throw new Refused("no record for this customer");
  await db.put(successor(Item, { title }));
}

export async function copyElsewhere(owner) {
  const { balance } = (await db.get(at(owner))).Item;
  await db.put(row(owner, { sk: "summary", balance }));
}

export async function uniqueByIndex(owner) {
  if ((await db.query({ ...indexed(owner), Limit: 1 })).Items.length) throw new Refused("the name is taken");
  await db.put(row(owner, { sk: randomUUID(), email: owner }));
}

export async function logAFailedLookup(owner) {
  const { Items } = await db.query({ ...indexed(owner), Limit: 1 });
  if (!Items.length) {
    await db.put(row(owner, { sk: randomUUID(), touched: Math.floor(Date.now() / 1000) }));
    throw new Refused("no record for this customer");
  }
  return Items[0].sk;
}

export class Directory {
  async insertAndList(owner) {
    await db.put(row(owner, { sk: randomUUID(), email: owner }));
    return (await db.query({ ...indexed(owner), Limit: 5 })).Items.map((item) => item.sk);
  }
}

export async function obeyASetting(owner) {
  if ((await db.get({ ...at(owner, "closed"), TableName: "catalog" })).Item) throw new Refused("the order was not stored");
  await db.put(row(owner, {}));
}

export async function getOrCreate(owner) {
  try {
    await db.put({ ...row(owner, { balance: 0 }), ...IF_NEW });
    return 0;
  } catch (error) {
    if (error.name !== FAILED) throw error;
  }
  return (await db.get(at(owner))).Item.balance;
}

export async function getOrCreateWithAnAssert(owner) {
  try {
    await db.put({ ...row(owner, { balance: 0 }), ...IF_NEW });
    return 0;
  } catch (error) {
    if (error.name !== FAILED) throw error;
  }
  const { Item } = await db.get(at(owner));
  assert(Item);
  return Item.balance;
}

export async function getOrCreateConsistently(owner) {
  try {
    await db.put({ ...row(owner, { balance: 0 }), ...IF_NEW });
    return 0;
  } catch (error) {
    if (error.name !== FAILED) throw error;
  }
  return (await db.get({ ...at(owner), ConsistentRead: true })).Item.balance;
}

export async function getOrCreateOrRefuse(owner) {
  try {
    await db.put({ ...row(owner, { balance: 0 }), ...IF_NEW });
    return 0;
  } catch (error) {
    if (error.name !== FAILED) throw error;
  }
  const { Item } = await db.get(at(owner));
  if (!Item) throw new Refused("no record for this customer");
  return Item.balance;
}
