"""Under `--trinamo`, Scans have moto's order, and an index with a BOOL key can be read. Plain moto is the oracle."""

import json

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

CONFTEST = """
import boto3
import pytest
from moto import mock_aws


def keys(*names):
    return [{"AttributeName": name, "KeyType": role} for name, role in zip(names, ("HASH", "RANGE"))]


@pytest.fixture
def parcels():
    with mock_aws():
        types = {"id": "N", "leg": "S", "city": "S", "late": "BOOL"}
        yield boto3.resource("dynamodb", "eu-west-1").create_table(
            TableName="parcels",
            KeySchema=keys("id", "leg"),
            AttributeDefinitions=[{"AttributeName": name, "AttributeType": kind} for name, kind in types.items()],
            GlobalSecondaryIndexes=[
                {"IndexName": "by-city", "KeySchema": keys("city"), "Projection": {"ProjectionType": "ALL"}},
                {"IndexName": "by-late", "KeySchema": keys("late", "city"), "Projection": {"ProjectionType": "KEYS_ONLY"}},
            ],
            BillingMode="PAY_PER_REQUEST",
        )
"""

READS = """
import json
from pathlib import Path

import boto3
from boto3.dynamodb.conditions import Attr, Key

from tables import put, table


def fill(parcels):
    for n in 10, -3, 9, 100, 2, 7:
        parcels.put_item(Item={"id": n, "leg": "b", "city": "zyx"[n % 3], "late": n % 2 == 0, "kg": n})
        parcels.put_item(Item={"id": n, "leg": "a", "city": "w"})


def pages(read, **asked):
    while True:
        page = read(**asked)
        if page["Items"]:
            yield page["Items"]
        if "LastEvaluatedKey" not in page:
            return
        asked["ExclusiveStartKey"] = page["LastEvaluatedKey"]


def test_reads(parcels):
    fill(parcels)
    late = {"IndexName": "by-late", "KeyConditionExpression": Key("late").eq(True)}
    legacy = {"late": {"ComparisonOperator": "EQ", "AttributeValueList": [False]}}
    seen = [
        sorted(parcels.attribute_definitions, key=str),
        *pages(parcels.scan),
        *pages(parcels.scan, Limit=5, FilterExpression=Attr("kg").gt(2), ProjectionExpression="kg"),
        *pages(parcels.scan, IndexName="by-city", Limit=4),
        *pages(parcels.scan, IndexName="by-late", Limit=4, FilterExpression=Attr("id").gt(2)),
        *pages(parcels.query, **late, Limit=2, ScanIndexForward=False),
        *pages(parcels.query, IndexName="by-late", KeyConditions=legacy),
        parcels.query(**late, Select="COUNT")["Count"],
        parcels.meta.client.execute_statement(Statement="SELECT * FROM parcels")["Items"],
        parcels.meta.client.execute_statement(Statement="SELECT * FROM parcels WHERE id = ?", Parameters=[9])["Items"],
    ]
    for page in pages(parcels.scan, Limit=3):  # the item of the cursor is gone
        seen.append(page)
        parcels.delete_item(Key={name: page[-1][name] for name in ("id", "leg")})
    Path("seen.json").write_text(json.dumps(seen, default=str))


def test_segments_and_large_pages_have_each_item_once(parcels):
    for n in range(12):
        parcels.put_item(Item={"id": n, "leg": "a", "label": "x" * 100_000})
    assert [len(page) for page in pages(parcels.scan)] == [11, 1]
    parts = [sum(pages(parcels.scan, Segment=n, TotalSegments=3, Limit=2), []) for n in range(3)]
    parts = [[item["id"] for item in part] for part in parts]
    assert (parts, sorted(sum(parts, []))) == (list(map(sorted, parts)), list(range(12)))


def test_with_a_snapshot_and_a_fault(dynamodb_cluster, parcels):
    fill(parcels)
    dynamodb_cluster.reset(dynamodb_cluster.snapshot())
    whole = parcels.scan()["Items"]
    dynamodb_cluster.faults.short_pages(items=5)
    assert list(pages(parcels.scan)) == [whole[:5], whole[5:10], whole[10:]]
    assert (whole[0]["id"], parcels.scan(IndexName="by-late")["Count"]) == (-3, 6)


def test_without_a_mock_the_order_is_that_of_the_hash():
    db = boto3.client("dynamodb", "eu-west-1")
    db.create_table(**table("plain"))
    for id_ in "abcdef":
        put(db, "plain", id_)
    assert [item["id"]["S"] for item in db.scan(TableName="plain")["Items"]] != list("abcdef")
"""


def test_reads_return_what_moto_returns(tmp_path):
    write(tmp_path, {"conftest.py": CONFTEST, "test_a.py": READS})
    assert "1 passed" in (printed := pytest_run(tmp_path, "-p", "no:trinamo", "test_a.py::test_reads")), (
        printed
    )
    expected = json.loads((tmp_path / "seen.json").read_text())
    assert "4 passed" in (printed := pytest_run(tmp_path, "--trinamo")), printed
    assert json.loads((tmp_path / "seen.json").read_text()) == expected


DEPOT = """
def oldest(table):
    return table.scan(ConsistentRead=True)["Items"][0]["id"]


def oldest_by_id(table):
    return min(item["id"] for item in table.scan(ConsistentRead=True)["Items"])


def ship_oldest(table):
    first = table.scan(ConsistentRead=True)["Items"][0]
    table.delete_item(Key={"id": first["id"], "leg": "a"})
    return first["id"]


def ship_oldest_by_id(table):
    first = min(item["id"] for item in table.scan(ConsistentRead=True)["Items"])
    table.delete_item(Key={"id": first, "leg": "a"})
    return first
"""

DEPOT_TESTS = """
import pytest

import depot


@pytest.mark.parametrize("call", [depot.oldest, depot.oldest_by_id, depot.ship_oldest, depot.ship_oldest_by_id])
def test_it(parcels, call):
    for n in 5, 3, 8, 4:
        parcels.put_item(Item={"id": n, "leg": "a"})
    assert call(parcels) == 3
"""


def test_chaos_advises_only_the_code_that_depends_on_the_order(tmp_path):
    write(tmp_path, {"conftest.py": CONFTEST, "depot.py": DEPOT, "test_a.py": DEPOT_TESTS})
    printed = pytest_run(tmp_path, "--dynamodb-chaos-only=result_order", "--dynamodb-sarif=found.sarif")
    assert "4 passed" in printed, printed
    results = json.loads((tmp_path / "found.sarif").read_text())["runs"][0]["results"]
    lines = [each["locations"][0]["physicalLocation"]["region"]["startLine"] for each in results]
    assert sorted(lines) == [3, 11], printed


MODELS = """
import botocore.session, pytest
from botocore.hooks import EventAliaser, HierarchicalEmitter


def model(name, folder=None):
    session = botocore.session.get_session()
    session.set_config_variable("data_path", folder)
    return session.get_data(name)


def test_it(pytestconfig, tmp_path):
    assert (model("_retry") is model("_retry")) == pytestconfig.getini("dynamodb_share_models")
    for number in 1, 2:
        (tmp_path / "own.json").write_text(str(number))
        assert model("own", str(tmp_path)) == number

    first, second, own = (EventAliaser(HierarchicalEmitter(), each) for each in (None, None, {"elb": "own"}))
    assert (first._alias_name_cache is second._alias_name_cache) == pytestconfig.getini("dynamodb_share_models")
    for events, name in (first, "elastic-load-balancing"), (own, "own"), (second, "elastic-load-balancing"):
        events.register("call." + name, lambda **_: None)
        assert len(events.emit("call.elb")) == 1
    with pytest.raises(ValueError, match="must accept keyword"):
        first.register("call", lambda *_: None)
"""


@pytest.mark.parametrize("options", [(), ("-o", "dynamodb_share_models=false")])
def test_sessions_share_only_the_models_of_the_sdk(tmp_path, options):
    write(tmp_path, {"test_a.py": MODELS})
    assert "1 passed" in (printed := pytest_run(tmp_path, "--trinamo", *options)), printed


LISTING = """
import os, boto3, botocore.exceptions, pytest


def test_it(monkeypatch):
    listed, listdir = [], os.listdir
    monkeypatch.setattr(os, "listdir", lambda path: listed.append(os.path.basename(path)) or listdir(path))
    session = boto3.Session(region_name="us-east-1")
    assert list(session.resource("dynamodb").tables.all()) == []
    assert set(listed) == {"dynamodb"}

    assert {"dynamodb", "s3"} < set(session.get_available_services())
    with pytest.raises(boto3.exceptions.ResourceNotExistsError, match="- s3"):
        session.resource("dynamodbstreams")
    with pytest.raises(botocore.exceptions.UnknownServiceError, match="dynamodbstreams"):
        session.client("dynamo")
"""


def test_the_models_of_dynamodb_load_without_a_list_of_all_services(tmp_path):
    write(tmp_path, {"test_a.py": LISTING})
    assert "1 passed" in (printed := pytest_run(tmp_path, "--trinamo")), printed
