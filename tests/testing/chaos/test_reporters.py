"""The plugins that report pytest's results see a finding as an ordinary failure."""

import json
import re

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

APP = """
import boto3

def like():
    posts = boto3.resource("dynamodb", "us-east-1").Table("posts")
    likes = posts.get_item(Key={"id": "a"}, ConsistentRead=True)["Item"]["likes"]
    posts.put_item(Item={"id": "a", "likes": likes + 1})
"""
TEST = """import app, boto3

def test_like():
    boto3.resource("dynamodb", "us-east-1").create_table(
        TableName="posts",
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        BillingMode="PAY_PER_REQUEST",
    ).put_item(Item={"id": "a", "likes": 0})
    app.like()
"""
# Like GitHub's annotations, it runs first. Like pytest-json-report, it reads all fields of the crash.
REPORTER = """
import pytest

class Reporter:
    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report):
        if report.failed:
            crash = report.longrepr.reprcrash
            print(f"reported {crash.path}:{crash.lineno:d}: {crash.message}")

def pytest_sessionstart(session):
    session.config.pluginmanager.register(Reporter())
"""
BROKEN_REPORTER = """
def pytest_runtest_logreport(report):
    assert report.when != "teardown"
"""


def test_a_reporter_that_runs_first_sees_the_failure_and_its_place(tmp_path):
    write(tmp_path, {"app.py": APP, "test_app.py": TEST, "conftest.py": REPORTER})
    output = pytest_run(tmp_path, "--trinamo", "--dynamodb-chaos-only=race")
    assert f"reported {tmp_path / 'test_app.py'}:3: race at app.py:7" in output, output
    assert "1 failed" in output


def test_the_sarif_file_of_a_crashed_run_claims_no_success(tmp_path):
    write(tmp_path, {"app.py": APP, "test_app.py": TEST, "conftest.py": BROKEN_REPORTER})
    output = pytest_run(tmp_path, "--trinamo", "--dynamodb-chaos-only=race", "--dynamodb-sarif=found.sarif")
    assert "INTERNALERROR" in output
    (invocation,) = json.loads((tmp_path / "found.sarif").read_text())["runs"][0]["invocations"]
    assert not invocation["executionSuccessful"]
    assert "internal error" in str(invocation)


CLIENT = """
import atexit
results, is_open = [], True

@atexit.register
def close():
    global is_open
    with open("uploaded.txt", "a") as file:
        file.writelines(results)
    is_open = False

def record(line):
    if is_open:
        results.append(line)
    else:
        print("too late:", line)
"""
UPLOADER = """
import client

def pytest_runtest_logreport(report):
    if report.when == "call":
        client.record(f"{report.head_line} {report.outcome};")
"""


def test_a_reporter_gets_each_result_before_an_exit_handler_closes_its_client(tmp_path):
    tests = TEST + "def test_nothing(): pass"
    write(tmp_path, {"app.py": APP, "test_app.py": tests, "client.py": CLIENT, "conftest.py": UPLOADER})
    output = pytest_run(tmp_path, "--trinamo", "--dynamodb-chaos-only=race")
    uploaded = (tmp_path / "uploaded.txt").read_text()
    assert uploaded == "test_nothing passed;test_like passed;", output
    assert re.findall("too late: (.*)", output) == ["test_like failed;"], output
    assert "1 failed, 1 passed" in output
