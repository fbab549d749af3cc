"""A plain assertion that fails in a correct project gets no hint, even if the project comes close to the hint's cause."""

import re

import pytest

from dynamodb.support.server import serving
from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

APP = """
import logging, boto3, tables
db = boto3.client("dynamodb", "us-east-1", aws_access_key_id="fake", aws_secret_access_key="fake")

def logging_errors(function, **parameters):
    try:
        function(**parameters)
    except db.exceptions.ClientError:
        logging.exception("handled")
"""
PRELUDE = """
import subprocess, sys, boto3, pytest
from botocore.exceptions import ClientError
from app import db, logging_errors
from tables import *
"""
OWN_TABLES = """
import moto

def test_hinted_logged_error_without_any_table():
    logging_errors(db.scan, TableName="books")
    assert 500 == 200

def test_client_of_the_import():
    assert names(db) == ["books"]

def test_named_endpoint_of_aws():
    assert names(boto3.client("dynamodb", "eu-west-1", endpoint_url="https://dynamodb.eu-west-1.amazonaws.com"))

@moto.mock_aws
def test_looks_before_it_creates():
    logging_errors(db.describe_table, TableName="books")
    db.create_table(**table("books"))
    assert ids(db, "books") == ["a"]

def test_expects_a_missing_table():
    with pytest.raises(ClientError, match="Requested resource not found"):
        put(db, "gone")
    assert 1 == 2

def test_handles_a_rejected_key(dynamodb_url):
    def rejected():
        raise ClientError({"Error": {"Code": "UnrecognizedClientException"}}, "Scan")
    logging_errors(rejected)
    assert 1 == 2

def test_script_succeeds():
    done = subprocess.run(["sh", "-c", "echo a"], capture_output=True)
    assert done.stdout == b"b"

def test_one_node_is_enough(dynamodb_cluster):
    assert names(db) == ["leaderboard"]

async def test_names_a_timeout(dynamodb, autojump_clock):
    assert "did not respond within" == ""
"""
DECLARED = """
def test_creates_its_table_if_it_is_missing():
    logging_errors(db.create_table, **table("books"))
    assert ids(db, "books") == ["a"]

def test_handles_a_missing_table():
    logging_errors(db.scan, TableName="gone")
    assert ids(db, "books") == ["a"]

def test_starts_a_script():
    subprocess.run(["sh", "-c", "true"], check=True)
    assert ids(db, "books") == ["a"]

def test_hinted_misspelled_table():
    put(db, "boks")
"""
TEMPLATE = "Resources: {Books: {Type: AWS::Serverless::SimpleTable, Properties: {TableName: books}}}"
# pytest's own sections, and the seed, which is a fact about every failure.
NO_HINT = re.compile("Captured .*|dynamodb")


def hints(folder, suite, failed, *arguments, **environment):
    """Return the text of the hints of each test that has one."""
    write(folder, {"app.py": APP, "test_a.py": PRELUDE + suite, "template.yaml": TEMPLATE})
    printed = pytest_run(folder, "-rN", *arguments, **environment)
    assert re.search(rf"^{failed} failed in", printed, re.MULTILINE), printed
    reports = re.split(r"^_+ (test_\w+) _+$", printed, flags=re.MULTILINE)[1:]
    return {
        test: text.splitlines()[0]
        for test, report in zip(reports[::2], reports[1::2], strict=True)
        for title, text in re.findall(r"^-{3,} (.+?) -{3,}\n(.*)", report, re.MULTILINE)
        if not NO_HINT.fullmatch(title)
    }


def test_a_project_that_creates_its_tables(tmp_path):
    found = hints(tmp_path, OWN_TABLES, 9, "--trinamo", "-odynamodb_nodes=1")
    assert list(found) == ["test_hinted_logged_error_without_any_table"], found
    assert "starts empty" in found["test_hinted_logged_error_without_any_table"]


def test_a_project_with_a_template(tmp_path):
    found = hints(tmp_path, DECLARED, 4, "-odynamodb_tables=template.yaml")
    assert found == {"test_hinted_misspelled_table": "The test's tables in us-east-1 are: books"}


def test_a_project_with_its_own_account_at_a_running_server(tmp_path):
    settings = "dynamodb_tables=template.yaml", "dynamodb_account=210987654321"
    with serving("--nodes", "1") as server:
        options = (f"-o{each}" for each in (*settings, f"dynamodb_endpoint={server.url}"))
        found = hints(tmp_path, DECLARED, 4, *options, AWS_ENDPOINT_URL=server.url)
    assert found == {"test_hinted_misspelled_table": "The test's tables in us-east-1 are: books"}


def test_the_name_of_a_table_in_a_marker_is_explained(tmp_path):
    suite = "import pytest\n@pytest.mark.dynamodb(tables=['books'])\ndef test_it(): pass"
    write(tmp_path, {"test_a.py": suite})
    assert "not the name of a table" in pytest_run(tmp_path)


MOCKED_PROCESS = """
import subprocess, unittest.mock

def test_with_a_mock(dynamodb_url):
    ended = subprocess.CompletedProcess([], unittest.mock.MagicMock())
    assert ended.args

def test_with_bytes(dynamodb_url):
    ended = subprocess.CompletedProcess([], 1, b"text")
    assert ended.args
"""


def test_the_variables_of_a_failed_test_cannot_end_the_run(tmp_path):
    write(tmp_path, {"test_a.py": MOCKED_PROCESS})
    assert "2 failed" in (printed := pytest_run(tmp_path)).splitlines()[-1], printed
