import { ConditionalCheckFailedException, DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocumentClient, GetCommand, PutCommand, UpdateCommand } from "@aws-sdk/lib-dynamodb";

const db = DynamoDBDocumentClient.from(new DynamoDBClient({ region: "eu-west-1" }));
const TableName = process.env.STOCK_TABLE;

export async function setStock(product: string, available: number): Promise<void> {
  await db.send(new PutCommand({ TableName, Item: { product, available } }));
}

export async function available(product: string): Promise<number> {
  const { Item } = await db.send(new GetCommand({ TableName, Key: { product }, ConsistentRead: true }));
  return Item?.available ?? 0;
}

/** Reserves one unit for an order, and returns whether the order has one. A retry reserves no second unit. */
export async function reserve(product: string, order: string): Promise<boolean> {
  try {
    await db.send(
      new UpdateCommand({
        TableName,
        Key: { product },
        UpdateExpression: "ADD available :minusOne, orders :orders",
        ConditionExpression: "available > :zero AND NOT contains(orders, :order)",
        ExpressionAttributeValues: { ":minusOne": -1, ":zero": 0, ":order": order, ":orders": new Set([order]) },
        ReturnValuesOnConditionCheckFailure: "ALL_OLD",
      }),
    );
    return true;
  } catch (error) {
    if (!(error instanceof ConditionalCheckFailedException)) throw error;
    return error.Item?.orders?.SS?.includes(order) ?? false;
  }
}

/** This has a bug for chaos to find: of two deliveries at the same time, one can be lost. */
export async function restock(product: string, units: number): Promise<void> {
  await setStock(product, (await available(product)) + units);
}
