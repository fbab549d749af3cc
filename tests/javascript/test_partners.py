"""An earlier call of the same test is a second caller in a race."""

import json

import pytest

from javascript.test_held_locks import TABLE
from javascript.workspace import Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

APP = """
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";

const db = DynamoDBDocument.from(new DynamoDBClient({}));
const TableName = "tills";

export async function openTill(id) {
  const { Item } = await db.get({ TableName, Key: { id }, ConsistentRead: true });
  if (Item) return Item;
  const till = { id, currency: "EUR" };
  await db.put({ TableName, Item: till });
  return till;
}

export async function setCurrency(id, currency) {
  const till = await openTill(id);
  await db.put({ TableName, Item: { ...till, currency } });
}
"""
TESTS = """
import { openTill, setCurrency } from "./app.js";

test("currency", async () => {
  await openTill("north");
  await setCurrency("north", "CHF");
});
"""


def test_a_default_that_overwrites_the_write_of_a_later_call_is_confirmed(workspace, tmp_path):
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
    command = ("trinamo", "run", "--chaos", "-v", "--chaos-only", "race", "--", "vitest", "run")
    output = " ".join(project.run(*command, status=1).split())
    assert "B, a call of setCurrency, ran after" in output
