"""A project gives its tests the keys of another emulator, such as MinIO. A stand-in on loopback accepts only those."""

import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from dynamodb.support.server import serving
from testing.fresh_project import pytest_run, python_run, write
from testing.test_every_client import ACCOUNT
from testing.test_made_up_keys import FILES, SHELL

pytestmark = pytest.mark.slow

KEYS = "minioadmin:with:colon"
SETTING = f"-odynamodb_test_keys={KEYS}"
HINT = "dynamodb_test_keys = KEY:SECRET"
CONFTEST = "import os\nos.environ.setdefault('AWS_ACCESS_KEY_ID', 'minioadmin')"
BUCKET = """
import os, boto3, tables

def use(profile=None):
    s3 = boto3.Session(profile_name=profile).client("s3", endpoint_url=os.environ["MINIO"])
    s3.head_bucket(Bucket="invoices")

if __name__ == "__main__":
    use()
    boto3.client("dynamodb").create_table(**tables.table("of-the-child"))
"""
TESTS = """
import subprocess, sys, boto3, bucket, keys, tables

def test_it(dynamodb_url):
    bucket.use()
    bucket.use("default")
    assert keys.of() == keys.of("default") == ["minioadmin", "with:colon", None]
    subprocess.run([sys.executable, "bucket.py"], check=True)
    assert tables.names(boto3.client("dynamodb")) == ["of-the-child"]
"""


class Minio(BaseHTTPRequestHandler):
    def do_HEAD(self):
        self.send_response(200 if "Credential=minioadmin/" in self.headers["Authorization"] else 403)
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def variables():
    with ThreadingHTTPServer(("127.0.0.1", 0), Minio) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield {"MINIO": f"http://127.0.0.1:{server.server_port}", "AWS_DEFAULT_REGION": "us-east-1"}
        server.shutdown()


@pytest.fixture
def project(tmp_path):
    write(tmp_path, FILES | {"bucket.py": BUCKET, "test_a.py": TESTS})
    return tmp_path


def test_the_setting_gives_tests_children_and_profiles_the_keys(project, variables):
    write(project, {"conftest.py": CONFTEST})
    printed = pytest_run(project, **variables)
    assert ("1 failed" in printed, HINT in printed.partition("short test summary")[0]) == (True, True), (
        printed
    )
    printed = pytest_run(project, SETTING, **SHELL, **variables)
    assert "1 passed in" in printed, printed


@pytest.mark.parametrize(
    ("flags", "options"),
    [(["--test-keys", KEYS], []), (["--test-keys", KEYS, "--advice"], []), ([], [SETTING])],
    ids=["its flag", "with a sandbox", "pytest's setting"],
)
def test_so_it_is_under_trinamo_run(project, variables, flags, options):
    words = "run", *flags, "--", sys.executable, "-m", "pytest", "-q", *options
    printed = python_run(project, "-m", "trinamo.cli.main", *words, **SHELL, **variables)
    assert "1 passed in" in printed, printed


@pytest.mark.parametrize(
    ("conftest", "shell", "body", "has_hint"),
    [
        ("", SHELL, "bucket.use()", True),
        ("", SHELL, "assert False", False),
        ("", {}, "bucket.use()", False),
        (CONFTEST, {}, "pass", False),
        (CONFTEST.replace("minioadmin", "test"), {}, "assert False", False),
    ],
)
def test_the_hint_needs_a_failure_and_a_displaced_key(project, variables, conftest, shell, body, has_hint):
    write(
        project, {"conftest.py": conftest, "test_a.py": f"import bucket\ndef test_it(dynamodb_url): {body}"}
    )
    printed = pytest_run(project, **shell, **variables)
    assert (HINT in printed) == has_hint, printed


def test_at_the_developers_server_the_key_still_selects_the_tests_account(project):
    test = "import keys\ndef test_it(dynamodb_url): assert keys.of()[0] == keys.of('default')[0] == '1' * 12"
    write(project, {"test_a.py": test})
    with serving("--nodes", "1") as server:
        printed = pytest_run(project, SETTING, ACCOUNT, f"-odynamodb_endpoint={server.url}")
    assert ("1 passed in" in printed, "dynamodb_test_keys has no effect" in printed) == (True, True), printed


@pytest.mark.parametrize(
    ("options", "error"),
    [
        (["-odynamodb_test_keys=sesame"], "dynamodb_test_keys must have the form KEY:SECRET"),
        ([SETTING, "-odynamodb_real_credentials=true"], "keep one"),
    ],
)
def test_a_wrong_setting_gets_one_line(project, options, error):
    [line] = pytest_run(project, *options).strip().splitlines()
    assert (error in line, "sesame" in line) == (True, False), line
