"""One table of cases gives the same results for a Python and a Node.js handler, under `trinamo dev`, pytest and Vitest."""

import itertools
import json
import subprocess
from pathlib import Path

import pytest

from cli.serve.test_python_handlers import WAIT_S, client_of
from dynamodb.support.server import command, serving, wait_until
from javascript.handler_cases.steps import play
from javascript.workspace import Project
from testing.fresh_project import pytest_run
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

EXHAUSTED = "RetryAttemptsExhausted"
ONCE = {"MaximumRetryAttempts": 1}
KEPT = {
    "FilterCriteria": {"Filters": [{"Pattern": '{"dynamodb": {"Keys": {"id": {"S": [{"prefix": "k"}]}}}}'}]}
}
PARTIAL = {"FunctionResponseTypes": ["ReportBatchItemFailures"]}
# By table: the mapping's settings, the keys that are written, the calls, and the discarded keys with their condition.
CASES = {
    "filters": (KEPT | {"BatchSize": 2}, "k1 x k2", ["k1 k2"], "", None),
    "retries": ({"MaximumRetryAttempts": 2, "BatchSize": 2}, "a bad", ["a bad"] * 3, "a bad", EXHAUSTED),
    "bisecting": (
        ONCE | {"BisectBatchOnFunctionError": True, "BatchSize": 4},
        "a b bad c",
        ["a b bad c", "a b", "bad c", "bad", "bad", "c"],
        "bad",
        EXHAUSTED,
    ),
    "partial": (ONCE | PARTIAL | {"BatchSize": 3}, "a bad b", ["a bad b", "bad b"], "bad b", EXHAUSTED),
    "age": ({"MaximumRecordAgeInSeconds": 3000, "BatchSize": 1}, "bad", ["bad"], "bad", "RecordAgeExceeded"),
}
LOAD = {"MaximumRetryAttempts": 0, "BatchSize": 1}


def template():
    resources = {"calls": {"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": "calls"}}}
    events = {}
    for table, settings in ({name: case[0] for name, case in CASES.items()} | {"load": LOAD}).items():
        properties = {
            "TableName": table,
            "BillingMode": "PAY_PER_REQUEST",
            "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
            "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
            "StreamSpecification": {"StreamViewType": "NEW_IMAGE"},
        }
        resources[table] = {"Type": "AWS::DynamoDB::Table", "Properties": properties}
        mapping = {
            "Stream": {"Fn::GetAtt": [table, "StreamArn"]},
            "StartingPosition": "TRIM_HORIZON",
            "MaximumBatchingWindowInSeconds": 300,  # so only a full batch is delivered
            "DestinationConfig": {
                "OnFailure": {"Destination": "arn:aws:sqs:us-east-1:000000000000:failures"}
            },
        }
        events[table] = {"Type": "DynamoDB", "Properties": mapping | settings}
    function = {"Handler": "app.handler", "Timeout": 60, "Events": events}
    resources["Cases"] = {"Type": "AWS::Serverless::Function", "Properties": function}
    return {"Transform": "AWS::Serverless-2016-10-31", "Resources": resources}


class DevCluster:
    def __init__(self, server):
        self.server = server

    def triggers(self):
        return self.server.view("triggers")["triggers"]

    def run(self, verb):
        names = [each["name"] for each in self.triggers() if each["replayable"]]
        words = command("triggers", "--endpoint", self.server.url, verb)
        return [subprocess.check_output([*words, name], text=True) for name in names]

    def wait_until(self, is_done):
        wait_until(is_done, "the handler has got that far", WAIT_S)

    def wait(self):
        self.wait_until(lambda: not any(each["blocked"] for each in self.triggers()))

    def advance(self, time):
        self.server.change("clock", advance=time)

    def discarded(self):
        path = "triggers/discarded?trigger={name}"
        return [
            batch for each in self.triggers() for batch in self.server.view(path.format(**each))["discarded"]
        ]

    def replay(self):
        listed = [json.loads(line) for output in self.run("discarded") for line in output.splitlines()]
        assert [each["record"] for each in listed] == [
            r for each in self.discarded() for r in each["records"]
        ]
        assert all(output.startswith("Replayed ") for output in self.run("replay"))

    def load_error(self):
        self.wait_until(lambda: any(each["not_invoked"] > 1 for each in self.triggers()))
        [[blocked]] = [each["blocked"] for each in self.triggers() if each["blocked"]]
        assert not blocked["loaded"]
        return blocked["error"]


def in_dev_cluster(project):
    with serving("--init", "template.json", "--function", "Cases", "--region", "us-east-1") as server:
        result = play(client_of(server), DevCluster(server))
        assert "DestinationConfig" not in server.complaints()
        return result


def in_pytest(project):
    Path("pytest.ini").write_text("[pytest]\ndynamodb_tables = template.json\ndynamodb_functions = Cases\n")
    output = pytest_run(project.folder, "in_pytest.py")
    assert "1 passed" in output, output
    result = json.loads(Path("result.json").read_text())
    if "load_error" not in result:  # a handler in pytest's process is imported once, before any write
        Path("app.py").write_text("half = (")
        result["load_error"] = pytest_run(project.folder, "in_pytest.py")
    return result


def in_vitest(project):
    project.configure(init="template.json", functions=["Cases"])
    project.run("vitest", "run")
    return json.loads(Path("result.json").read_text())


def comparable(state):
    """Records that are too old were retried for an unknown time."""
    calls = state["calls"] | {"age": [batch for batch, _ in itertools.groupby(state["calls"]["age"])]}
    for table, _, _, error in state["discarded"]:
        assert ("reported failures" if table == "partial" else "no price") in error
    return calls, sorted(tuple(each[:3]) for each in state["discarded"])


@pytest.mark.soak_cases("in_dev_cluster-app.py", "in_pytest-app.mjs", "in_vitest-app.py")
@pytest.mark.parametrize("file", ["app.py", "app.mjs"])
@pytest.mark.parametrize("runner", [in_dev_cluster, in_pytest, in_vitest])
def test_the_cases(workspace, monkeypatch, runner, file):
    project = Project(workspace, Path(__file__).with_name("handler_cases"))
    monkeypatch.chdir(project.folder)
    monkeypatch.setenv("XDG_STATE_HOME", str(project.temporary))
    Path("app.py" if file == "app.mjs" else "app.mjs").unlink()
    plan = {
        "writes": {table: case[1].split() for table, case in CASES.items()},
        "discards_by_retries": sum(case[4] == EXHAUSTED for case in CASES.values()),
        "file": file,
        "reloads": (runner, file) != (in_pytest, "app.py"),
    }
    Path("plan.json").write_text(json.dumps(plan))
    Path("template.json").write_text(json.dumps(template()))
    result = runner(project)

    calls = {table: case[2] for table, case in CASES.items()}
    discarded = [(table, key, case[4]) for table, case in CASES.items() for key in case[3].split()]
    assert comparable(result["failed"]) == (calls, sorted(discarded))
    calls = {table: calls[table] + case[3].split() * (table != "age") for table, case in CASES.items()}
    assert comparable(result["replayed"]) == (calls, [])
    assert result["replayed"]["calls"]["age"] == [*result["failed"]["calls"]["age"], "bad"]
    assert "SyntaxError" in result["load_error"]
    if plan["reloads"]:
        assert comparable(result["loaded"]) == (calls | {"load": ["a"]}, [])
