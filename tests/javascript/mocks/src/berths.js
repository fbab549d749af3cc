import { QueryCommand } from "@aws-sdk/lib-dynamodb";
import { shared } from "./client.js";

export async function berths() {
  const input = { TableName: "berths", KeyConditionExpression: "port = :p", ExpressionAttributeValues: { ":p": "Oslo" } };
  return (await shared.send(new QueryCommand(input))).Items; // short_pages
}

export async function ofClass(Client) {
  return (await new Client({}).send(new QueryCommand({ TableName: "berths", KeyConditionExpression: "port = :p", ExpressionAttributeValues: { ":p": "Oslo" } }))).Items; // short_pages
}
