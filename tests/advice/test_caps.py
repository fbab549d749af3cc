"""`growing-item` is withdrawn if the source caps the collection, although no test reaches the cap."""

import re

import pytest

from testing.fresh_project import pytest_run, python_run, write
from trinamo.advice.caps import has_cap

CAPS = [
    'values = { ":log": [...log.slice(-49), entry] };',
    "const seen: string[] = user.log ?? [];\nsave([entry, ...seen].slice(0, MAX));",
    'new = (item.get("log", []) + [entry])[-50:]',
    'if len(item["log"]) >= LOG_MAX:',
    "while (item.log.length > 20) drop();",
    'item["log"].pop(0)',
    "if (user.getLog().size() >= 10) throw new Full();",
    "return save(log.concat(entry).slice(-50));",
    "item.Log = item.Log[len(item.Log)-50:]",
]
NO_CAPS = [
    "const id = uuid().slice(0, 8);\nsave([...log, id]);",
    'new = [*item["log"], {"day": now.isoformat()[:10], "text": text[:80]}]',
    "if (log.length > 0) last = log.slice(-1);",
    "for (let i = 0; i < log.length; i++) total += log[i];",
    "tags = tags[-5:]\nlog.append(entry)",
    'item = {"log": log + [entry]}\nitem.pop("draft")',
    "item.log.push({ card: card.slice(-4) });",
    'save(item["log"] + [entry])\nreturn item["log"][-5:]',
]


@pytest.mark.parametrize("code", CAPS + NO_CAPS)
def test_only_a_limit_on_the_collection_itself_is_a_cap(code):
    assert has_cap("log", code) == (code in CAPS)


APP = """
import boto3

def visit(page):
    table = boto3.resource("dynamodb").Table("users")
    item = table.get_item(Key={"id": "ann"}).get("Item", {})
    table.put_item(Item={"id": "ann", "pages": [*item.get("pages", [])[-99:], page]})

def search(words):
    table = boto3.resource("dynamodb").Table("users")
    item = table.get_item(Key={"id": "bob"}).get("Item", {})
    table.put_item(Item={"id": "bob", "searches": [*item.get("searches", []), words[:40]]})
"""
TESTS = """
import app, boto3, tables

def test_it(dynamodb_url):
    boto3.client("dynamodb").create_table(**tables.table("users"))
    searches = [f"a rather long text, number {number}" for number in range(22)]
    for each in searches[-22:]:
        app.visit(each)
        app.search(each)
"""


@pytest.mark.slow
@pytest.mark.parametrize("tool", ["pytest", "run"])
def test_only_the_list_without_a_cap_is_reported(tmp_path, tool):
    write(tmp_path, {"app.py": APP, "test_app.py": TESTS})
    if tool == "pytest":
        output = pytest_run(tmp_path, "--dynamodb-advice")
    else:
        run = "import sys; from trinamo.cli.main import main; sys.argv[1:] = [*sys.argv[1:], sys.executable, '-m', 'pytest']; main()"
        output = python_run(tmp_path, "-c", run, "run", "--advice", "--")
    findings = re.findall(r"^\S+ at app.py:(\d+)\n((?:  .*\n|\n)*)", output, re.MULTILINE)
    assert [line for line, text in findings if "[growing_item]" in text] == ["12"], output
