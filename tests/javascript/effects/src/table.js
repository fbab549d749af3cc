import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";

export const db = DynamoDBDocument.from(new DynamoDBClient({}));
export const note = (id) => ({ TableName: "notes", Item: { id } });
export const puts = (ids) => ({ RequestItems: { notes: ids.map((id) => ({ PutRequest: { Item: { id } } })) } });
export const increment = (id) => ({
  TableName: "notes",
  Key: { id },
  UpdateExpression: "ADD hits :one",
  ExpressionAttributeValues: { ":one": 1 },
});
