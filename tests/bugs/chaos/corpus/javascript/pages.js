import { randomUUID } from "node:crypto";
import { paginateQuery } from "@aws-sdk/lib-dynamodb";
import { at, db, OPEN, Refused, row, under } from "./common.js";

const CACHE = new WeakMap(); // chaos cannot look into it

function total(items) {
  return items.reduce((sum, item) => sum + item.price, 0);
}

export async function addEntry(owner, amount) {
  await db.put(row(owner, { sk: randomUUID(), price: amount, pending: true, notes: "n".repeat(99) }));
}

export async function sumOnePage(owner) {
  return total((await db.query(under(owner))).Items);
}

export function countOnePage(owner) {
  return db.query({ ...under(owner), Select: "COUNT" }).then((page) => page.Count);
}

export async function filterOnePage(owner) {
  return total((await db.query({ ...under(owner), ...OPEN })).Items);
}

export async function deleteOnePage(owner) {
  const { Items } = await db.query(under(owner));
  await Promise.all(Items.map((item) => db.delete(at(owner, item.sk))));
}

export async function scanAFixedTable(owner) {
  return total((await db.scan({ TableName: "catalog", ConsistentRead: true })).Items);
}

export async function filterAFixedTable(owner) {
  return total((await db.scan({ TableName: "catalog", ConsistentRead: true, ...OPEN })).Items);
}

export async function queryAFixedRange(owner) {
  return total((await db.query(under(owner))).Items);
}

export async function deleteAnEmptyRange(owner) {
  const { Items } = await db.query({ ...under(owner), TableName: "catalog" });
  for (const item of Items) await db.delete({ ...at(owner, item.sk), TableName: "catalog" });
}

export async function limitWithAFilter(owner) {
  return (await db.query({ ...under(owner), ...OPEN, Limit: 1 })).Count > 0;
}

export async function stopAtAnEmptyPage(owner) {
  const found = [];
  let cursor;
  for (;;) {
    const page = await db.query({ ...under(owner, cursor), ...OPEN });
    found.push(...page.Items);
    cursor = page.LastEvaluatedKey;
    if (!cursor || !page.Items.length) return total(found);
  }
}

export async function keepTheLastPage(owner) {
  let page;
  do {
    page = await db.query(under(owner, page?.LastEvaluatedKey));
  } while (page.LastEvaluatedKey);
  return total(page.Items);
}

export async function continueWithoutTheFilter(owner) {
  let page = await db.query({ ...under(owner), ...OPEN });
  const found = page.Items;
  while (page.LastEvaluatedKey) {
    page = await db.query(under(owner, page.LastEvaluatedKey));
    found.push(...page.Items);
  }
  return total(found);
}

export async function readAndCountAllPages(owner) {
  const found = [];
  let cursor;
  let rounds = 0;
  do {
    const page = await db.query({ ...under(owner, cursor), ...OPEN });
    found.push(...page.Items);
    cursor = page.LastEvaluatedKey;
    rounds += 1;
  } while (cursor);
  return { price: total(found), rounds };
}

export async function useThePaginator(owner) {
  let sum = 0;
  for await (const page of paginateQuery({ client: db }, under(owner))) sum += total(page.Items);
  return sum;
}

export async function returnThePosition(owner) {
  const { Items, LastEvaluatedKey: key } = await db.query({ ...under(owner), ...OPEN, Limit: 5 });
  return { price: total(Items), cursor: key ? btoa(JSON.stringify(key)) : null };
}

export async function rejectASecondPage(owner) {
  const page = await db.query(under(owner));
  if (page.LastEvaluatedKey) throw new Refused("no seat is left");
  return total(page.Items);
}

export async function takeTheTopThree(owner) {
  return total((await db.query({ ...under(owner), ScanIndexForward: false })).Items.slice(0, 3));
}

export async function fillAPageOfTwo(owner) {
  let page = await db.query(under(owner));
  const items = page.Items;
  while (items.length < 2 && page.LastEvaluatedKey) {
    page = await db.query(under(owner, page.LastEvaluatedKey));
    items.push(...page.Items);
  }
  if (!page.LastEvaluatedKey) await db.query({ ...under(owner), Limit: 1 });
  return items.slice(0, 2).length;
}

export async function checkExistence(owner) {
  return (await db.query(under(owner))).Count > 0;
}

export async function deleteUntilEmpty(owner) {
  for (;;) {
    const { Items } = await db.query(under(owner));
    if (!Items.length) return;
    for (const item of Items) await db.delete(at(owner, item.sk));
  }
}

export class Reader {
  cursor = undefined;

  async keepThePosition(owner) {
    const page = await db.query(under(owner, this.cursor));
    this.cursor = page.LastEvaluatedKey;
    return total(page.Items);
  }
}

export async function repeatAnEmptyFirstPage(owner) {
  const items = [];
  for (;;) {
    const page = await db.query(under(owner));
    items.push(...page.Items);
    if (!page.LastEvaluatedKey) return total(items);
  }
}

export async function addARole(owner) {
  await db.put(row(owner, { sk: "guest" }));
}

export async function countTheRoles(owner) {
  return (await db.query(under(owner))).Items.length;
}

export async function saveThePositionUnseen(owner) {
  const page = await db.query({ ...under(owner), ...OPEN, Limit: 5 });
  CACHE.set(db, page.LastEvaluatedKey);
  return total(page.Items);
}
