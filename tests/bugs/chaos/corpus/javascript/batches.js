import { randomUUID } from "node:crypto";
import { db, Refused, sleep } from "./common.js";

function puts(owner) {
  return { shop: ["a", "b"].map((title) => ({ PutRequest: { Item: { pk: owner, sk: randomUUID(), title } } })) };
}

function keys(owner) {
  return { shop: { Keys: ["a", "b"].map((sk) => ({ pk: owner, sk })), ConsistentRead: true } };
}

function prices(response) {
  return (response.Responses.shop ?? []).reduce((sum, item) => sum + item.price, 0);
}

async function write(requests) {
  const unprocessed = (await db.batchWrite({ RequestItems: requests })).UnprocessedItems;
  return unprocessed.shop ?? [];
}

export async function writeOnce(owner) {
  await db.batchWrite({ RequestItems: puts(owner) });
}

export async function resendOnlyOnce(owner) {
  const unprocessed = (await db.batchWrite({ RequestItems: puts(owner) })).UnprocessedItems;
  if (unprocessed.shop) await db.batchWrite({ RequestItems: unprocessed });
}

export async function ignoreWhatAHelperReturns(owner) {
  await write(puts(owner));
}

export async function returnWhatIsLeft(owner) {
  return (await write(puts(owner))).length;
}

export async function resendWithBackoff(owner) {
  let unprocessed = puts(owner);
  for (let attempt = 0; attempt < 5; attempt++) {
    unprocessed = (await db.batchWrite({ RequestItems: unprocessed })).UnprocessedItems;
    if (!unprocessed.shop) return;
    await sleep(50 * 2 ** attempt);
  }
  throw new Refused("the order was not stored");
}

export async function readOnce(owner) {
  return prices(await db.batchGet({ RequestItems: keys(owner) }));
}

export async function keepTheLastPart(owner) {
  let unprocessed = keys(owner);
  let response;
  while (unprocessed.shop) {
    response = await db.batchGet({ RequestItems: unprocessed });
    unprocessed = response.UnprocessedKeys;
  }
  return prices(response);
}

export class Basket {
  async readAllParts(owner, unprocessed = keys(owner)) {
    const response = await db.batchGet({ RequestItems: unprocessed });
    const left = response.UnprocessedKeys;
    return prices(response) + (left.shop ? await this.readAllParts(owner, left) : 0);
  }
}

export async function readMissingItemsOnce(owner) {
  return prices(await db.batchGet({ RequestItems: keys(owner) }));
}

export async function readOneItemOnce(owner) {
  return prices(await db.batchGet({ RequestItems: keys(owner) }));
}

export async function readOneItemUntilDone(owner) {
  let total = 0;
  for (let unprocessed = keys(owner); Object.keys(unprocessed).length; ) {
    const response = await db.batchGet({ RequestItems: unprocessed });
    total += prices(response);
    unprocessed = response.UnprocessedKeys;
  }
  return total;
}
