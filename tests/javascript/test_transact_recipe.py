"""The helper that a report tells JavaScript users to import."""

import pytest

from javascript.workspace import PROJECT, Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

TESTS = """
import assert from "node:assert";
import { test } from "node:test";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";
import { faults } from "trinamo";
import { retryConflicts, transact } from "trinamo/transact";

const db = DynamoDBDocument.from(new DynamoDB({ maxAttempts: 1 }));
const note = { TableName: "notes", Key: { id: "a" } };
const add = { ...note, UpdateExpression: "ADD n :one", ExpressionAttributeValues: { ":one": 1 } };
const mark = { TableName: "notes", Item: { id: "marker" }, ConditionExpression: "attribute_not_exists(id)" };
const sum = async () => (await db.get({ ...note, ConsistentRead: true })).Item.n;

for (const verb of ["lostAnswer", "dropReply", "throttle", "transactionConflict"]) {
  test(`applied once after ${verb}`, async () => {
    await faults[verb]({ operation: "TransactWriteItems", count: 2 });
    await transact(db, [{ Update: add }]);
    assert.equal(await sum(), 1);
  });
}

test("names the failed condition", async () => {
  await transact(db, [{ Update: add }, { Put: mark }]);
  await assert.rejects(transact(db, [{ Update: add }, { Put: mark }]), { name: "Rejected", failed: [1] });
  assert.equal(await sum(), 1);
});

test("gives up for an invalid request, and at its deadline", async () => {
  await assert.rejects(transact(db, [{ Update: add }, { Update: add }], 3600), { name: "ValidationException" });
  await faults.transactionConflict();
  await assert.rejects(transact(db, [{ Update: add }], 0), { name: "TransactionCanceledException" });
});

test("begins no attempt that could outlast its token", async (context) => {
  const slow = DynamoDBDocument.from(new DynamoDB({ maxAttempts: 1 }));
  const began = Date.now();
  let sent = 0;
  context.mock.method(Date, "now", () => began + sent * 200_000);
  slow.middlewareStack.add((next) => (request) => next(request).finally(() => sent++));
  await faults.lostAnswer({ operation: "TransactWriteItems", count: 5 });
  await assert.rejects(transact(slow, [{ Update: add }], 3600), { name: "InternalServerError" });
  assert.equal(sent, 2);
});

test("a plain write outlasts a conflict", async () => {
  await faults.transactionConflict({ operation: "UpdateItem", count: 2 });
  await assert.rejects(db.update(add), { name: "TransactionConflictException" });
  await retryConflicts(() => db.update(add));
  assert.equal(await sum(), 1);
});
"""

TYPED = """
import type { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";
import { Rejected, retryConflicts, transact } from "trinamo/transact";

export async function use(db: DynamoDBDocument): Promise<number> {
  await transact(db, [{ Put: { TableName: "notes", Item: { id: "a" } } }], 2);
  // @ts-expect-error
  await transact(db, [{ Putt: {} }]);
  const failed: number[] = new Rejected([0]).failed;
  return retryConflicts(async () => failed.length);
}
"""


def test_the_helper_has_types_and_loads_as_either_kind_of_module(workspace):
    project = Project(workspace, PROJECT.with_name("native"))
    files = "use.mts", "use.cts"
    for name in files:
        (project.folder / name).write_text(TYPED)
    project.run("tsc", "--strict", "--skipLibCheck", "--module", "nodenext", "--types", "node", *files)
    for name in "use.mjs", "use.cjs":
        project.run("node", name)


def test_the_helper_retries_what_is_safe_and_names_the_failed_condition(workspace):
    project = Project(workspace, PROJECT.with_name("native"))
    (project.folder / "test/transact.js").write_text(TESTS)
    assert "pass 8" in project.run("node", "--import=trinamo/register", "--test", "test/transact.js")
