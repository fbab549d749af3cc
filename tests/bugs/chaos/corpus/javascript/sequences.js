import { FAILED, IF_NEW, Refused, at, change, db, indexed, load, row, under } from "./common.js";

function _keys(owner, sks = ["a", "b"]) {
  return { RequestItems: { shop: { Keys: sks.map((sk) => ({ pk: owner, sk })), ConsistentRead: true } } };
}

function _complete(response) {
  if (response.UnprocessedKeys.shop) throw new Refused("the order was not stored");
  return response.Responses.shop;
}

function _shown(page) {
  return { price: page.Items.reduce((sum, item) => sum + item.price, 0), cursor: page.LastEvaluatedKey?.sk ?? null };
}

export async function createInTwoSteps(owner) {
  await db.put({ ...row(owner, {}), ...IF_NEW });
  await db.put(row(owner, { sk: "wallet" }));
}

export async function createTheGuardedItemLast(owner) {
  await db.put(row(owner, { sk: "wallet" }));
  await db.put({ ...row(owner, {}), ...IF_NEW });
}

export async function pairByPosition(owner) {
  const items = _complete(await db.batchGet(_keys(owner)));
  return Object.fromEntries(items.map((item, index) => ["ab"[index], item.price]));
}

export async function pairAfterSorting(owner) {
  const items = _complete(await db.batchGet(_keys(owner))).sort((one, other) => one.sk.localeCompare(other.sk));
  return Object.fromEntries(items.map((item, index) => ["ab"[index], item.price]));
}

export async function pairByKey(owner) {
  return Object.fromEntries(_complete(await db.batchGet(_keys(owner))).map((item) => [item.sk, item.price]));
}

export async function padOnlyAnEmptyBatch(owner) {
  const items = _complete(await db.batchGet(_keys(owner))).sort((one, other) => one.sk.localeCompare(other.sk));
  return items.length ? items.map((item) => item.price) : [null, null];
}

export async function padOnlyTheFirstBatch(owner) {
  const prices = [];
  for (const sk of ["a", "b"]) {
    prices.push(..._complete(await db.batchGet(_keys(owner, [sk]))).map((item) => item.price));
    if (!prices.length) prices.push(null);
  }
  return prices;
}

export async function padEachKey(owner) {
  const items = _complete(await db.batchGet(_keys(owner)));
  return ["a", "b"].map((sk) => items.find((item) => item.sk === sk)?.price ?? null);
}

export async function listTheExistingItems(owner) {
  const items = _complete(await db.batchGet(_keys(owner)));
  return items.map((item) => item.price).sort();
}

export async function createBlindly(owner) {
  await db.put(row(owner, { title: "Dr" }));
  return { statusCode: "201" };
}

export async function issueATicket(owner) {
  await db.put(row(owner, { title: "Dr" }));
}

export async function checkATicket(owner) {
  const { Item } = await db.get(at(owner));
  if (!Item) throw new Refused("no record for this customer");
  return Item.title;
}

export async function checkATicketConsistently(owner) {
  const item = await load(owner);
  if (!item) throw new Refused("no record for this customer");
  return item.title;
}

export async function pageWithHalfAKey(owner, cursor) {
  return _shown(await db.query(under(owner, cursor && { sk: cursor })));
}

export async function pageWithTheWholeKey(owner, cursor) {
  return _shown(await db.query(under(owner, cursor && { pk: owner, sk: cursor })));
}

export async function removeIfTheIndexIsEmpty(owner) {
  if ((await db.query({ ...indexed(owner), Limit: 1 })).Count) throw new Refused("the name is taken");
  await db.delete(at(owner));
}

export async function spendAfterACheck(owner, amount) {
  if ((await load(owner)).balance < amount) throw new Refused("no credit for this order");
  await db.transactWrite({ TransactItems: [{ Update: change(owner, "SET balance = balance - :amount", { amount }) }] });
}

export async function spendWithACondition(owner, amount) {
  if ((await load(owner)).balance < amount) throw new Refused("no credit for this order");
  const update = change(owner, "SET balance = balance - :amount", { amount });
  await db.transactWrite({ TransactItems: [{ Update: { ...update, ConditionExpression: "balance >= :amount" } }] });
}

export async function skipWhatWasBegun(owner) {
  try {
    await db.put({ ...row(owner, {}), ...IF_NEW });
  } catch (error) {
    if (error.name === FAILED) return;
    throw error;
  }
  await db.put(row(owner, { sk: "wallet" }));
}
