"""The plugins that report pytest's results see a finding as an ordinary failure."""

import json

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
