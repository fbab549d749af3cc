"""The same handlers under pytest, Vitest and Jest. Each has a twin that gets no finding."""

import json
import re
import sys
from pathlib import Path

import pytest

import warm
from bugs.chaos.corpus.running import SARIF, _finish, _run_javascript, _start_pytest
from bugs.chaos.deployment.deploying import allow, function, indexed, table
from javascript.conftest import workspace  # noqa: F401 - a fixture
from templates.declaring import Project

pytestmark = pytest.mark.slow

PYTHON = """\
import os, boto3
def handler(event):
    books = boto3.resource("dynamodb").Table(os.environ["BOOKS"])
    try:
        books.put_item(Item={"isbn": "1", "author": "a", "title": "t"})
    except Exception:
        books.delete_item(Key={"isbn": "1"})
        raise
    found = books.query(IndexName="by-author", KeyConditionExpression="author = :a", ExpressionAttributeValues={":a": "a"})
    return [each["FIELD"] for each in found["Items"]]
def count():
    return boto3.resource("dynamodb").Table(os.environ["BOOKS"]).scan()["Count"]
"""
PYTEST = """
import os, pytest
from unittest.mock import patch
from src import faulty, right
pytestmark = [pytest.mark.dynamodb(tables=["tables.json"]), pytest.mark.parametrize("app", [faulty, right])]
@patch.dict(os.environ, BOOKS="local")
def test_handler(app, dynamodb_url):
    assert app.handler({})
@pytest.mark.flaky
@patch.dict(os.environ, BOOKS="local")
def test_that_chaos_does_not_repeat(app, dynamodb_url):
    assert app.count() == 0
"""
JAVASCRIPT = """\
IMPORT
const db = new DynamoDB({}), traced = (inner) => (event) => inner(event);
EXPORT handler = traced(async (event) => {
  const TableName = process.env.BOOKS, Key = { isbn: { S: "1" } };
  try { await db.putItem({ TableName, Item: { ...Key, author: { S: "a" }, title: { S: "t" } } }); }
  catch (error) {
    await db.deleteItem({ TableName, Key });
    throw error; }
  const found = await db.query({ TableName, IndexName: "by-author", KeyConditionExpression: "author = :a", ExpressionAttributeValues: { ":a": { S: "a" } } });
  return found.Items.map((each) => each.FIELD.S); });
async function scan() {
  return (await db.scan({ TableName: process.env.BOOKS })).Count; }
EXPORT count = traced(scan);
"""
JAVASCRIPT_TEST = """
process.env.BOOKS = "local";
for (const [name, app] of Object.entries({ faulty, right })) {
  test(`handler ${name}`, async () => { expect(await app.handler({})).toHaveLength(1); });
  test(`count ${name}`, async () => { expect(await app.count()).toBe(0); });
}
"""


def write(folder, suffix, code, files):
    resources = {"Books": table(TableName=None, **indexed(projection="KEYS_ONLY"))}
    for name, actions, field in ("faulty", "PutItem Query", "title"), ("right", "*", "isbn"):
        files[f"src/{name}.{suffix}"] = code.replace("FIELD", field)
        for handler in "handler", "count":
            resources[name + handler] = function(allow(actions, "*"), Handler=f"{name}.{handler}")
    shared = {"Function": {"Environment": {"Variables": {"BOOKS": {"Ref": "Books"}}}}}
    Project(
        folder,
        files
        | {
            "template.json": {"Globals": shared, "Resources": resources},
            "tables.json": {"TableName": "local"} | indexed(),
        },
    )


def assert_findings(folder, suffix, output):
    found = set()
    for each in json.loads((folder / SARIF).read_text())["runs"][0]["results"]:
        place = each["locations"][0]["physicalLocation"]
        if each["ruleId"] in ("missing_permission", "table_mismatch"):
            found.add(
                (
                    each["ruleId"],
                    each["level"],
                    place["artifactLocation"]["uri"],
                    place["region"]["startLine"],
                )
            )
    lines = {7: "missing_permission", 9: "table_mismatch", 12: "missing_permission"}
    assert found == {(kind, "error", f"src/faulty.{suffix}", line) for line, kind in lines.items()}, output
    assert re.search(
        r"deployment: checked (\d+) of \1 request sites against a role in template.json\n", output
    ), output


def test_pytest_checks_error_paths_projections_and_calls_that_are_not_repeated(tmp_path):
    write(tmp_path, "py", PYTHON, {"pytest.ini": "[pytest]\n", "test_app.py": PYTEST})
    _, output = _finish(_start_pytest(tmp_path, chaos=True))
    assert_findings(tmp_path, "py", output)


EXEMPT = """
@pytest.mark.dynamodb_chaos(exempt=True)
@patch.dict(os.environ, BOOKS="local")
def test_exempt(app, shared):
    with open("runs", "a") as file:
        file.write("x")
    faulty.handler({})
    faulty.count()
@patch.dict(os.environ, BOOKS="local")
def test_later(app, shared):
    right.handler({})
@pytest.fixture(scope="module")
def shared():
    import boto3, json, moto
    with moto.mock_aws():
        boto3.client("dynamodb").create_table(**json.load(open("tables.json")))
        yield
"""


def test_an_exempt_test_runs_once_although_it_lacks_a_permission(tmp_path):
    head = PYTEST.split("pytestmark")[0] + 'pytestmark = pytest.mark.parametrize("app", [faulty])'
    write(tmp_path, "py", PYTHON, {"pytest.ini": "[pytest]\n", "test_app.py": head + EXEMPT})
    _, output = _finish(_start_pytest(tmp_path, chaos=True))
    assert "index_lag at" in output, output  # so the later test ran again
    assert (tmp_path / "runs").read_text() == "x"


def test_trinamo_run_passes_the_chosen_template_on_to_pytest(tmp_path):
    write(
        tmp_path,
        "py",
        PYTHON,
        {"pytest.ini": "[pytest]\ndynamodb_deployment = none\n", "test_app.py": PYTEST},
    )
    flags = [
        "--chaos-only",
        "missing_permission,table_mismatch",
        "--deployment",
        "template.json",
        "--sarif",
        SARIF,
    ]
    command = [
        Path(sys.executable).with_name("trinamo"),
        "run",
        "-v",
        *flags,
        "--",
        sys.executable,
        "-m",
        "pytest",
        "-q",
    ]
    done = warm.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert_findings(tmp_path, "py", done.stdout + done.stderr)


def test_trinamo_run_passes_its_parameters_on_to_pytest(tmp_path):
    write(tmp_path, "py", PYTHON, {"pytest.ini": "[pytest]\n", "test_app.py": PYTEST})
    path = tmp_path / "template.json"
    template = json.loads(path.read_text().replace('"dynamodb:*"', '{"Ref": "Allowed"}'))
    template["Parameters"] = {"Allowed": {"Type": "String", "Default": "dynamodb:GetItem"}}
    path.write_text(json.dumps(template))
    flags = f"--init tables.json --parameter Allowed=dynamodb:* --sarif {SARIF}"
    flags += " --chaos-only missing_permission,table_mismatch"
    command = [Path(sys.executable).with_name("trinamo"), "run", "-v", *flags.split(), "--"]
    command += [sys.executable, "-m", "pytest", "-q"]
    done = warm.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert_findings(tmp_path, "py", done.stdout + done.stderr)


@pytest.mark.parametrize("runner", [pytest.param("vitest", marks=pytest.mark.soak), "jest"])
def test_javascript_gets_the_same_findings(tmp_path, workspace, runner):  # noqa: F811 - the fixture
    load = 'import {} from "{}";' if runner == "vitest" else 'const {} = require("{}");'
    export, whole = ("export const ", "* as ") if runner == "vitest" else ("exports.", "")
    code = JAVASCRIPT.replace("IMPORT", load.format("{ DynamoDB }", "@aws-sdk/client-dynamodb")).replace(
        "EXPORT ", export
    )
    files = {
        "package.json": {
            "trinamo": {"init": "tables.json"},
            "jest": {"setupFilesAfterEnv": ["trinamo/jest"]},
        },
        "vitest.config.mjs": 'export default { test: { globals: true, setupFiles: ["trinamo/vitest"] } };',
        "app.test.js": "".join(load.format(whole + each, f"./src/{each}.js") for each in ("faulty", "right"))
        + JAVASCRIPT_TEST,
    }
    write(tmp_path, "js", code, files)
    _, output = _run_javascript(tmp_path, runner, workspace, chaos=True)
    assert_findings(tmp_path, "js", output)


BRANCHING = """\
import os, boto3
def handler(steps):
    books = boto3.resource("dynamodb").Table(os.environ["BOOKS"])
    books.put_item(Item={"isbn": "1", "author": "a", "title": "t"})
    found = books.query(IndexName="by-author", KeyConditionExpression="author = :a", ExpressionAttributeValues={":a": "a"})
    if steps > 0:
        books.get_item(Key={"isbn": "2"})
    if steps > 1:
        books.get_item(Key={"isbn": found["Items"][0]["FIELD"]})
"""


def test_projection_is_tried_on_each_path_through_a_handler(tmp_path):
    tests = PYTEST.partition("    assert")[0] + "    for steps in range(3):\n        app.handler(steps)\n"
    write(tmp_path, "py", BRANCHING, {"pytest.ini": "[pytest]\n", "test_app.py": tests})
    _, output = _finish(_start_pytest(tmp_path, chaos=True))
    assert re.findall(r"(?m)^(\S+): .*\[table_mismatch\]$", output) == ["src/faulty.py:5"], output


LOOKUP = """\
import os, time, boto3
def handler(event):
    books = boto3.resource("dynamodb").Table(os.environ["BOOKS"])
    loan = books.get_item(Key={"isbn": "1"}, ConsistentRead=True)["Item"]
    return loan["reader"] if "FIELD" == "title" or loan["due"] > time.time() else None
"""
LOOKUP_TEST = """\
    import boto3, time
    boto3.resource("dynamodb").Table("local").put_item(Item={"isbn": "1", "reader": "ann", "due": int(time.time()) + 900})
    assert app.handler({}) == "ann"
"""


def test_expired_item_uses_the_ttl_that_only_the_template_has(tmp_path):
    tests = PYTEST.partition("    assert")[0] + LOOKUP_TEST
    settings = "[pytest]\naddopts = --dynamodb-chaos-only=expired_item\n"
    write(tmp_path, "py", LOOKUP, {"pytest.ini": settings, "test_app.py": tests})
    template = json.loads((tmp_path / "template.json").read_text())
    template["Resources"]["Books"]["Properties"]["TimeToLiveSpecification"] = {
        "AttributeName": "due",
        "Enabled": True,
    }
    (tmp_path / "template.json").write_text(json.dumps(template))
    _, output = _finish(_start_pytest(tmp_path, chaos=True))
    assert re.findall(r"(?m)^(\S+): advice: .*\[expired_item\]$", output) == ["src/faulty.py:4"], output


RETRYING = """\
import os, boto3
def handler(event):
    books = boto3.resource("dynamodb").Table(os.environ["BOOKS"])
    while True:
        try:
            return books.put_item(Item={"isbn": os.urandom(8).hex()}, ConditionExpression="attribute_not_exists(isbn)")
        except books.meta.client.exceptions.ConditionalCheckFailedException:
            continue
"""


def test_loop_that_retries_a_failed_condition_is_no_unfinished_check(tmp_path):
    tests = PYTEST.partition("@pytest.mark.flaky")[0]
    write(tmp_path, "py", RETRYING, {"pytest.ini": "[pytest]\n", "test_app.py": tests})
    _, output = _finish(_start_pytest(tmp_path, chaos=True))
    assert "chaos examined 2 tests" in output
    assert "did not finish" not in output
