import { randomUUID } from "node:crypto";
import { change, db, FAILED, IF_NEW, impatient, load, Refused, row, successor, values } from "./common.js";

export async function addAtomically(owner, amount) {
  await db.update(change(owner, "ADD balance :amount", { amount }));
}

export async function addInATransaction(owner, amount) {
  await db.transactWrite({ TransactItems: [{ Update: change(owner, "ADD balance :amount", { amount }) }] });
}

export async function addWithARequestId(owner, amount) {
  const nonce = randomUUID();
  const update = change(owner, "ADD balance :amount, notes :notes", { amount, notes: new Set([nonce]), nonce });
  try {
    await db.update({ ...update, ConditionExpression: "NOT contains(notes, :nonce)" });
  } catch (error) {
    if (error.name !== FAILED) throw error;
  }
}

export async function countInALoop(owner) {
  for (let turn = 0; turn < 2; turn++) {
    await db.update({ ...change(owner, "ADD balance :one", { one: 1 }), ReturnValues: "UPDATED_NEW" });
  }
}

export async function drawANumber(owner) {
  const response = await db.update({ ...change(owner, "ADD balance :one", { one: 1 }), ReturnValues: "UPDATED_NEW" });
  const number = response.Attributes.balance;
  await db.put(row(owner, { sk: `invoice#${number}` }));
  return number;
}

export async function createOrAdd(owner, amount) {
  try {
    await db.put({ ...row(owner, { balance: amount }), ...IF_NEW });
  } catch (error) {
    if (error.name !== FAILED) throw error;
    await db.update(change(owner, "ADD balance :amount", { amount }));
  }
}

export async function appendInALockLoop(owner, text) {
  for (;;) {
    const item = await load(owner);
    try {
      await db.put(successor(item, { notes: `${item.notes}${new Date().toISOString().slice(11, -1)} ${text}\n` }));
      return;
    } catch (error) {
      if (error.name !== FAILED) throw error;
    }
  }
}

export async function setInALockLoop(owner, title) {
  for (;;) {
    try {
      await db.put(successor(await load(owner), { title }));
      return;
    } catch (error) {
      if (error.name !== FAILED) throw error;
    }
  }
}

export async function resendWithANewKey(owner) {
  for (let attempt = 0; attempt < 3; attempt++) {
    try {
      await impatient.put(row(owner, { sk: randomUUID() }));
      return;
    } catch {}
  }
  throw new Refused("the order was not stored");
}

export async function resendWithTheSameKey(owner) {
  const put = row(owner, { sk: randomUUID() });
  for (let attempt = 0; attempt < 3; attempt++) {
    try {
      await impatient.put(put);
      return;
    } catch {}
  }
  throw new Refused("the order was not stored");
}

export class History {
  async appendARandomEvent(owner) {
    const notes = [{ nonce: randomUUID(), touched: new Date().toISOString() }];
    await db.update(change(owner, "SET notes = list_append(notes, :notes)", { notes }));
  }
}

export async function claimAndWork(owner) {
  try {
    await db.put({ ...row(owner, {}), ...IF_NEW });
    await db.put(row(owner, { sk: "receipt" }));
  } catch (error) {
    if (error.name !== FAILED) throw error;
  }
}

export async function claimWithATokenAndWork(owner) {
  const nonce = randomUUID();
  const ConditionExpression = "attribute_not_exists(pk) OR nonce = :nonce";
  try {
    await db.put({ ...row(owner, { nonce }), ConditionExpression, ...values({ nonce }) });
    await db.put(row(owner, { sk: "receipt" }));
  } catch (error) {
    if (error.name !== FAILED) throw error;
  }
}
