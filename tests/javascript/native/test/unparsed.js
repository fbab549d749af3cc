import assert from "node:assert";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { never } from "../src/unparsed.js";
import { test } from "./runner.js";

test("loads", async () => {
  assert.equal(never.name, "never");
  await new DynamoDB().scan({ TableName: "notes" });
});
