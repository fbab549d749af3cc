import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";

export const db = DynamoDBDocument.from(new DynamoDB({}));
export const range = (topic) => ({
  TableName: "posts",
  KeyConditionExpression: "topic = :t",
  FilterExpression: "attribute_not_exists(removed)",
  Limit: 500,
  ExpressionAttributeValues: { ":t": topic },
});
export const post = (id) => db.put({ TableName: "posts", Item: { topic: "tea", id } });
export async function rename(id) {
  try {
    db.put({ TableName: "posts", Item: { topic: "names", id } }); // not awaited
    return (await db.get({ TableName: "posts", Key: { topic: "tea", id } })).Item ?? "renamed";
  } catch (error) {
    return { statusCode: 500, body: error.name };
  }
}
