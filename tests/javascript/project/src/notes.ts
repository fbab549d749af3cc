// A comment that begins with @ names its line for the Python tests. The types make compiled lines differ from these.
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument, GetCommand, PutCommand, paginateScan } from "@aws-sdk/lib-dynamodb";

export interface Note {
  id: string;

  text?: string;
}

export const db = DynamoDBDocument.from(new DynamoDBClient({}));
const TableName = "notes";

function send(command: any): Promise<any> {
  return db.send(command); // @send
}

export async function add(id: string): Promise<void> {
  await send(new PutCommand({ TableName, Item: { id } })); // @add
}

export async function copy(from: string, to: string): Promise<void> {
  const { Item } = await db.send(new GetCommand({ TableName, Key: { id: from } })); // @copy-read
  await add(to); // @copy-add
  await db.put({ TableName, Item: { ...Item, id: to } }); // @copy-write
}

export async function addAll(ids: string[]): Promise<void> {
  await Promise.all(ids.map((id) => add(id)));
}

export async function checkAndCopy(to: string): Promise<void> {
  await Promise.resolve();
  await copy("init", to);
}

export async function ids(): Promise<string[]> {
  const found: string[] = [];
  for await (const page of paginateScan({ client: db, pageSize: 1 }, { TableName })) { // @pages
    found.push(...(page.Items as Note[]).map((note) => note.id));
  }
  return found.sort();
}
