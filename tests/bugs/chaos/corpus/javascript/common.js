// The clients, and the parameters that most requests share.
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";

export const db = DynamoDBDocument.from(new DynamoDBClient({}));
export const impatient = DynamoDBDocument.from(new DynamoDBClient({ maxAttempts: 1 }));
export const FAILED = "ConditionalCheckFailedException";
export const CANCELED = "TransactionCanceledException";

export const OPEN = { FilterExpression: "attribute_exists(pending)" };
export const IF_NEW = { ConditionExpression: "attribute_not_exists(pk)" };

export class Refused extends Error {}

export function values(named) {
  const entries = Object.entries(named).map(([name, value]) => [`:${name}`, value]);
  return { ExpressionAttributeValues: Object.fromEntries(entries) };
}

export function at(pk, sk = "-") {
  return { TableName: "shop", Key: { pk, sk } };
}

export function row(pk, attributes) {
  return { TableName: "shop", Item: { pk, sk: "-", ...attributes } };
}

export function change(pk, expression, named) {
  return { ...at(pk), UpdateExpression: expression, ...values(named) };
}

export function under(pk, cursor) {
  const start = cursor ? { ExclusiveStartKey: cursor } : {};
  return { TableName: "shop", KeyConditionExpression: "pk = :pk", ConsistentRead: true, ...values({ pk }), ...start };
}

export function indexed(email) {
  return { TableName: "shop", IndexName: "gsi", KeyConditionExpression: "email = :email", ...values({ email }) };
}

/** A put with an optimistic lock. */
export function successor(item, attributes) {
  const put = row(item.pk, { ...item, ...attributes, revision: item.revision + 1 });
  return { ...put, ConditionExpression: "revision = :seen", ...values({ seen: item.revision }) };
}

export function sleep(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

export async function load(pk) {
  return (await db.get({ ...at(pk), ConsistentRead: true })).Item;
}
