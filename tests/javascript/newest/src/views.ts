import { DynamoDB } from "@aws-sdk/client-dynamodb";

// A compiler removes this type, so the lines below are right only with a source map.
type Key = {
  id: { S: string };
};

const db = new DynamoDB({});
const TableName = "views";
const ONE_MORE = { UpdateExpression: "ADD n :one", ExpressionAttributeValues: { ":one": { N: "1" } } };
const key = (id: string): Key => ({ id: { S: id } });

export async function view(id: string): Promise<number> {
  const { Item } = await db.getItem({ TableName, Key: key(id), ConsistentRead: true });
  const n = Number(Item?.n.N ?? 0) + 1;
  await db.putItem({ TableName, Item: { ...key(id), n: { N: `${n}` } } }); // reported
  return n;
}

export async function like(id: string): Promise<void> {
  await db.updateItem({ TableName, Key: key(id), ...ONE_MORE }); // reported
}

export async function share(id: string): Promise<void> {
  await db.updateItem({ TableName, Key: key(id), ...ONE_MORE }); // chaos: accept lost_answer
}
