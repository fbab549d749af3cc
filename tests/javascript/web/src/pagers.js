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
