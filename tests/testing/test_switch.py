"""`pytest --trinamo`, and `mock_dynamodb` beside moto. Plain moto is the oracle for how long data lives."""

import re
import subprocess
import sys

import pytest

from testing.fresh_project import pytest_run, write
from testing.moto_project import FILES

pytestmark = pytest.mark.slow

KEYS = {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test"}


def seen_in(folder, *arguments, **environment):
    """Run the project, and return what pytest prints and the notes of its tests."""
    notes = folder / "seen.txt"
    notes.unlink(missing_ok=True)
    printed = pytest_run(folder, "-s", "-W", "ignore", *arguments, SEEN=str(notes), **KEYS, **environment)
    assert " passed in" in printed, printed
    assert "failed" not in printed, printed
    return printed, notes.read_text().splitlines()


@pytest.fixture(scope="module")
def under_moto(tmp_path_factory):
    folder = tmp_path_factory.mktemp("project")
    write(folder, FILES)
    printed, seen = seen_in(folder, "-p", "no:trinamo")
    assert "price: 5.0;" in printed
    return folder, seen


def test_data_lives_as_long_as_under_moto(under_moto):
    folder, expected = under_moto
    printed, seen = seen_in(folder, "--trinamo")
    assert "price: 5;" in printed
    assert seen == expected


@pytest.mark.soak
@pytest.mark.network
def test_data_lives_as_long_as_under_moto_4(tmp_path):
    old, folder = tmp_path / "moto4", tmp_path / "project"
    install = ["install", "-q", "--no-deps", "--no-compile", "--target", str(old), "moto==4.2.14"]
    subprocess.run([sys.executable, "-m", "pip", *install], check=True, capture_output=True)
    write(folder, FILES | {"conftest.py": "import moto\nassert moto.__version__ < '5'\n"})
    options = ["-o", f"pythonpath={old}"]
    _, expected = seen_in(folder, "-p", "no:trinamo", *options)
    printed, seen = seen_in(folder, "-o", "trinamo=true", *options)
    assert "price: 5;" in printed
    assert seen == expected


def test_mock_dynamodb_beside_moto_keeps_data_as_moto_does(under_moto):
    folder, expected = under_moto
    _, seen = seen_in(folder, "test_a.py", "test_b.py", "test_c.py", BESIDE="1")
    assert seen == expected[: len(seen)]


APPLICATION = """
import boto3

from tables import table

DB = boto3.client("dynamodb", region_name="eu-west-1")
LOOSE = table("loose", AttributeDefinitions=[{"AttributeName": each, "AttributeType": "S"} for each in ("id", "age")])


def migrate():
    DB.create_table(**LOOSE)


def everything():
    return DB.scan(TableName="loose")["Items"]
"""

AT_IMPORT = "import shop, tables\nshop.DB.create_table(**tables.table('imported'))\n"

WITH_INVALID_TABLES = """
import os
import subprocess
import sys
import unittest

import boto3
import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError
from moto import mock_aws
from moto.server import ThreadedMotoServer

import shop
from tables import ids, names, put, table


@pytest.fixture
def loose():
    with mock_aws():
        create_loose()
        yield


@pytest.mark.parametrize("id_", "ab")
def test_a_table_of_test_code_is_corrected(loose, id_):
    put(shop.DB, "loose", id_)
    assert (len(shop.everything()), names(shop.DB)) == (1, ["loose"])
    assert len(shop.LOOSE["AttributeDefinitions"]) == 2


@pytest.fixture
def migrated():
    with mock_aws():
        try:
            shop.migrate()
        except ClientError as error:
            return error.response["Error"]["Code"]


def test_that_of_the_application_is_not(migrated):
    assert migrated == "ValidationException"


def test_nor_if_test_code_intercepts_the_call(monkeypatch, request):
    original = BaseClient._make_api_call
    monkeypatch.setattr(BaseClient, "_make_api_call", lambda *arguments: original(*arguments))
    assert request.getfixturevalue("migrated") == "ValidationException"


@mock_aws
def test_nor_is_one_whose_rejection_the_test_expects():
    def create():
        shop.DB.create_table(**shop.LOOSE)

    with pytest.raises(ClientError, match="ValidationException"):
        create()
    with unittest.TestCase().assertRaises(ClientError):
        create()
    unittest.TestCase().assertRaisesRegex(
        ClientError, "ValidationException", shop.DB.create_table, **shop.LOOSE
    )


def create_loose():
    shop.DB.create_table(**shop.LOOSE)  # the line


def test_a_second_creation_is_corrected(loose):
    with pytest.raises(ClientError) as raised:
        create_loose()
    assert raised.value.response["Error"]["Code"] == "ResourceInUseException"


def test_data_of_another_endpoint_outlasts_mocks():
    local = boto3.client("dynamodb", region_name="eu-west-1", endpoint_url="http://localhost:8000")
    local.create_table(**table("local"))
    with mock_aws():
        put(local, "local")
    assert ids(local, "local") == ["a"]
    with mock_aws():
        assert names(shop.DB) == []


@mock_aws
def test_a_subprocess_reaches_the_cluster():
    shop.DB.create_table(**table("orders"))
    program = "import shop; print(shop.DB.list_tables()['TableNames'])"
    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "['orders']\\n"


def test_a_server_of_moto_is_replaced():
    server = ThreadedMotoServer("127.0.0.1", 0, verbose=False)
    server.start()
    url = "http://%s:%d" % server.get_host_and_port()
    try:
        boto3.client("dynamodb", region_name="eu-west-1", endpoint_url=url).create_table(**table("served"))
    finally:
        server.stop()
    assert names(shop.DB) == ["served"]
"""


def test_advice_implies_the_switch_and_invalid_tables_get_one_warning(tmp_path):
    write(tmp_path, {"shop.py": APPLICATION, "conftest.py": AT_IMPORT, "test_shop.py": WITH_INVALID_TABLES})
    printed = pytest_run(tmp_path, "--dynamodb-advice", "--dynamodb-usage", **KEYS)
    assert "9 passed, 1 warning in" in printed, printed
    line = WITH_INVALID_TABLES[: WITH_INVALID_TABLES.index("# the line")].count("\n") + 1
    assert f"test_shop.py:{line}: InvalidTableWarning" in printed
    assert "Remove age from AttributeDefinitions" in printed
    assert re.search(r"adviser examined [1-9]", printed), printed
    assert "test_a_table_of_test_code_is_corrected[a]" in printed.partition("expensive tests")[2]


MIXED = """
import boto3
import pytest
from moto import mock_aws

from tables import ids, names, put, table

DB = boto3.client("dynamodb", region_name="eu-west-1")


@pytest.mark.dynamodb(tables=[table("marked")])
@mock_aws
def test_moto_does_not_remove_the_tables_of_a_mark():
    assert names(DB) == ["marked"]


@pytest.fixture(scope="class")
def orders():
    with mock_aws():
        DB.create_table(**table("orders"))
        yield


@pytest.mark.usefixtures("orders")
class TestFaultsUnderAWiderMock:
    def test_a(self, dynamodb_faults):
        fault = dynamodb_faults.throttle(operation="PutItem", count=1)
        put(DB, "orders", "a")
        assert (fault.fired, names(DB)) == (1, ["orders"])

    def test_b(self):
        put(DB, "orders", "b")

    def test_c(self, dynamodb_url):
        assert ids(DB, "orders") == ["a", "b"]


@mock_aws
def test_nothing_is_left():
    assert names(DB) == []


@pytest.mark.dynamodb(tables=[table("unused")])
def test_a_mark_without_a_request():
    pass


@mock_aws
def test_its_table_is_gone():
    assert names(DB) == []
"""


def test_the_fixtures_of_trinamo_can_be_added_to_tests_for_moto(tmp_path):
    write(tmp_path, {"test_a.py": MIXED})
    assert "7 passed in" in (printed := pytest_run(tmp_path, "--trinamo")), printed


BY_ITSELF = """
import sys

import botocore.session
import pytest
from botocore.awsrequest import AWSRequest

from tables import table


@pytest.mark.parametrize("endpoint", [None, "http://localhost:8000"])
def test_as_pynamodb_5_sends(endpoint):
    db = botocore.session.get_session().create_client("dynamodb", "eu-west-1", endpoint_url=endpoint)
    name = "local" if endpoint else "default"
    db.create_table(**table(name))
    headers = {"X-Amz-Target": "DynamoDB_20120810.ListTables", "Content-Type": "application/x-amz-json-1.0"}
    request = AWSRequest("POST", db.meta.endpoint_url + "/", headers, b"{}")
    db._request_signer.sign("ListTables", request)
    _, response = db._endpoint._event_emitter.emit_until_response(
        "before-send.dynamodb.ListTables", request=request.prepare()
    )
    assert "moto" not in sys.modules
    assert response is not None, "it would be sent to " + request.url
    assert name in response.text
"""


def test_a_library_that_sends_by_itself_reaches_the_cluster_without_moto(tmp_path):
    write(tmp_path, {"test_a.py": BY_ITSELF})
    assert "2 passed in" in (printed := pytest_run(tmp_path, "--trinamo", **KEYS)), printed
