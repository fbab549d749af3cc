"""A setup hook that misses the data of an earlier test gets the hint about `isolation`, under each runner that has suites."""

import re

import pytest

from javascript.test_register import RUNNERS
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

COMMANDS = {
    "mocha": (RUNNERS["mocha"], "const beforeAll = before;"),
    "node:test": (RUNNERS["node:test"], 'const { describe, it, before: beforeAll } = require("node:test");'),
    "jest": (("jest",), ""),
    "vitest": (("vitest", "run"), ""),
}
SUITE = """
const db = new (require("@aws-sdk/client-dynamodb").DynamoDB)({});
const item = (id) => ({ TableName: "notes", Key: { id: { S: id } } });
const touch = (id) => db.updateItem({ ...item(id), ConditionExpression: "attribute_exists(id)" });

describe("first", () => { it("writes", () => db.updateItem(item("draft"))); });
for (const id of ["unknown", "draft"]) {
  describe(id, () => {
    beforeAll(() => touch(id));
    it("passes", () => {});
  });
}
"""


@pytest.mark.parametrize("runner", COMMANDS)
def test_only_the_hook_that_misses_earlier_data_gets_the_hint(project, server, runner):
    command, prelude = COMMANDS[runner]
    (project.folder / "hooks.test.js").write_text(prelude + SUITE)
    status = 2 if runner == "mocha" else 1
    output = project.run(*command, "hooks.test.js", status=status, TRINAMO_URL=server.url)
    hints = re.findall(r'a hook of ".* > (\w+)" failed, and asked for data that ".* > (\w+)" wrote', output)
    assert hints == [("draft", "writes")], output
