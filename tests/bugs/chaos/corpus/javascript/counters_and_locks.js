// Numbers that are read back after an increment, and locks that are checked with a read.
import { randomUUID } from "node:crypto";
import { IF_NEW, Refused, at, change, db, load, row, sleep } from "./common.js";

const IF_IT_EXISTS = { ConditionExpression: "attribute_exists(pk)" };

async function countAndRead(pk) {
  // chaos: accept unretried_conflict
  await db.transactWrite({ TransactItems: [{ Update: change(pk, "ADD rounds :one", { one: 1 }) }] });
  return (await load(pk)).rounds;
}

async function isTaken(pk) {
  return "Item" in (await db.get({ ...at(pk, "door"), ConsistentRead: true }));
}

export async function numberByReadingBack(pk, title) {
  const number = await countAndRead(pk);
  await db.put(row(pk, { sk: `bill#${number}`, title }));
}

export async function stampByReadingBack(pk) {
  const number = await countAndRead(pk);
  await db.put(row(pk, { sk: randomUUID(), place: number }));
}

export async function numberWithACondition(pk, title) {
  const number = await countAndRead(pk);
  await db.put({ ...row(pk, { sk: `bill#${number}`, title }), ...IF_NEW });
}

export async function showACount(pk) {
  return await countAndRead(pk);
}

export async function checkAndTakeALock(pk, title) {
  if (await isTaken(pk)) throw new Refused("the name is taken");
  await db.put(row(pk, { sk: "door" }));
  try {
    await db.update(change(pk, "SET title = :title", { title }));
  } finally {
    await db.delete(at(pk, "door"));
  }
}

export async function pollAndTakeALock(pk, title) {
  while (await isTaken(pk)) await sleep(10);
  await db.put(row(pk, { sk: "door" }));
  try {
    await db.update(change(pk, "SET title = :title", { title }));
  } finally {
    await db.delete(at(pk, "door"));
  }
}

export async function skipIfFlagged(pk) {
  if ((await load(pk)).pending) return;
  await db.update({ ...change(pk, "SET pending = :yes", { yes: true }), ...IF_IT_EXISTS });
  await db.update({ ...change(pk, "SET pending = :no", { no: false }), ...IF_IT_EXISTS });
}

export async function checkAndTakeWithACondition(pk, title) {
  if (await isTaken(pk)) throw new Refused("the name is taken");
  await db.put({ ...row(pk, { sk: "door" }), ...IF_NEW });
  try {
    await db.update(change(pk, "SET title = :title", { title }));
  } finally {
    await db.delete(at(pk, "door"));
  }
}

export async function useAScratchItem(pk, title) {
  if (!(await isTaken(pk))) await db.put(row(pk, { sk: "door" }));
  try {
    await db.update(change(pk, "SET title = :title", { title }));
  } finally {
    await db.delete(at(pk, "door"));
  }
}
