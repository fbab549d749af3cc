"""A function has the same context, variables and modules of its own under `trinamo dev` and in pytest."""

import json
import sys

import pytest

from cli.serve.test_python_handlers import WAIT_S, client_of
from dynamodb.support.server import serving, wait_until
from testing.fresh_project import pytest_run, write
from testing.test_template_functions import COMMON, TEMPLATE

pytestmark = pytest.mark.slow

# Totals and Copies share a folder, and all three functions have modules of the same names.
APP = f"""
import importlib, json, os, subprocess, sys, threading
import boto3, layer
{"lazy import lazily" if sys.version_info >= (3, 15) else "import lazily"}

def in_thread(work):
    found = []
    thread = threading.Thread(target=lambda: found.append(work()))
    thread.start()
    thread.join()
    return found[0]

def late():
    from package import relative
    return relative.load()

def handler(event, context):
    import store
    store.calls += 1
    facts = {{
        "context": [context.invoked_function_arn, context.function_name, context.memory_limit_in_mb],
        "has_timeout": 0 < context.get_remaining_time_in_millis() <= 3000,
        "variables": {{name: value for name, value in os.environ.items() if "AWS_LAMBDA" in name or name == "_HANDLER"}},
        "modules": [store.OWNER, lazily.OWNER, importlib.import_module("by_name").OWNER, in_thread(late)],
        "calls": store.calls,
        "thread": in_thread(lambda: os.environ["TARGET"]),
        "pool": layer.POOL.submit(os.getenv, "TARGET").result(),
        "child": subprocess.check_output([sys.executable, "-c", "import os; print(os.getenv('TARGET'))"], text=True),
    }}
    item = {{"id": os.environ["TARGET"], "facts": json.dumps(facts)}}
    if store.calls <= 2:
        boto3.Session().resource("dynamodb").Table("facts").put_item(Item=item)
"""
FACTS = """
  facts:
    Type: AWS::Serverless::SimpleTable
    Properties: {TableName: facts}"""
TEST = """
import json, layer

def test_it(dynamodb_functions):
    for key in "ab":
        order(key)
        boto3.resource("dynamodb").Table("totals").put_item(Item={"id": key})
        dynamodb_functions.caught_up(60)
    assert layer.POOL.submit(os.getenv, "TARGET").result() is None
    with open("facts.json", "w") as file:
        json.dump({each["id"]: json.loads(each["facts"]) for each in items("facts")}, file)
"""


def facts_of_dev_cluster():
    functions = [f"--function={name}" for name in ("Audit", "Totals", "Copies")]
    with serving("--init", "template.yaml", "--region", "us-east-1", *functions) as server:
        db = client_of(server)
        for count, key in enumerate("ab", 1):
            for table in "orders", "totals":
                db.put_item(TableName=table, Item={"id": {"S": key}, "status": {"S": "filled"}})
            wait_until(
                lambda count=count: all(
                    each["records"] == count for each in server.view("triggers")["triggers"]
                ),
                "the handlers have run",
                WAIT_S,
            )
        return {
            each["id"]["S"]: json.loads(each["facts"]["S"]) for each in db.scan(TableName="facts")["Items"]
        }


def test_a_function_sees_the_same_in_both(tmp_path, monkeypatch):
    files = {
        "pytest.ini": "[pytest]\ndynamodb_tables = template.yaml\ndynamodb_functions =\n  Audit\n  Totals\n  Copies",
        "template.yaml": TEMPLATE + FACTS,
        "test_app.py": COMMON + TEST,
        "layer.py": "from concurrent.futures import ThreadPoolExecutor\nPOOL = ThreadPoolExecutor(1)",
    }
    for folder in "totals", "audit":
        module = f"import os\ncalls, OWNER = 0, '{folder} for ' + os.environ['TARGET']"
        files |= {f"{folder}/{name}.py": module for name in ("store", "lazily", "by_name", "package/inner")}
        files[f"{folder}/package/relative.py"] = (
            "def load():\n    from . import inner\n    return inner.OWNER"
        )
        files[f"{folder}/app.py"] = APP
    write(tmp_path, files)
    output = pytest_run(tmp_path)
    assert "1 passed" in output, output
    in_pytest = json.loads((tmp_path / "facts.json").read_text())
    assert {name: set(facts["modules"]) for name, facts in in_pytest.items()} == {
        "audit": {"audit for audit"},
        "totals": {"totals for totals"},
        "copies": {"totals for copies"},
    }
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.delenv("VIRTUAL_ENV", raising=False)
    assert in_pytest == facts_of_dev_cluster()
