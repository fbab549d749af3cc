"""A heartbeat under an optimistic lock looks like a count with a time. It gets advice, wherever its time comes from."""

import json

import pytest

from javascript.test_held_locks import TABLE
from javascript.workspace import Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

COMMAND = ("trinamo", "run", "--chaos", "-v", "--chaos-only", "lost_answer", "--", "vitest", "run")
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

export async function beatNow(id) {
  await beat({ id, moment: new Date(Math.floor(Date.now() / 1000) * 1000) });
}
"""
TESTS = """
import { beat, beatNow, db } from "./app.js";

const store = (seen) => db.put({ TableName: "tills", Item: { id: "north", seen: new Date(seen).toISOString(), seq: 4 } });

test("beat", async () => {
  %s
});
"""
TIMES = {
    "an argument": """
  await store("2030-01-03T10:00:00Z");
  await beat({ id: "north", moment: new Date("2030-01-03T10:00:05Z") });""",
    "a faked date": """
  await store("2030-01-03T10:00:00Z");
  vi.useFakeTimers({ toFake: ["Date"], now: new Date("2030-01-03T10:00:01Z") });
  await beatNow("north");
  vi.useRealTimers();""",
    "a faked date that advances": """
  await store("2030-01-03T10:00:00Z");
  vi.useFakeTimers({ shouldAdvanceTime: true, now: new Date("2030-01-03T10:00:02Z") });
  await beatNow("north");
  vi.useRealTimers();""",
    "the machine's clock": """
  await store(Math.floor(Date.now() / 1000 - 1) * 1000);
  await beatNow("north");""",
}


@pytest.mark.soak_cases("an argument", "a faked date")
@pytest.mark.parametrize("source", TIMES)
def test_a_heartbeat_may_retry_under_an_optimistic_lock(workspace, tmp_path, source):
    output = " ".join(project_of(workspace, tmp_path, TIMES[source]).run(*COMMAND).split())
    assert "repeating the calls of 1 test" in output
    assert "Chaos cannot tell whether seq is a count or the version" in output


def project_of(workspace, folder, test):
    files = {
        "app.js": APP,
        "app.test.js": TESTS % test,
        "tills.json": json.dumps(TABLE),
        "vitest.config.mjs": 'export default { test: { globals: true, setupFiles: ["trinamo/vitest"] } };',
    }
    for name, text in files.items():
        (folder / name).write_text(text)
    project = Project(workspace, folder)
    project.configure(init="tills.json")
    return project
