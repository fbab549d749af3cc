"""Chaos repeats the calls of an early SDK v3, whose retry strategies and document commands work differently."""

import json
import re

import pytest

from javascript.workspace import PROJECT, Project, npm
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

PINS = [f"@aws-sdk/{name}-dynamodb@3.23.0" for name in ("client", "lib", "util")]
APP = """
const { DynamoDB } = require("@aws-sdk/client-dynamodb");
const { DynamoDBDocument } = require("@aws-sdk/lib-dynamodb");

const add = (id) => ({
  TableName: "notes",
  Key: { id: { S: id } },
  UpdateExpression: "ADD cents :n",
  ExpressionAttributeValues: { ":n": { N: "5" } },
});
const standard = new DynamoDB({});
const adaptive = new DynamoDB({ retryMode: "adaptive" });
const documents = DynamoDBDocument.from(standard);

exports.deposit = async (id) => {
  await standard.updateItem(add(id)); // twice
};
exports.reward = async (id) => {
  await adaptive.updateItem(add(id)); // twice
};
exports.refund = async (id) => {
  await documents.update({ ...add(id), Key: { id }, ExpressionAttributeValues: { ":n": 5 } }); // twice
};
"""
TESTS = """
const bank = require("./bank.js");

test("deposit", () => bank.deposit("ada"));
test("reward", () => bank.reward("bob"));
test("refund", () => bank.refund("cy"));
"""


@pytest.mark.soak
def test_the_calls_of_an_early_sdk_are_repeated_with_its_retries(workspace, tmp_path):
    project = Project(workspace, tmp_path)
    settings = {
        "trinamo": {"init": str(PROJECT / "tables.json")},
        "jest": {"setupFilesAfterEnv": ["trinamo/jest"]},
    }
    for name, text in {"package.json": json.dumps(settings), "bank.js": APP, "bank.test.js": TESTS}.items():
        (project.folder / name).write_text(text, encoding="utf-8")
    npm(project.folder, "install", "--no-audit", "--no-fund", "--ignore-scripts", "--prefer-offline", *PINS)
    flags = "--chaos-only", "lost_answer", "--chaos-runs", "2"
    output = project.run("trinamo", "run", *flags, "--", "jest", status=1)
    faulty = {str(number) for number, line in enumerate(APP.splitlines(), 1) if line.endswith("// twice")}
    assert set(re.findall(r"^bank.js:(\d+): confirmed", output, re.MULTILINE)) == faulty, output
    assert "3 request sites in 1 extra execution" in output
