// With "isolation": "file". The trigger of the import is still polling when the runner wants to end.
import assert from "node:assert";
import { test } from "node:test";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { triggers } from "trinamo";

const db = new DynamoDB({});
await db.updateTable({ TableName: "notes", StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } });
const seen = [];
await triggers.add("notes", () => void seen.push("file"));

for (const id of ["first", "second"]) {
  test(id, async () => {
    seen.length = 0;
    await triggers.add("notes", () => void seen.push(id));
    await db.putItem({ TableName: "notes", Item: { id: { S: id } } });
    await triggers.caughtUp();
    assert.deepEqual(seen.sort(), ["file", id]);
  });
}
