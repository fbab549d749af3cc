import assert from "node:assert";
import { execFileSync } from "node:child_process";
import { ids } from "../src/notes.js";
import { test } from "./runner.js";

const WRITE = `new (require("@aws-sdk/client-dynamodb").DynamoDB)().putItem({ TableName: "notes", Item: { id: { S: "b" } } })`;

test("idle", () => {});
test("child", () => void execFileSync("node", ["-e", WRITE]));
test("reads", async () => assert.deepEqual(await ids(), ["init"]));
