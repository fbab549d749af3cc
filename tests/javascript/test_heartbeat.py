"""A `Date` among a call's arguments is the test's choice, so it is data however small its step is."""

import json

import pytest

from javascript.test_held_locks import TABLE
from javascript.workspace import Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

APP = """
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";

export const db = DynamoDBDocument.from(new DynamoDBClient({}));
const TableName = "tills";

export async function beat({ id, moment }) {
  for (;;) {
    const { Item } = await db.get({ TableName, Key: { id }, ConsistentRead: true });
    const lock = { ConditionExpression: "seq = :old", ExpressionAttributeValues: { ":old": Item.seq } };
    try {
      await db.put({ TableName, Item: { id, seen: moment.toISOString(), seq: Item.seq + 1 }, ...lock });
      return;
    } catch (error) {
      if (error.name !== "ConditionalCheckFailedException") throw error;
    }
  }
}
"""
TESTS = """
import { beat, db } from "./app.js";

test("beat", async () => {
  await db.put({ TableName: "tills", Item: { id: "north", seen: "2030-01-03T10:00:00.000Z", seq: 4 } });
  await beat({ id: "north", moment: new Date("2030-01-03T10:00:05Z") });
});
"""


def test_a_heartbeat_may_retry_under_an_optimistic_lock(workspace, tmp_path):
    files = {
        "app.js": APP,
        "app.test.js": TESTS,
        "tills.json": json.dumps(TABLE),
        "vitest.config.mjs": 'export default { test: { globals: true, setupFiles: ["trinamo/vitest"] } };',
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    project = Project(workspace, tmp_path)
    project.configure(init="tills.json")
    output = project.run("trinamo", "run", "--chaos", "--chaos-only", "lost_answer", "--", "vitest", "run")
    assert "repeating the calls of 1 test" in output
    assert "trinamo: no findings" in output
