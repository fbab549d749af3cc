import { at, db } from "./common.js";

export async function trustTheTtl(owner) {
  const { Item } = await db.get({ ...at(owner), ConsistentRead: true });
  return Item ? Item.title : null;
}

export async function compareTheTtl(owner) {
  const { Item } = await db.get({ ...at(owner), ConsistentRead: true });
  return Item && Item.expires > Date.now() / 1000 ? Item.title : null;
}

export async function compareAnotherTime(owner) {
  const { Item } = await db.get({ ...at(owner), ConsistentRead: true });
  return Item && Item.touched < Date.now() / 1000 ? Item.title : null;
}
