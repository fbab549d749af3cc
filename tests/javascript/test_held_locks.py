"""`trinamo run --chaos` also gives only advice for a race under the lock of an earlier call."""

import json

import pytest

from javascript.workspace import Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

TABLE = {
    "TableName": "tills",
    "BillingMode": "PAY_PER_REQUEST",
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
}
APP = """
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";

export const db = DynamoDBDocument.from(new DynamoDBClient({}));
const TableName = "tills";

export async function take(id) {
  await db.put({ TableName, Item: { id }, ConditionExpression: "attribute_not_exists(id)" });
}

export async function release(id) {
  await db.delete({ TableName, Key: { id } });
}
"""
HIRE = """
export async function NAME(id, clerk) {
  const { Item } = await db.get({ TableName, Key: { id }, ConsistentRead: true });
  await db.put({ TableName, Item: { id, clerks: new Set([...Item.clerks, clerk]) } });
}
"""
TESTS = """
import { db, hireUnderALock, hireWithoutALock, release, take } from "./app.js";

const seed = (id) => db.put({ TableName: "tills", Item: { id, clerks: new Set(["ann"]) } });

test("locked", async () => {
  await seed("north");
  await take("door");
  await hireUnderALock("north", "bob");
  await release("door");
});

test("unlocked", async () => {
  await seed("south");
  await take("shelf");
  await hireWithoutALock("south", "bob");
});
"""


def test_only_the_race_without_a_lock_is_confirmed(workspace, tmp_path):
    names = "hireUnderALock", "hireWithoutALock"
    files = {
        "app.js": APP + "".join(HIRE.replace("NAME", name) for name in names),
        "app.test.js": TESTS,
        "tills.json": json.dumps(TABLE),
        "vitest.config.mjs": 'export default { test: { globals: true, setupFiles: ["trinamo/vitest"] } };',
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    project = Project(workspace, tmp_path)
    project.configure(init="tills.json")
    flags = "--chaos", "--chaos-only", "race", "--sarif", "found.sarif"
    output = project.run("trinamo", "run", *flags, "--", "vitest", "run", status=1)
    results = json.loads((project.folder / "found.sarif").read_text())["runs"][0]["results"]
    levels = {result["locations"][0]["message"]["text"]: result["level"] for result in results}
    assert levels == dict(zip(names, ("warning", "error"), strict=True)), output
