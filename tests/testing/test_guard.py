"""Outside the tests that use Trinamo, nothing reaches DynamoDB on AWS either."""

import pytest

from testing.fresh_project import pytest_run, write
from trinamo.testing.routing import own_moto

pytestmark = pytest.mark.slow

USES = "def test_a_use(dynamodb_url):\n    pass\n"
AT_THE_END = """
import os

import boto3
from botocore.exceptions import EndpointConnectionError


def pytest_terminal_summary(terminalreporter):
    assert os.environ.pop("AWS_ENDPOINT_URL_DYNAMODB").startswith("http://127.0.0.1:")
    try:
        boto3.client("dynamodb").delete_table(TableName="left-over")
    except EndpointConnectionError as error:
        terminalreporter.write_line(str(error))
"""
IN_A_WORKER = """
import boto3
import pytest


def test_a_worker_has_its_own_guard():
    with pytest.raises(Exception, match="outside a test"):
        boto3.client("dynamodb").list_tables()
"""


def test_the_process_that_controls_the_workers_of_xdist_is_guarded(tmp_path):
    write(tmp_path, {"conftest.py": AT_THE_END, "test_a.py": IN_A_WORKER, "test_b.py": USES})
    printed = pytest_run(tmp_path, "-n1", "-k", "own_guard")
    assert "1 passed in" in printed, printed
    assert "outside a test that uses Trinamo" in printed


VARIABLES = """
import os


def test_what_subprocesses_see():
    for name in "AWS_ENDPOINT_URL_DYNAMODB", "AWS_ENDPOINT_URL_DYNAMODB_STREAMS":
        assert os.environ[name].startswith("http://127.0.0.1:")
    assert os.environ["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"] == "false"
    assert (os.environ["AWS_ENDPOINT_URL_DYNAMODB"] == "http://127.0.0.1:7") == ("CHOSEN" in os.environ)
"""


@pytest.mark.parametrize(
    ("dotenv", "variables"),
    [
        ("AWS_ENDPOINT_URL=http://localstack:4566", {}),
        ("", {"AWS_ENDPOINT_URL_DYNAMODB": "http://127.0.0.1:7", "CHOSEN": "1"}),
        ("", {"AWS_ENDPOINT_URL": "http://127.0.0.1:7", "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true"}),
    ],
    ids=["file that nothing loads", "none for streams", "ignored endpoint"],
)
def test_subprocesses_are_guarded_unless_they_have_an_endpoint(tmp_path, dotenv, variables):
    write(tmp_path, {".env": dotenv, "test_a.py": VARIABLES + USES})
    assert "1 passed" in (printed := pytest_run(tmp_path, "-k", "subprocesses", **variables)), printed


AWS_IN_THE_SHELL = """
import os

import boto3
import pytest

AT_IMPORT = boto3.client("dynamodb")


def test_it_is_refused(monkeypatch):
    assert os.environ["AWS_ENDPOINT_URL_DYNAMODB"].startswith("http://127.0.0.1:")
    monkeypatch.setenv("AWS_ENDPOINT_URL_DYNAMODB_STREAMS", "https://streams-dynamodb.eu-west-1.api.aws")
    for call in AT_IMPORT.list_tables, boto3.client("dynamodbstreams").list_streams:
        with pytest.raises(Exception, match="outside a test"):
            call()
"""


def test_a_variable_that_names_aws_does_not_lift_the_guard(tmp_path):
    write(tmp_path, {"test_a.py": AWS_IN_THE_SHELL + USES})
    url = "https://vpce-1a2b.dynamodb.eu-west-1.vpce.amazonaws.com"
    printed = pytest_run(tmp_path, "-k", "refused", AWS_ENDPOINT_URL_DYNAMODB=url)
    assert "1 passed" in printed, printed


WITHOUT_MEMBER = "import botocore.client\n\ndel botocore.client.BaseClient._make_request\n"


def test_a_botocore_that_cannot_be_routed_is_one_line(tmp_path):
    write(tmp_path, {"changed.py": WITHOUT_MEMBER, "test_a.py": USES})
    (line,) = pytest_run(tmp_path, "-pchanged").strip().splitlines()
    assert "cannot route requests" in line
    assert "_make_request" in line


OTHER_MEMBERS = """
import boto3
import pytest
from botocore.config import Config


def test_the_guard_needs_no_rules_for_endpoints(monkeypatch):
    monkeypatch.delenv("AWS_ENDPOINT_URL_DYNAMODB")
    client = boto3.client("dynamodb", config=Config(use_dualstack_endpoint=True))
    client.meta.events.register("before-call", lambda **_: vars(client._ruleset_resolver).pop("_builtins") and None)
    with pytest.raises(Exception, match="outside a test"):
        client.list_tables()


def test_a_request_that_cannot_be_routed_is_not_sent(dynamodb_url):
    client = boto3.client("dynamodb")
    del client._endpoint.http_session
    with pytest.raises(RuntimeError, match="botocore 1[.0-9]+ .it has no http_session.*cannot route requests"):
        client.list_tables()
"""


def test_a_client_without_the_expected_members_sends_nothing(tmp_path):
    write(tmp_path, {"test_a.py": OTHER_MEMBERS})
    assert "2 passed in" in (printed := pytest_run(tmp_path)), printed


WITH_MOTO = """
import multiprocessing
import os
import subprocess
import sys
from unittest import mock

import moto

NAME = "AWS_ENDPOINT_URL_DYNAMODB"


def seen_by_shell(**options):
    return subprocess.check_output(f"echo ${NAME}", shell=True, text=True, **options).strip()


def exit_unless_guarded():
    sys.exit(not os.environ.get(NAME, "").startswith("http://127.0.0.1:"))


def test_subprocesses_have_the_variable_that_this_process_lacks():
    assert seen_by_shell().startswith("http://127.0.0.1:")
    assert seen_by_shell(env={**os.environ, "OTHER": "1"}).startswith("http://127.0.0.1:")
    assert os.system(f'test -n "${NAME}"') == 0
    child = multiprocessing.get_context("spawn").Process(target=exit_unless_guarded)
    child.start()
    child.join()
    assert child.exitcode == 0
    assert NAME not in os.environ


def test_subprocesses_keep_an_endpoint_of_their_own(monkeypatch):
    assert seen_by_shell(env={**os.environ, NAME: "http://127.0.0.1:7"}) == "http://127.0.0.1:7"
    assert seen_by_shell(env={**os.environ, "AWS_ENDPOINT_URL": "http://127.0.0.1:7"}) == ""
    assert seen_by_shell(env={"HOME": os.environ["HOME"], "AWS_REGION": "eu-west-1"}) == ""
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:7")
    assert os.system(f'test -z "${NAME}"') == 0


def test_the_environment_may_be_a_mock(monkeypatch, request):
    monkeypatch.setattr(os, "environ", os.environ)
    request.getfixturevalue("dynamodb_url")
    os.environ = mock.MagicMock(wraps=os.environ)
"""


def test_subprocesses_are_guarded_after_moto_is_imported(tmp_path):
    write(tmp_path, {"moto.py": "", "test_a.py": WITH_MOTO + USES})
    assert "4 passed in" in (printed := pytest_run(tmp_path)), printed


SCRIPT = """
import os
import sys

import boto3
import moto

from tables import names, table

mock = getattr(moto, "mock_aws", None) or moto.mock_dynamodb
early = boto3.client("dynamodb", "eu-west-1")
with mock(), getattr(moto, "mock_dynamodbstreams", mock)():
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    early.create_table(**table("mocked", StreamSpecification=stream))
    assert list(sys.modules["moto.dynamodb.models"].dynamodb_backends["123456789012"]["eu-west-1"].tables) == ["mocked"]
    assert len(boto3.client("dynamodbstreams", "eu-west-1").list_streams()["Streams"]) == 1
assert names(early) == names(boto3.client("dynamodb")) == []  # the cluster answers
os.environ["AWS_ENDPOINT_URL"] = "http://127.0.0.1:7"
assert boto3.client("dynamodb").meta.endpoint_url == "http://127.0.0.1:7"
assert sys.modules["sitecustomize"].LOCAL  # the project's own
"""
RUNS_SCRIPT = """
import os
import subprocess
import sys


def test_before_moto_is_imported():
    subprocess.run([sys.executable, "script.py"], check=True)
    import moto


def test_through_a_shell():
    assert os.system(f"PYTHONPATH=$PYTHONPATH:src {sys.executable} script.py") == 0


def test_through_a_script_that_replaces_the_path(tmp_path):
    path = os.environ["PYTHONPATH"]
    script = tmp_path / "run.sh"
    script.write_text(f'[ "$PYTHONPATH" = "{path}" ] && PYTHONPATH="{path}" {sys.executable} script.py')
    subprocess.run(["sh", script], check=True)
"""


def test_a_subprocess_has_both_the_guard_and_its_own_moto(tmp_path):
    write(tmp_path, {"script.py": SCRIPT, "test_a.py": USES + RUNS_SCRIPT})
    assert "4 passed in" in (printed := pytest_run(tmp_path)), printed


ISOLATED = """
import os
import subprocess
import sys

import moto

CODE = 'import os, sys; sys.exit("AWS_ENDPOINT_URL_DYNAMODB" in os.environ)'


def test_isolated(pytestconfig):
    is_guarded = pytestconfig.getini("dynamodb_strict_guard") or pytestconfig.getini("dynamodb_real_credentials")
    assert is_guarded or os.environ["AWS_ACCESS_KEY_ID"] == "test"
    assert subprocess.call([sys.executable, "-X", "utf8", "-uS", "-c", CODE]) == is_guarded
    assert bool(os.system(f"PYTHONPATH=src {sys.executable} -S -c '{CODE}'")) == is_guarded
    assert subprocess.call(args=[sys.executable, "-c", CODE, "-S"]) == 1
"""


@pytest.mark.parametrize("setting", ["strict_guard=false", "strict_guard=true", "real_credentials=true"])
def test_a_subprocess_that_cannot_have_both_has_made_up_keys_or_is_guarded(tmp_path, setting):
    write(tmp_path, {"moto.py": "", "test_a.py": ISOLATED + USES})
    printed = pytest_run(tmp_path, "-kisolated", f"-odynamodb_{setting}", AWS_ACCESS_KEY_ID="AKIAREAL")
    assert "1 passed" in printed, printed


UNUSUAL_CALLS = """
import os
import subprocess
import sys


def test_environment_of_bytes():
    subprocess.run(["true"], env=os.environb, check=True)


def test_positional_environment():
    assert subprocess.Popen(["true"], -1, None, None, None, None, None, True, False, None, None).wait() == 0


def test_script_fails():
    subprocess.run(["sh", "run.sh"], check=True)


def test_python_fails():
    subprocess.run([sys.executable, "-c", "exit(1)"], check=True)


def test_isolated_python_fails():
    subprocess.run([sys.executable, "-S", "-c", "exit(1)"], check=True)
"""


def test_unusual_calls_work_and_a_failed_script_gets_a_note(tmp_path):
    write(tmp_path, {"run.sh": "PYTHONPATH=src false", "test_a.py": UNUSUAL_CALLS + USES})
    printed = pytest_run(tmp_path, "-knot a_use")
    assert "3 failed, 2 passed" in printed, printed
    assert printed.count("install Trinamo there too") == 2, printed


@pytest.mark.parametrize(
    ("command", "skips"),
    [
        ("python3 -S a.py", True),
        ("env A=1 timeout 5 python3 -S a.py", True),
        ("/venv/bin/trinamo run --init a.json --chaos -- /venv/bin/python -SB a.py", False),
        ("npx trinamo run python3 -S a.py", False),
        ("trinamo run true && python3 -S a.py", True),
        ("trinamo run true\npython3 -S a.py", True),
        ("python3 -S a.py; trinamo run true", True),
    ],
)
def test_the_command_of_trinamo_run_does_not_count_as_unguarded(command, skips):
    assert own_moto.skips_startup(command, "") == skips


FOUND_LATE = {
    "by a computed name": "def test_a(request):\n    request.getfixturevalue(NAME)\n",
    "at collection": "@pytest.mark.usefixtures(NAME)\ndef test_a(): ...\n",
}


@pytest.mark.parametrize(
    ("imported", "use", "flags", "notices"),
    [
        ("boto3", "by a computed name", (), 1),
        ("boto3", "at collection", ("-n2",), 1),
        ("boto3, trinamo.testing", "at collection", (), 0),
        ("json", "at collection", (), 0),
    ],
)
def test_a_guard_that_begins_after_the_import_of_botocore_is_reported(
    tmp_path, imported, use, flags, notices
):
    write(tmp_path, {"test_a.py": f"import pytest, {imported}\nNAME = 'dynamodb_url'\n{FOUND_LATE[use]}"})
    printed = pytest_run(tmp_path, "--disable-warnings", *flags)
    assert "1 passed in" in printed, printed  # with a warning, --max-warnings=0 would fail the run
    assert printed.count("were not kept from AWS") == notices, printed
