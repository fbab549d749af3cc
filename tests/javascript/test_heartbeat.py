"""A time that the test has chosen is data, however small its step is. A tick of the machine's clock is not."""

import json

import pytest

from javascript.test_held_locks import TABLE
from javascript.workspace import Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

COMMAND = ("trinamo", "run", "--chaos", "--chaos-only", "lost_answer", "--", "vitest", "run")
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
CHOSEN_TIMES = {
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
}
TICK = """
  await store(Math.floor(Date.now() / 1000 - 1) * 1000);
  await beatNow("north");"""


@pytest.mark.parametrize("source", CHOSEN_TIMES)
def test_a_heartbeat_may_retry_under_an_optimistic_lock(workspace, tmp_path, source):
    output = project_of(workspace, tmp_path, CHOSEN_TIMES[source]).run(*COMMAND)
    assert "repeating the calls of 1 test" in output
    assert "trinamo: no findings" in output


def test_a_tick_hides_no_counter_that_is_retried(workspace, tmp_path):
    output = project_of(workspace, tmp_path, TICK).run(*COMMAND, status=1)
    assert "the code applied the change again" in " ".join(output.split())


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
