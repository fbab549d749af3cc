// The same handler as app.py.
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";

const db = DynamoDBDocument.from(new DynamoDB({}));

export async function handler({ Records: records }) {
  const table = records[0].eventSourceARN.split("/")[1];
  const keys = records.map((record) => record.dynamodb.Keys.id.S);
  await db.update({
    TableName: "calls",
    Key: { id: table },
    UpdateExpression: "SET batches = list_append(if_not_exists(batches, :none), :keys)",
    ExpressionAttributeValues: { ":none": [], ":keys": [keys.join(" ")] },
  });
  const bad = records.find((_, at) => keys[at].startsWith("bad"));
  if (!bad || (await db.get({ TableName: "calls", Key: { id: "repaired" } })).Item) return null;
  if (table === "partial") return { batchItemFailures: [{ itemIdentifier: bad.dynamodb.SequenceNumber }] };
  throw new Error("no price");
}
