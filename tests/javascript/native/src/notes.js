import { DynamoDB } from "@aws-sdk/client-dynamodb";

const db = new DynamoDB({ useFipsEndpoint: true, useDualstackEndpoint: true });
const note = (id) => ({ TableName: "notes", Key: { id: { S: id } } });
const ONE_MORE = { UpdateExpression: "ADD stars :one", ExpressionAttributeValues: { ":one": { N: "1" } } };

export const add = (id) => db.updateItem(note(id));
export const stars = async (id) => (await db.getItem({ ...note(id), ConsistentRead: true })).Item.stars.N;
export const ids = async () => (await db.scan({ TableName: "notes" })).Items.map(({ id }) => id.S).sort();

export async function star(id) {
  await db.updateItem({ ...note(id), ...ONE_MORE, ConditionExpression: "attribute_exists(id)" });
}
