"""The faults of one test do not change how a shared client retries in the next."""

import pytest

from javascript.workspace import PROJECT, Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

TESTS = """
import assert from "node:assert";
import { test } from "node:test";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { faults } from "trinamo";

const scan = (db) => db.scan({ TableName: "notes" }).catch((error) => error);
const attempts = async (db) => (await scan(db)).$metadata.attempts;

for (const retryMode of ["standard", "adaptive"]) {
  const db = new DynamoDB({ retryMode, maxAttempts: 2 });
  for (const turn of [1, 2]) {
    test(`${retryMode} quota ${turn}`, async () => {
      await faults.failBefore();
      assert.equal(await attempts(db), 2);
      await Promise.all(Array.from({ length: 100 }, () => scan(db)));
      assert.equal(await attempts(db), 1);
    });
  }
}

const limited = new DynamoDB({ retryMode: "adaptive", maxAttempts: 1 });
for (const turn of [1, 2]) {
  test(`rate limiter ${turn}`, async () => {
    const { rateLimiter } = await limited.config.retryStrategy();
    assert.equal(rateLimiter.enabled, false);
    await faults.throttle();
    await scan(limited);
    assert.equal(rateLimiter.enabled, true);
  });
}
"""


def test_each_test_has_its_own_quota_and_rate_limiter(workspace):
    project = Project(workspace, PROJECT.with_name("native"))
    (project.folder / "test/retries.js").write_text(TESTS)
    assert "pass 6" in project.run("node", "--import=trinamo/register", "--test", "test/retries.js")
