"""A run that passes without a verdict does not empty the baseline."""

import sys

import pytest

from testing.fresh_project import python_run, write

pytestmark = pytest.mark.slow

APP = """
def store(client):
    client.put_item(TableName="ships", Item={"id": {"S": "a"}})
"""
SUITE = """
import boto3, app, tables

def test_store(dynamodb_url):
    (client := boto3.client("dynamodb")).create_table(**tables.table("ships"))
    app.store(client)
"""
BASELINE = """{"version": 1, "findings": [
    {"path": "app.py", "function": "store", "code": "", "occurrence": 0, "kind": "race", "caller": ""}]}"""
FLAGS = "chaos", "chaos-budget=0.000001", "baseline=known.json", "update-baseline"
COMMANDS = {
    "pytest": ["pytest", *(f"--dynamodb-{each}" for each in FLAGS)],
    "run": [
        "trinamo.cli.main",
        "run",
        *(f"--{each}" for each in FLAGS),
        "--",
        sys.executable,
        "-m",
        "pytest",
    ],
}


@pytest.mark.parametrize("command", COMMANDS)
def test_a_budget_that_ends_before_any_check_keeps_the_baseline(tmp_path, command):
    write(tmp_path, {"app.py": APP, "test_app.py": SUITE, "known.json": BASELINE})
    output = python_run(tmp_path, "-m", *COMMANDS[command])
    assert (tmp_path / "known.json").read_text() == BASELINE, output
    assert "because nothing was examined" in output, output
    assert "error:" not in output, output
