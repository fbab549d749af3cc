import { db, Refused, row, under } from "./common.js";

function keysOf(owner, sksByTable) {
  const keys = Object.entries(sksByTable).map(([table, sks]) => [
    table,
    { Keys: [...sks].map((sk) => ({ pk: owner, sk })), ConsistentRead: true },
  ]);
  return { RequestItems: Object.fromEntries(keys) };
}

function itemsOf(response) {
  if (Object.keys(response.UnprocessedKeys).length) throw new Refused("the order was not stored");
  return Object.values(response.Responses).flat();
}

async function selectInChunks(owner, size) {
  const Statement = "SELECT * FROM catalog WHERE pk = ? AND sk = ?";
  const chunks = [];
  let cursor;
  do {
    const page = await db.query(under(owner, cursor));
    const statements = page.Items.map((item) => ({ Statement, Parameters: [owner, item.sk] }));
    while (statements.length) chunks.push(statements.splice(0, size));
    cursor = page.LastEvaluatedKey;
  } while (cursor);
  return chunks;
}

export async function weighByPosition(owner) {
  const items = itemsOf(await db.batchGet(keysOf(owner, { shop: "ab" })));
  return items.reduce((sum, item, index) => sum + item.price * [3, 1][index], 0);
}

export async function weighByKey(owner) {
  const items = itemsOf(await db.batchGet(keysOf(owner, { shop: "ab" })));
  return items.reduce((sum, item) => sum + item.price * { a: 3, b: 1 }[item.sk], 0);
}

export async function sumFloats(owner) {
  const items = itemsOf(await db.batchGet(keysOf(owner, { shop: "abc" })));
  const total = items.reduce((sum, item) => sum + { a: 0.1, b: 0.2, c: 0.3 }[item.sk], 0);
  return { number: total, text: String(total) };
}

export async function joinInAnyOrder(owner) {
  const items = itemsOf(await db.batchGet(keysOf(owner, { shop: "ab" })));
  return items.map((item) => item.sk).join(", ");
}

export async function listInTheShop(owner) {
  await db.put(row(owner, { sk: "a", price: 1 }));
}

export async function padOnlyTwoEmptyTables(owner) {
  const items = itemsOf(await db.batchGet(keysOf(owner, { shop: "a", catalog: "a" })));
  return items.length ? items.map((item) => item.price).sort((one, other) => one - other) : [null, null];
}

export async function sendAHundredStatements(owner) {
  for (const Statements of await selectInChunks(owner, 100)) await db.batchExecuteStatement({ Statements });
}

export async function sendFewStatements(owner) {
  for (const Statements of await selectInChunks(owner, 25)) await db.batchExecuteStatement({ Statements });
}

export async function putPairs(owner, pairs) {
  const puts = [...new Map(pairs)].map(([sk, price]) => ({ PutRequest: { Item: { pk: owner, sk, price } } }));
  if (!puts.length || puts.length > 25) throw new Refused("the order was not stored");
  const response = await db.batchWrite({ RequestItems: { shop: puts } });
  if (response.UnprocessedItems.shop) throw new Refused("the order was not stored");
}
