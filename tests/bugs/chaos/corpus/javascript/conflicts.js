import { randomUUID } from "node:crypto";
import { CANCELED, change, db, IF_NEW, Refused, row, sleep } from "./common.js";

function oneMore(owner) {
  return [{ Update: change(owner, "ADD visits :one", { one: 1 }) }];
}

function isConflict(error) {
  return error.CancellationReasons?.some((each) => each.Code === "TransactionConflict");
}

export async function countWithoutARetry(owner) {
  await db.transactWrite({ TransactItems: [{ Put: row(owner, { sk: randomUUID() }) }, ...oneMore(owner)] });
}

export async function subtractByStatement(owner, amount) {
  const Statement = "UPDATE shop SET balance = balance - ? WHERE pk = ? AND sk = '-'";
  await db.executeTransaction({ TransactStatements: [{ Statement, Parameters: [amount, owner] }] });
}

export async function countOrRespondWith500(owner) {
  try {
    await db.transactWrite({ TransactItems: oneMore(owner) });
  } catch {
    return { statusCode: "500" };
  }
  return { statusCode: "200" };
}

export async function countOrWrapAnyError(owner) {
  try {
    await db.transactWrite({ TransactItems: oneMore(owner) });
  } catch (cause) {
    throw new Refused("the order was not stored", { cause });
  }
}

export async function countOrRespondWith409(owner) {
  try {
    await db.transactWrite({ TransactItems: oneMore(owner) });
  } catch (error) {
    return { statusCode: isConflict(error) ? "409" : "500" };
  }
  return { statusCode: "200" };
}

export async function countOrWrapAConflict(owner) {
  try {
    await db.transactWrite({ TransactItems: oneMore(owner) });
  } catch (cause) {
    throw cause.name === CANCELED ? new Refused("the order was not stored", { cause }) : cause;
  }
}

export async function countForACaller(owner) {
  await db.transactWrite({ TransactItems: oneMore(owner) });
}

export async function countWithARetry(owner) {
  for (let attempt = 0; attempt < 5; attempt++) {
    try {
      return await countForACaller(owner);
    } catch (error) {
      if (!isConflict(error)) throw error;
    }
    await sleep(50 * 2 ** attempt);
  }
  throw new Refused("the order was not stored");
}

export async function countTheMessagesOfAQueue(owner, event) {
  for (const _ of event.Records) await db.transactWrite({ TransactItems: oneMore(owner) });
}

export async function raiseAVersionInATransaction(owner, seen) {
  const update = change(owner, "SET revision = revision + :one", { one: 1, seen });
  await db.transactWrite({ TransactItems: [{ Update: { ...update, ConditionExpression: "revision = :seen" } }] });
}

export async function createTwoItemsAtOnce(owner) {
  await db.transactWrite({ TransactItems: ["a", "b"].map((sk) => ({ Put: { ...row(owner, { sk }), ...IF_NEW } })) });
}
