const { DynamoDB } = require("@aws-sdk/client-dynamodb");

const db = new DynamoDB({});

// It counts a repeated record twice.
exports.handler = async function handler(event: { Records: Record<string, any>[] }) {
  const poisoned = event.Records.filter((record) => record.dynamodb.Keys.id.S === "poison");
  if (poisoned.length > 0 && !(await db.getItem({ TableName: process.env.SUMS, Key: { id: { S: "repaired" } } })).Item) {
    throw Object.assign(new Error("the batch failed"), { recordErrors: [new TypeError("the order has no total")] });
  }
  for (const record of event.Records) {
    await db.updateItem({
      TableName: process.env.SUMS,
      Key: { id: { S: record.userIdentity ? "expired" : record.eventName } },
      UpdateExpression: "ADD n :one",
      ExpressionAttributeValues: { ":one": { N: "1" } },
    });
  }
};
