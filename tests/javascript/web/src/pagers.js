// A comment names the finding for its line.
import { paginateQuery } from "@aws-sdk/lib-dynamodb";
import { db, range } from "./table.js";

export async function firstOfPaginator() {
  for await (const page of paginateQuery({ client: db }, range("tea"))) return page.Items; // confirmed
}
export class Pager {
  #cursor;
  #page;
  async keepsCursor() {
    const page = await db.query(range("tea")); // at most advice
    this.#cursor = page.LastEvaluatedKey;
    return page.Items;
  }
  async keepsPage() {
    this.#page = await db.query(range("tea")); // at most advice
    return this.#page.Items;
  }
}
async function all(topic) {
  const items = [];
  for await (const page of paginateQuery({ client: db }, range(topic))) items.push(...page.Items); // correct
  return items;
}
export async function twiceAtOnce(topic) {
  return (await Promise.all([topic, topic].map(all))).flat();
}
