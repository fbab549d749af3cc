import { randomUUID } from "node:crypto";
import { at, CANCELED, change, db, IF_NEW, impatient, Refused, row, sleep } from "./common.js";

function payment(owner, amount) {
  const debit = change(owner, "SET balance = balance - :amount", { amount });
  return [
    { Update: { ...debit, ConditionExpression: "balance >= :amount" } },
    { Put: row(owner, { sk: randomUUID() }) },
  ];
}

export async function rejectEveryCancellation(owner, amount) {
  try {
    await db.transactWrite({ TransactItems: payment(owner, amount) });
  } catch (error) {
    throw error.name === CANCELED ? new Refused("no credit for this order") : error;
  }
}

export async function ignoreACancellation(owner, amount) {
  await db.transactWrite({ TransactItems: payment(owner, amount) }).catch((error) => {
    if (error.name !== CANCELED) throw error;
  });
  return "paid";
}

export async function checkTheReasons(owner, amount) {
  for (let attempt = 0; attempt < 3; attempt++) {
    try {
      await db.transactWrite({ TransactItems: payment(owner, amount) });
      return;
    } catch (error) {
      if (error.name !== CANCELED) throw error;
      if (error.CancellationReasons[0].Code === "ConditionalCheckFailed") throw new Refused("no credit for this order");
    }
    await sleep(50);
  }
  throw new Refused("the order was not stored");
}

export async function passACancellationOn(owner, amount) {
  await db.transactWrite({ TransactItems: payment(owner, amount) });
}

export async function ignoreEveryError(owner) {
  await db.delete(at(owner)).catch(() => {});
  return "deleted";
}

export async function takeAnErrorForADuplicate(owner) {
  try {
    await db.put({ ...row(owner, {}), ...IF_NEW });
  } catch {
    throw new Refused("the name is taken");
  }
}

export async function respondWithAStatus(owner) {
  try {
    await db.put({ ...row(owner, {}), ...IF_NEW });
  } catch {
    return { statusCode: "500" };
  }
  return { statusCode: "201" };
}

export async function wrapTheError(owner) {
  try {
    await impatient.put(row(owner, {}));
  } catch (cause) {
    throw new Refused("the order was not stored", { cause });
  }
}

export class Members {
  async takeAnErrorForAbsence(owner) {
    try {
      return Boolean((await impatient.get({ ...at(owner), ConsistentRead: true })).Item);
    } catch {
      return false;
    }
  }
}
