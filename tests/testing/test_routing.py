"""Where the requests of a project go. Each test is a fresh project with many tests, since starting pytest takes long."""

import pytest

from testing.fresh_project import pytest_run, write
from trinamo.testing import cluster_in_thread
from trinamo.testing.clusters.running import RunningCluster

pytestmark = pytest.mark.slow

UNRELATED = """
# Start `trinamo dev` first; see dynamodb_url and trinamo.testing in its manual.
import os
import sys

import pytest

AT_IMPORT = {name: value for name, value in os.environ.items() if name.startswith("AWS_")}


@pytest.fixture(autouse=True)
def patches_end_first():
    yield
    assert not hasattr(os, "patched")


@pytest.fixture
def dynamodb():
    return "our own"


@pytest.mark.dynamodb("nightly")
def test_nothing_is_changed(request, monkeypatch, dynamodb):
    monkeypatch.setattr(os, "patched", True, raising=False)
    assert AT_IMPORT == {name: value for name, value in os.environ.items() if name.startswith("AWS_")}
    assert set(AT_IMPORT) == {"AWS_EC2_METADATA_DISABLED"}
    assert not [name for name in request.fixturenames if name.startswith("_dynamodb")]
    assert not [name for name in sys.modules if name.startswith(("botocore", "trinamo.server", "trinamo.world"))]
    assert not [finder for finder in sys.meta_path if "trinamo" in type(finder).__module__]
"""


def test_a_project_that_does_not_use_trinamo_is_not_changed(tmp_path):
    write(tmp_path, {"test_a.py": UNRELATED, "pytest.ini": "[pytest]\nmarkers =\n    dynamodb(when): ours\n"})
    assert "1 passed in" in (printed := pytest_run(tmp_path)), printed


APPLICATION = """
import boto3
import botocore.exceptions

DB = boto3.client("dynamodb")
LOCAL = boto3.client("dynamodb", endpoint_url="http://dynamodb:8000")
try:
    DB.list_tables()
except botocore.exceptions.EndpointConnectionError as error:
    AT_IMPORT = str(error)
"""

ROUTED = """
import asyncio
import multiprocessing
import os
import subprocess
import sys
from unittest import mock

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ConnectionClosedError, EndpointConnectionError, ReadTimeoutError
from botocore.utils import IMDSFetcher

from application import AT_IMPORT, DB, LOCAL
from moto import mock_aws
from tables import ids, names, put, table
from trinamo.testing import cluster_in_thread

notes = pytest.mark.dynamodb(tables=[table("notes")])
CLEARED = {"AWS_EC2_METADATA_DISABLED": "true"}
ONCE = Config(retries={"max_attempts": 0})


def test_no_request_reaches_aws_at_import_or_in_other_tests():
    assert "outside a test that uses Trinamo" in AT_IMPORT
    with mock.patch.dict(os.environ, CLEARED, clear=True):
        fresh = boto3.client("dynamodb", region_name="eu-west-1")
    for client in DB, fresh, boto3.client("dynamodb"):
        with pytest.raises(EndpointConnectionError, match="outside a test"):
            client.list_tables()
    session = fresh._endpoint.http_session
    with mock.patch.object(session, "send", side_effect=LookupError) as send, pytest.raises(LookupError):
        fresh.list_tables()
    assert send.call_args.args[0].url.startswith("http://127.0.0.1:")


@pytest.mark.parametrize("turn", ["moto", "trinamo", "moto", "trinamo"])
def test_moto_and_trinamo_take_turns_with_a_client_that_is_older_than_both(request, turn):
    if turn == "trinamo":
        request.getfixturevalue("dynamodb_url")
    with mock_aws():
        arn = DB.create_table(**table("notes"))["TableDescription"]["TableArn"]
        assert arn.split(":")[4] == {"moto": "123456789012", "trinamo": "000000000000"}[turn]
        assert boto3.client("s3").list_buckets()["Buckets"] == []


@notes
def test_clients_for_any_endpoint_reach_the_cluster(monkeypatch):
    monkeypatch.setenv("AWS_ENDPOINT_URL_DYNAMODB", "http://elsewhere.example")
    monkeypatch.setenv("HTTPS_PROXY", "http://proxy.example")
    put(LOCAL, "notes", "a")
    put(boto3.client("dynamodb"), "notes", "b")
    put(boto3.client("dynamodb", endpoint_url="https://dynamodb.eu-west-1.amazonaws.com"), "notes", "c")
    assert ids(DB, "notes") == ["a", "b", "c"]
    assert boto3.client("dynamodbstreams").list_streams()["Streams"] == []
    assert boto3.client("dynamodbstreams", endpoint_url="http://dynamodb:8000").list_streams()["Streams"] == []


@notes
def test_a_cleared_environment_changes_nothing():
    with mock.patch.dict(os.environ, CLEARED, clear=True):
        put(boto3.Session().client("dynamodb", region_name="sa-east-1"), "notes")
        with pytest.raises(IMDSFetcher._RETRIES_EXCEEDED_ERROR_CLS):
            IMDSFetcher(env={})._assert_enabled()  # as if the last variable were gone too; this sends nothing
    assert ids(DB, "notes") == ["a"]


@notes
def test_a_second_cluster_keeps_its_requests():
    with cluster_in_thread() as second:
        assert names(boto3.client("dynamodb", endpoint_url=second.url)) == []


@notes
def test_aiobotocore_reaches_the_cluster_and_not_aws(monkeypatch):
    from aiobotocore.session import get_session

    async def write():
        async with get_session().create_client("dynamodb", "eu-west-1", endpoint_url="http://dynamodb:8000") as client:
            await put(client, "notes")

    with mock.patch.dict(os.environ, CLEARED | {"HTTP_PROXY": "http://proxy.example"}, clear=True):
        asyncio.run(write())
    assert ids(DB, "notes") == ["a"]


@notes
def test_lost_and_late_answers_look_as_they_do_over_http(dynamodb_faults):
    dynamodb_faults.drop_reply(operation="PutItem", count=2)
    with pytest.raises(ConnectionClosedError):
        put(boto3.client("dynamodb", config=ONCE), "notes", "a")
    assert put(DB, "notes", "b")["ResponseMetadata"]["RetryAttempts"] == 1
    assert ids(DB, "notes") == ["a", "b"]
    dynamodb_faults.delay(ms=60_000)
    with pytest.raises(ReadTimeoutError):
        put(boto3.client("dynamodb", config=ONCE.merge(Config(read_timeout=0.01))), "notes")


@notes
def test_a_patched_session_and_event_handlers_see_the_request():
    client, seen = boto3.client("dynamodb"), []
    client.meta.events.register("before-send", lambda request, **_: seen.append(request.url))
    session = client._endpoint.http_session
    with mock.patch.object(session, "send", wraps=session.send) as send:
        assert names(client) == ["notes"]
    client.close()
    assert send.call_count == len(seen) == 1


@notes
@pytest.mark.filterwarnings("ignore:.*fork")
def test_other_processes_reach_the_cluster():
    child = multiprocessing.get_context("fork").Process(target=put, args=(DB, "notes", "forked"))
    child.start()
    child.join()
    code = "import boto3, tables; tables.put(boto3.client('dynamodb'), 'notes', 'started')"
    subprocess.run([sys.executable, "-c", code], check=True)
    assert ids(DB, "notes") == ["forked", "started"]
"""

FIRST_GUARDED = """
import asyncio

import pytest
from aiobotocore.session import get_session
from botocore.exceptions import EndpointConnectionError


def test_aiobotocore_is_guarded(monkeypatch):
    monkeypatch.delenv("AWS_ENDPOINT_URL_DYNAMODB", raising=False)

    async def read():
        async with get_session().create_client("dynamodb") as client:
            await client.list_tables()

    with pytest.raises(EndpointConnectionError, match="outside a test"):
        asyncio.run(read())
"""


def test_requests_reach_the_cluster_or_moto_and_never_aws(tmp_path):
    write(tmp_path, {"application.py": APPLICATION, "test_a.py": FIRST_GUARDED, "test_b.py": ROUTED})
    assert "13 passed in" in (printed := pytest_run(tmp_path)), printed


CHOSEN = """
import os

import boto3
import pytest

from tables import names, table

DB = boto3.client("dynamodb")
AT_IMPORT = names(DB)
CACHED = []


@pytest.fixture(scope="module")
def own_table():
    DB.create_table(**table("own"))
    yield
    DB.delete_table(TableName="own")


def test_the_project_has_its_endpoint(own_table):
    assert AT_IMPORT == ["theirs"]
    assert DB.meta.endpoint_url == os.environ["URL"]


@pytest.mark.dynamodb(tables=[table("ours")])
def test_the_same_client_reaches_the_cluster():
    CACHED.append(boto3.client("dynamodb"))
    assert names(DB) == names(CACHED[0]) == ["ours"]


def test_a_client_of_that_test_returns_to_the_endpoint():
    assert names(DB) == names(CACHED[0]) == ["own", "theirs"]
    assert os.environ.get("AWS_ENDPOINT_URL_DYNAMODB") in (None, os.environ["URL"])


def test_the_last_one_uses_the_cluster(dynamodb_url):
    assert names(DB) == []
"""
THEIRS = {
    "TableName": "theirs",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.mark.parametrize(
    "choice",
    ["os.environ.setdefault('AWS_ENDPOINT_URL_DYNAMODB', URL)", "os.environ['AWS_ENDPOINT_URL'] = URL"],
    ids=["default", "all-services"],
)
def test_the_guard_gives_way_to_an_endpoint_that_a_conftest_chooses(tmp_path, choice):
    write(tmp_path, {"conftest.py": f"import os\nURL = os.environ['URL']\n{choice}\n", "test_a.py": CHOSEN})
    with cluster_in_thread() as server:
        server.load(THEIRS)
        assert "4 passed in" in (printed := pytest_run(tmp_path, URL=server.url)), printed
        assert server.request("ListTables", {})["TableNames"] == ["theirs"]


SETTINGS = """
[tool.pytest.ini_options]
dynamodb_tables = ["infra/my template.yaml"]
dynamodb_parameters = ["Stage=test"]
dynamodb_account = "210987654321"
"""
TEMPLATE = """
Parameters: {Stage: {Type: String}}
Resources:
  Notes:
    Type: AWS::Serverless::SimpleTable
    Properties: {TableName: !Sub "notes-${Stage}"}
"""
CONFIGURED = """
import boto3
import pytest

from tables import ids, put

DB = boto3.client("dynamodb", region_name="us-east-1")


@pytest.mark.parametrize("id_", "ab")
def test_every_test_has_the_tables(id_):
    put(DB, "notes-test", id_)
    assert ids(DB, "notes-test") == [id_]
    assert ":210987654321:" in DB.describe_table(TableName="notes-test")["Table"]["TableArn"]


async def test_the_fixtures_see_the_same_tables(dynamodb, dynamodb_cluster):
    fault = dynamodb_cluster.faults.throttle(operation="PutItem", count=1)
    await dynamodb.table("notes-test").put({"id": "c"})
    assert (ids(DB, "notes-test"), fault.fired) == (["c"], 1)
    assert dynamodb_cluster.request("Scan", {"TableName": "notes-test", "ConsistentRead": True})["Count"] == 1
    assert dynamodb_cluster.clock.advance("1h") == 3600
    dynamodb_cluster.faults.crash("n2")
"""
REALISTIC = """
def test_the_mode_is_that_of_the_settings():
    from tables import table

    DB.create_table(**table("more"))
    assert DB.describe_table(TableName="more")["Table"]["TableStatus"] == "CREATING"
"""


def test_settings_give_all_tests_their_tables_mode_and_account(tmp_path):
    tests = CONFIGURED + REALISTIC
    settings = SETTINGS + 'dynamodb_mode = "realistic"\n'
    write(tmp_path, {"pyproject.toml": settings, "infra/my template.yaml": TEMPLATE, "test_a.py": tests})
    assert "4 passed in" in (printed := pytest_run(tmp_path)), printed


WITH_POLICIES = """
import boto3
import pytest
from botocore.exceptions import ClientError

from tables import ids, put

ARN = "arn:aws:dynamodb:us-east-1:210987654321:table/notes-test"
READER = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "dynamodb:Scan", "Resource": ARN}]}


def test_a_key_sees_the_tables_of_the_account_under_its_policy(dynamodb_cluster):
    put(boto3.client("dynamodb", "us-east-1"), "notes-test", "a")
    key, secret = dynamodb_cluster.credentials(READER).values()
    reader = boto3.client("dynamodb", "us-east-1", aws_access_key_id=key, aws_secret_access_key=secret)
    assert ids(reader, "notes-test") == ["a"]
    with pytest.raises(ClientError, match="not authorized to perform: dynamodb:PutItem"):
        put(reader, "notes-test", "b")
"""


def test_an_issued_key_keeps_its_policy_at_a_running_server_with_an_account(tmp_path):
    files = {"pyproject.toml": SETTINGS, "infra/my template.yaml": TEMPLATE, "test_a.py": WITH_POLICIES}
    write(tmp_path, files)
    with cluster_in_thread(nodes=1) as server:
        printed = pytest_run(tmp_path, f"-odynamodb_endpoint={server.url}")
    assert "1 passed in" in printed, printed


def test_a_running_server_answers_the_tests_and_is_left_as_it_was(tmp_path):
    write(tmp_path, {"pyproject.toml": SETTINGS, "infra/my template.yaml": TEMPLATE})
    with cluster_in_thread() as server:
        write(tmp_path, {"test_a.py": f"{CONFIGURED}    assert dynamodb_cluster.url == {server.url!r}\n"})
        owner = RunningCluster(server.url, "210987654321", "us-east-1")
        owner.load(THEIRS)
        owner.request("PutItem", {"TableName": "theirs", "Item": {"id": {"S": "work"}}})
        assert "3 passed in" in (printed := pytest_run(tmp_path, f"-odynamodb_endpoint={server.url}")), (
            printed
        )
        assert [each["name"] for each in server.describe()["tables"]] == ["theirs"]
        assert owner.request("Scan", {"TableName": "theirs"})["Count"] == 1
        assert all(node["alive"] for node in server.describe()["nodes"])
        assert server.clock.advance(0) == 0
    printed = pytest_run(tmp_path, f"-odynamodb_endpoint={server.url}", "-x")
    assert f"dynamodb_endpoint: no cluster responds at {server.url}" in printed


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        (["-odynamodb_account=12"], "must be a string of twelve digits, not '12'"),
        (["-odynamodb_endpoint=localhost:8000"], "takes a URL such as http://localhost:8000"),
    ],
    ids=["account", "endpoint"],
)
def test_a_wrong_setting_is_one_line(tmp_path, arguments, line):
    printed = pytest_run(tmp_path, *arguments)
    assert line in printed.strip().splitlines()[-1], printed
    assert "Traceback" not in printed


HALF_SWITCHED = """
import boto3
import pytest
from moto import mock_aws

from tables import names, table
from trinamo.testing import mock_dynamodb

DB = boto3.client("dynamodb")


class TestOnMoto:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def aws(cls):
        with mock_aws():
            DB.create_table(**table("on-moto"))
            yield
            DB.delete_table(TableName="on-moto")

    @mock_dynamodb
    def test_switched(self):
        assert names(DB) == []

    def test_not_yet(self):
        assert names(DB) == ["on-moto"]


class TestWithoutMoto:
    @classmethod
    def setup_class(cls):
        DB.create_table(**table("ours"))

    @classmethod
    def teardown_class(cls):
        DB.delete_table(TableName="ours")

    @mock_dynamodb
    def test_with_the_cluster(self):
        assert names(DB) == ["ours"]

    def test_of_something_else(self):
        pass


@mock_dynamodb
class TestOuter:
    class TestInner:
        def test_it(self):
            assert names(DB) == []
"""


def test_a_fixture_that_also_serves_other_tests_stays_on_moto(tmp_path):
    write(tmp_path, {"test_a.py": HALF_SWITCHED})
    assert "5 passed in" in (printed := pytest_run(tmp_path)), printed


FROM_LOCAL = """
import boto3
import freezegun
import pytest
import trio

import trinamo.testing
from tables import ids, put, table

DB = boto3.client("dynamodb", endpoint_url="http://localhost:8000")


@pytest.fixture(scope="session", autouse=True)
def notes():
    DB.create_table(**table("notes"))


@pytest.mark.parametrize("id_", "ab")
def test_every_test_begins_with_the_tables_of_the_session(id_):
    put(DB, "notes", id_)
    assert ids(DB, "notes") == [id_]


def test_another_endpoint_keeps_its_requests():
    def stop(request, **_):
        raise LookupError(request.url)

    other = boto3.client("dynamodb", endpoint_url="http://localhost:8001")
    other.meta.events.register("before-send", stop)
    with pytest.raises(LookupError, match="localhost:8001"):
        other.list_tables()


def test_a_cluster_in_the_event_loop_runs_if_trio_is_not_frozen():
    async def main():
        async with trinamo.testing.cluster() as cluster:
            await cluster.load(table("notes"))
            await cluster.faults.crash("n1")
            await cluster.request("PutItem", {"TableName": "notes", "Item": {"id": {"S": "a"}}})

    with freezegun.freeze_time("2015-06-07", ignore=["trio"]):
        trio.run(main)
"""


def test_a_project_on_dynamodb_local_switches_with_one_setting(tmp_path):
    settings = "[pytest]\nusefixtures = dynamodb_url\ndynamodb_other_endpoints = http://localhost:8001/\n"
    write(tmp_path, {"pytest.ini": settings, "test_a.py": FROM_LOCAL})
    assert "4 passed in" in (printed := pytest_run(tmp_path)), printed


@pytest.mark.slow
def test_a_copy_of_our_marker_line_from_another_release_is_still_ours(tmp_path):
    line = "dynamodb(tables): configure the cluster for this test: its tables"
    files = {
        "pytest.ini": f"[pytest]\nmarkers = {line}\n",
        "conftest.py": f"def pytest_configure(config): config.addinivalue_line('markers', {line!r})",
        "test_a.py": "import boto3, pytest\nclient = boto3.client('dynamodb')\n"
        "@pytest.mark.dynamodb\ndef test_a(): assert client.list_tables()['TableNames'] == []",
    }
    write(tmp_path, files)
    assert "1 passed" in pytest_run(tmp_path)
