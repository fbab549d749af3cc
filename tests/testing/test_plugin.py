"""The fixtures, in the test suite of a user: a pytest process of its own, without any import."""

import subprocess
import sys
from pathlib import Path

import pytest

from testing.fresh_project import pytest_run

SUITE = """
import asyncio

import boto3
import pytest

TABLE = {
    "TableName": "orders",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
    "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "expires"},
}


@pytest.mark.dynamodb(tables=[TABLE])
@pytest.mark.parametrize("number", range(3))
def test_every_test_begins_with_empty_tables(dynamodb_url, number):
    db = boto3.client("dynamodb")
    assert db.meta.endpoint_url == dynamodb_url
    assert db.scan(TableName="orders")["Items"] == []
    db.put_item(TableName="orders", Item={"id": {"S": "a"}})
    assert db.describe_time_to_live(TableName="orders")["TimeToLiveDescription"]["AttributeName"] == "expires"


def test_without_a_mark_there_is_no_table(dynamodb_url):
    assert boto3.client("dynamodb").list_tables()["TableNames"] == []


def test_a_test_leaves_faults(dynamodb_cluster, dynamodb_faults):
    assert dynamodb_faults.show() == []
    dynamodb_faults.throttle()
    dynamodb_faults.crash("n1")


def test_the_next_test_begins_without_faults(dynamodb_cluster, dynamodb_faults):
    assert dynamodb_faults.show() == []
    assert all(node["alive"] for node in dynamodb_cluster.describe()["nodes"])


@pytest.mark.dynamodb(mode="realistic", tables=[TABLE])
def test_realistic_tables_are_created_slowly_and_declared_ones_are_ready(dynamodb_url):
    db = boto3.client("dynamodb")
    assert db.describe_table(TableName="orders")["Table"]["TableStatus"] == "ACTIVE"
    creation = {name: value for name, value in TABLE.items() if name != "TimeToLiveSpecification"}
    db.create_table(**{**creation, "TableName": "more"})
    assert db.describe_table(TableName="more")["Table"]["TableStatus"] == "CREATING"


@pytest.mark.dynamodb(tables=[TABLE])
async def test_the_client_works_under_trio(dynamodb):
    orders = dynamodb.table("orders")
    await orders.put({"id": "a", "n": 1})
    assert await orders.get({"id": "a"}) == {"id": "a", "n": 1}


@pytest.mark.dynamodb(tables=[TABLE])
def test_the_client_works_under_asyncio_in_several_event_loops(dynamodb, dynamodb_faults):
    fault = dynamodb_faults.throttle(operation="PutItem", count=1)
    orders = dynamodb.table("orders")
    asyncio.run(orders.put({"id": "a"}))
    assert asyncio.run(orders.scan().all()) == [{"id": "a"}]
    assert fault.fired == 1


def test_that_fails(dynamodb_url):
    assert False, "so that the seed is reported"
"""


APPLICATION = """
import boto3

orders = boto3.resource("dynamodb", region_name="eu-west-3").Table("orders")


def order(event, context):
    orders.put_item(Item={"id": event["id"]})
"""

APPLICATION_TESTS = """
import os
import socket

import application
import boto3
import botocore.exceptions
import pytest

ORDERS = {
    "TableName": "orders",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


def test_without_a_cluster_nothing_is_reached():
    port = int(os.environ["AWS_ENDPOINT_URL_DYNAMODB"].rpartition(":")[2])
    with socket.socket() as client:
        assert client.connect_ex(("127.0.0.1", port)) != 0


@pytest.mark.dynamodb(tables=[ORDERS])
def test_a_client_made_at_import_time_finds_the_cluster():
    application.order({"id": "a"}, None)
    assert application.orders.scan()["Count"] == 1
    assert boto3.client("dynamodb").scan(TableName="orders")["Count"] == 1


@pytest.mark.dynamodb(tables=[ORDERS], mode="realistic")
def test_the_same_client_finds_a_cluster_in_another_mode():
    application.order({"id": "a"}, None)


def test_credentials_of_other_services_are_made_up(dynamodb_url):
    assert os.environ["AWS_ACCESS_KEY_ID"] == os.environ["AWS_SECRET_ACCESS_KEY"] == "test"
    assert os.environ["AWS_EC2_METADATA_DISABLED"] == "true"
"""

PREPARED = """
import boto3
import pytest

pytestmark = pytest.mark.dynamodb(tables=[{
    "TableName": "countries",
    "AttributeDefinitions": [{"AttributeName": "code", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "code", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}])


@pytest.fixture(scope="module", autouse=True)
def countries(dynamodb_module):
    table = boto3.resource("dynamodb").Table("countries")
    for code in ("DE", "FR", "JP"):
        table.put_item(Item={"code": code})


@pytest.mark.parametrize("number", range(3))
def test_every_test_begins_with_the_data_of_the_module(number, dynamodb_cluster):
    table = boto3.resource("dynamodb").Table("countries")
    assert table.scan()["Count"] == 3
    table.delete_item(Key={"code": "DE"})
    dynamodb_cluster.clock.advance("1h")
    assert dynamodb_cluster.clock.advance(0) < 3700
"""

OTHERS = """
import boto3


def test_another_module_begins_without_tables(dynamodb_url):
    assert boto3.client("dynamodb").list_tables()["TableNames"] == []
"""


@pytest.mark.slow
def test_the_fixtures_work_in_another_test_suite(tmp_path: Path) -> None:
    (tmp_path / "test_suite.py").write_text(SUITE)
    printed = pytest_run(tmp_path, "--dynamodb-seed", "12345", "test_suite.py")
    assert "9 passed" in printed, printed
    assert "1 failed" in printed
    assert "to get the same random numbers: --dynamodb-seed=12345" in printed


@pytest.mark.slow
@pytest.mark.parametrize("arguments", [(), ("-n1",)], ids=["alone", "xdist"])
def test_no_test_reaches_aws_through_a_client_made_at_import_time(
    tmp_path: Path, arguments: tuple[str, ...]
) -> None:
    for name, text in ("application", APPLICATION), ("test_application", APPLICATION_TESTS):
        (tmp_path / f"{name}.py").write_text(text)
    credentials = {"AWS_ACCESS_KEY_ID": "AKIAREAL", "AWS_SECRET_ACCESS_KEY": "real"}
    printed = pytest_run(tmp_path, *arguments, **credentials, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS="true")
    assert "4 passed" in printed, printed


@pytest.mark.slow
def test_tables_can_be_filled_once_for_a_module(tmp_path: Path) -> None:
    (tmp_path / "test_countries.py").write_text(PREPARED)
    (tmp_path / "test_others.py").write_text(OTHERS)
    assert "4 passed" in (printed := pytest_run(tmp_path)), printed


WITH_MOTO = """
import os

import moto


def test_moto_answers_clients_that_find_no_endpoint():
    assert "AWS_ENDPOINT_URL_DYNAMODB" not in os.environ


def test_the_cluster_answers_if_a_fixture_is_used(dynamodb_url):
    assert os.environ["AWS_ENDPOINT_URL_DYNAMODB"] == dynamodb_url
"""


@pytest.mark.slow
def test_moto_keeps_the_tests_that_use_no_fixture(tmp_path: Path) -> None:
    """Moto stands aside for clients with an endpoint. An empty module of its name is enough to see that there is none."""
    (tmp_path / "moto.py").touch()
    (tmp_path / "test_with_moto.py").write_text(WITH_MOTO)
    assert "2 passed" in (printed := pytest_run(tmp_path)), printed


@pytest.mark.slow
def test_projects_without_the_fixtures_keep_their_environment(tmp_path: Path) -> None:
    own = "import os\nimport pytest\n\n@pytest.fixture\ndef dynamodb():\n    return os.environ.get('AWS_ENDPOINT_URL_DYNAMODB')\n"
    (tmp_path / "test_own.py").write_text(own + "\ndef test_own(dynamodb):\n    assert dynamodb is None\n")
    assert "1 passed" in (printed := pytest_run(tmp_path)), printed


@pytest.mark.slow
def test_a_mistake_in_the_mark_is_refused_with_a_hint(tmp_path: Path) -> None:
    marks = {
        "tables={'TableName': 'orders'}": "must be a list: tables=[ORDERS]",
        "tables=['none.yaml']": "none.yaml: No such file or directory",
        "mode='realstic'": "mode of the dynamodb marker must be settled or realistic, not 'realstic'",
        "table=[]": "takes the keywords tables, parameters, mode, throttling, partition_limit, regions, nodes, partitions, types and transaction_conflicts, not table",
        "nodes=1": "must be 3, not 1; for one node, set dynamodb_nodes = 1",
        "[]": "takes the keywords tables, parameters, mode",
    }
    tests = (f"@pytest.mark.dynamodb({mark})\ndef test_{n}():\n    pass\n" for n, mark in enumerate(marks))
    (tmp_path / "test_a.py").write_text("\n".join(["import pytest\n", *tests]))
    printed = pytest_run(tmp_path)
    assert [hint for hint in marks.values() if hint not in printed] == [], printed


TEMPLATE = """
Parameters: {Stage: {Type: String}}
Resources:
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: !Sub "orders-${Stage}"
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      BillingMode: PAY_PER_REQUEST
"""


@pytest.mark.slow
def test_tables_and_items_come_from_the_files_of_a_project(tmp_path: Path) -> None:
    (tmp_path / "template.yaml").write_text(TEMPLATE)
    (tmp_path / "items.json").write_text('{"items": {"orders-test": [{"id": {"S": "a"}}]}}')
    (tmp_path / "test_a.py").write_text(
        "import boto3, pytest\n\n"
        "@pytest.mark.dynamodb(tables=['template.yaml', 'items.json'], parameters={'Stage': 'test'})\n"
        "def test_a():\n    assert boto3.client('dynamodb').scan(TableName='orders-test')['Count'] == 1\n"
    )
    assert "1 passed" in (printed := pytest_run(tmp_path)), printed


@pytest.mark.slow
def test_the_plugin_imports_nothing_until_it_is_used() -> None:
    code = "import sys, trinamo.testing.plugin; print([m for m in sys.modules if m in ('trio', 'trinamo.node', 'rocksdict')])"
    ended = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, timeout=60, check=True
    )
    assert ended.stdout.strip() == "[]"


OWN_ENDPOINT = """
import os

import pytest

NAME, OWN = "AWS_ENDPOINT_URL_DYNAMODB", "http://127.0.0.1:7"
AT_IMPORT = os.environ[NAME]


@pytest.fixture(scope="module")
def at_first_use():
    return os.environ[NAME]


def test_before(at_first_use):
    assert AT_IMPORT == at_first_use == os.environ[NAME] == OWN


def test_with_the_cluster(dynamodb_url):
    assert os.environ[NAME] == dynamodb_url


def test_between():
    assert os.environ[NAME] == OWN


@pytest.fixture(scope="session")
def filled(dynamodb_session):
    yield dynamodb_session.url
    assert os.environ[NAME] == dynamodb_session.url


def test_with_prepared_data(filled):
    assert os.environ[NAME] == filled


def test_after():
    assert os.environ[NAME] == OWN
"""


@pytest.mark.slow
@pytest.mark.parametrize("arguments", [(), ("-pmoto", "-n1")], ids=["alone", "moto-and-xdist"])
def test_only_tests_that_use_the_cluster_lose_the_endpoint_of_the_project(
    tmp_path: Path, arguments: tuple[str, ...]
) -> None:
    (tmp_path / "moto.py").touch()
    (tmp_path / "test_own.py").write_text(OWN_ENDPOINT)
    printed = pytest_run(tmp_path, *arguments, AWS_ENDPOINT_URL_DYNAMODB="http://127.0.0.1:7")
    assert "5 passed in" in printed, printed


WITHOUT_FIXTURES = """
import os

import moto

AT_IMPORT = dict(os.environ)


def test_endpoints():
    for environment in AT_IMPORT, os.environ:
        assert {{name: environment.get(name) for name in {expected}}} == {expected}  # {remark}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("remark", "expected"),
    [
        ("", {"AWS_ENDPOINT_URL_DYNAMODB": "http://a", "AWS_ENDPOINT_URL_DYNAMODB_STREAMS": "http://b"}),
        ("trinamo", {"AWS_ENDPOINT_URL_DYNAMODB": "http://a", "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true"}),
        ("trinamo", {"AWS_ENDPOINT_URL": "http://a", "AWS_ENDPOINT_URL_DYNAMODB": None}),
    ],
    ids=["unrelated", "names-trinamo", "endpoint-of-all-services"],
)
def test_a_project_without_the_fixtures_keeps_its_endpoints_beside_moto(
    tmp_path: Path, remark: str, expected: dict[str, str | None]
) -> None:
    (tmp_path / "moto.py").touch()
    (tmp_path / "test_own.py").write_text(WITHOUT_FIXTURES.format(remark=remark, expected=expected))
    printed = pytest_run(tmp_path, **{name: value for name, value in expected.items() if value})
    assert "1 passed" in printed, printed
