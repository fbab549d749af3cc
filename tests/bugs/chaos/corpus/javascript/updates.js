import { at, change, db, FAILED, Refused, row } from "./common.js";

export async function openATask(owner) {
  await db.put(row(owner, { finished: false, title: "Dr", city: "Turin" }));
}

export async function dropATask(owner) {
  await db.delete(at(owner));
}

export async function finishBlindly(owner) {
  await db.update(change(owner, "SET finished = :yes", { yes: true }));
}

export async function finishInATransaction(owner) {
  const Update = change(owner, "SET finished = :yes", { yes: true });
  await db.transactWrite({ TransactItems: [{ Put: row(owner, { sk: "log" }) }, { Update }] });
}

export async function finishIfItExists(owner) {
  try {
    await db.update({ ...change(owner, "SET finished = :yes", { yes: true }), ConditionExpression: "attribute_exists(pk)" });
  } catch (error) {
    throw error.name === FAILED ? new Refused("no record for this customer") : error;
  }
}

export async function finishOrCleanUp(owner) {
  const old = await db.update({ ...change(owner, "SET finished = :yes", { yes: true }), ReturnValues: "ALL_OLD" });
  if (!old.Attributes) await db.delete(at(owner));
}

export async function openAnAccount(owner) {
  await db.put(row(owner, { sk: "ACCOUNT", finished: false, title: "Dr" }));
}

export async function editWhatIsNeverDeleted(owner) {
  await db.update({ ...change(owner, "SET finished = :yes", { yes: true }), ...at(owner, "ACCOUNT") });
}

export async function setAPreference(owner, name) {
  await db.update({ ...change(owner, "SET #name = :yes", { yes: true }), ExpressionAttributeNames: { "#name": name } });
}

export async function expireInMilliseconds(owner) {
  await db.put(row(owner, { expires: Date.now() + 60_000 }));
}

export async function expireByAString(owner) {
  await db.update(change(owner, "SET expires = :end", { end: String(Math.floor(Date.now() / 1000) + 60) }));
}

export async function expireInSeconds(owner) {
  await db.put(row(owner, { expires: Math.floor(Date.now() / 1000) + 60, touched: Date.now() }));
}

export async function keepTheTtlOfASeed(owner) {
  await db.update(change(owner, "SET finished = :yes", { yes: true }));
}
