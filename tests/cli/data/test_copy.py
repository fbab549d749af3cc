"""`trinamo copy`. Two Regions of one cluster are its two sides, unless a test says otherwise."""

import json
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Event

import boto3
import pytest
import trio
import trio.testing

from cli.calls import error_of, output_of, run_in_process
from dynamodb.support.server import command, wait_until
from s3.moto_server import serving_s3
from trinamo.cli.data import copier
from trinamo.client.calls.caller import Caller
from trinamo.client.environment import SystemEnvironment
from trinamo.client.retries import Policy
from trinamo.copying.definitions import find_table
from trinamo.copying.progress import CopyFailed
from upstream.engines import scripted

KEY = [{"AttributeName": "id", "KeyType": "HASH"}]
TYPES = [{"AttributeName": "id", "AttributeType": "N"}]
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
INDEXED = {
    "AttributeDefinitions": [*TYPES, {"AttributeName": "owner", "AttributeType": "S"}],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "by-owner",
            "KeySchema": [{"AttributeName": "owner", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "KEYS_ONLY"},
        }
    ],
}
VALUES = {
    "owner": {"S": "é"},
    "nested": {
        "M": {"list": {"L": [{"B": b"\x00\xff"}, {"NULL": True}, {"N": "0.1234567890123456789012345"}]}}
    },
    "tags": {"SS": ["a", "b"]},
}


def client_of(url, region):
    return boto3.client(
        "dynamodb", endpoint_url=url, region_name=region, aws_access_key_id="a", aws_secret_access_key="b"
    )


class Sides:
    def __init__(self, server, target_url=None):
        self.server = server
        target_url = target_url or server.url
        self.source, self.target = client_of(server.url, "us-east-1"), client_of(target_url, "eu-west-1")
        self.words = "copy", server.url, target_url, "--target-region", "eu-west-1"

    def fill(self, count, name="orders", **more):
        create(self.source, name, **more)
        for start in range(0, count, 25):
            numbers = range(start, min(count, start + 25))
            writes = [{"PutRequest": {"Item": {"id": {"N": str(n)}, **VALUES}}} for n in numbers]
            self.source.batch_write_item(RequestItems={name: writes})

    def are_equal(self, name="orders"):
        return items(self.source, name) == items(self.target, name)


def create(client, name="orders", **more):
    table = {"KeySchema": KEY, "AttributeDefinitions": TYPES, "BillingMode": "PAY_PER_REQUEST"}
    return client.create_table(TableName=name, **table | more)["TableDescription"]


def items(client, name="orders"):
    pages = client.get_paginator("scan").paginate(TableName=name, ConsistentRead=True)
    return {item["id"]["N"]: item for page in pages for item in page["Items"]}


@pytest.fixture
def sides(cluster, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return Sides(cluster)


@pytest.mark.slow
def test_a_copy_has_the_definition_the_settings_and_the_items(sides, tmp_path):
    sides.fill(60, **INDEXED, **STREAM, Tags=[{"Key": "team", "Value": "blue"}])
    sides.fill(1, "users")
    expiry = {"Enabled": True, "AttributeName": "ends"}
    sides.source.update_time_to_live(TableName="orders", TimeToLiveSpecification=expiry)
    assert [json.loads(line) for line in output_of(*sides.words)] == [
        {"table": "orders", "items": 60, "differing": 0},
        {"table": "users", "items": 1, "differing": 0},
    ]
    assert sides.are_equal()
    assert sides.target.scan(TableName="orders", IndexName="by-owner")["Count"] == 60
    table = sides.target.describe_table(TableName="orders")["Table"]
    assert table["StreamSpecification"] == STREAM["StreamSpecification"]
    assert sides.target.list_tags_of_resource(ResourceArn=table["TableArn"])["Tags"] == [
        {"Key": "team", "Value": "blue"}
    ]
    assert (
        sides.target.describe_time_to_live(TableName="orders")["TimeToLiveDescription"]["AttributeName"]
        == "ends"
    )
    assert list(tmp_path.iterdir()) == []


@pytest.mark.slow
def test_settings_that_the_target_lacks_are_named(sides):
    sides.fill(3, **INDEXED, **STREAM)
    recovery = {"PointInTimeRecoveryEnabled": True}
    sides.source.update_continuous_backups(TableName="orders", PointInTimeRecoverySpecification=recovery)
    create(sides.target, "new-orders")
    ended = run_in_process(*sides.words, "--table", "orders=new-orders")
    *warnings, error = ended.stderr.splitlines()
    assert (ended.status, "new-orders lacks the index by-owner" in error) == (1, True), error
    assert warnings == [
        "trinamo: warning: new-orders in the target lacks a setting of the source: StreamSpecification",
        "trinamo: warning: new-orders in the target lacks a setting of the source: the index by-owner",
        "trinamo: warning: these settings of orders are not copied: point-in-time recovery",
    ]
    assert items(sides.target, "new-orders") == items(sides.source)

    def change_index(**change):
        sides.target.update_table(
            TableName="new-orders",
            AttributeDefinitions=INDEXED["AttributeDefinitions"],
            GlobalSecondaryIndexUpdates=[change],
        )

    [index] = INDEXED["GlobalSecondaryIndexes"]
    change_index(
        Create=index | {"KeySchema": [*index["KeySchema"], {"AttributeName": "id", "KeyType": "RANGE"}]}
    )
    error = run_in_process(*sides.words, "--table", "orders=new-orders").stderr.splitlines()[-1]
    assert "new-orders has an index by-owner that differs from the source's (delete it, and" in error
    change_index(Delete={"IndexName": "by-owner"})
    change_index(Create=index)
    assert run_in_process(*sides.words, "--table", "orders=new-orders").status == 0
    assert list(Path().iterdir()) == []


@pytest.mark.slow
def test_nothing_is_written_if_one_table_of_the_target_has_items(sides):
    sides.fill(1, "apples")
    sides.fill(1)
    create(sides.target)
    sides.target.put_item(TableName="orders", Item={"id": {"N": "0"}})
    assert "orders in the target has items" in error_of(*sides.words, status=1)
    assert sides.target.list_tables()["TableNames"] == ["orders"]
    assert items(sides.target) == {"0": {"id": {"N": "0"}}}


@pytest.mark.parametrize(
    ("more", "status", "text"),
    [
        (["--table", "nothing"], 1, "there is no table nothing at http://"),
        (["--table", "a=c", "--table", "b=c"], 2, "two tables would be copied into c"),
        (["--follow"], 1, "--follow needs a stream on orders"),
        (["--state", "notes.txt"], 1, "notes.txt is not the state file of a copy"),
        (["--state", "nowhere/state.json"], 1, "nowhere/state.json: No such file or directory"),
        (["--source-region", "ap-south-1"], 1, "there are no tables at http://"),
    ],
)
def test_bad_input_gets_one_line(sides, tmp_path, more, status, text):
    sides.fill(1)
    (tmp_path / "notes.txt").write_text("[1]")
    assert text in error_of(*sides.words, *more, status=status)
    assert (tmp_path / "notes.txt").read_text() == "[1]"


def test_a_side_is_a_url_or_a_region(sides):
    assert "the target: specify a URL" in error_of("copy", sides.server.url, "localhost:8000", status=2)


@pytest.mark.slow
@pytest.mark.parametrize("count", [0, 1])
def test_a_table_is_not_copied_into_itself(sides, count):
    sides.fill(count)
    again = sides.server.url.replace("127.0.0.1", "127.1")
    assert "is the source's table itself" in error_of("copy", sides.server.url, again, status=1)


@pytest.mark.slow
def test_a_copy_waits_for_a_table_that_throttles_and_says_so(sides, monkeypatch):
    monkeypatch.setattr(copier, "_RETRIES", Policy(tries_max=1))
    monkeypatch.setattr(copier, "THROTTLED_PAUSE_S", 0.0)
    sides.fill(1)
    sides.server.change("faults", verb="throttle", operation="BatchWriteItem", count=3)
    ended = run_in_process(*sides.words)
    assert (ended.status, ended.stderr.count("the target throttles")) == (0, 1)
    assert sides.are_equal()
    monkeypatch.setattr(copier, "THROTTLED_MAX_S", 0.0)
    sides.server.change("faults", verb="throttle", operation="Scan")
    ended = run_in_process(*sides.words, "--table", "orders=again")
    assert (ended.status, "Scan at the target: Throttling" in ended.stderr) == (1, True)


def test_the_session_token_is_taken_out_of_errors(sides, monkeypatch):
    def quote(_, headers):
        text = f"The Canonical String should have been {headers['x-amz-security-token']}"
        return 400, json.dumps({"__type": "x#InvalidSignatureException", "message": text}).encode()

    keys = {"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b", "AWS_SESSION_TOKEN": "the/session/token"}
    for name, value in keys.items():
        monkeypatch.setenv(name, value)
    sides.fill(0)
    with scripted(quote) as (url, received):
        received.append("ListTables")
        assert error_of("copy", sides.server.url, url, status=1).endswith("have been [redacted]\n")
    monkeypatch.setenv("AWS_SESSION_TOKEN", "the/session\ntoken")
    assert "line break in a header" in error_of(*sides.words, status=1)


@pytest.mark.slow
def test_the_wait_for_a_table_has_an_end():
    class Creating:
        async def call(self, operation, parameters):
            return {"Table": {"TableStatus": "CREATING"}}

    async def find():
        with trio.fail_after(86_400):
            await find_table(Caller(Creating(), SystemEnvironment(), Policy()), "orders")

    with pytest.raises(CopyFailed, match="orders is still CREATING"):
        trio.run(find, clock=trio.testing.MockClock(autojump_threshold=0))


def interrupted(sides):
    sides.fill(30)
    create(sides.target)
    words = command(*sides.words, "--rate", "5", "--segments", "1")
    with subprocess.Popen(words, stderr=subprocess.PIPE) as process:
        wait_until(lambda: len(items(sides.target)) >= 3, "items arrive", 60)
        assert "is in use by another copy" in error_of(*sides.words, status=1)
        process.send_signal(signal.SIGINT)
        assert b"run the same command to resume the copy" in process.communicate(timeout=60)[1]
    assert process.returncode == 130


@pytest.mark.slow
def test_an_interrupted_copy_continues_and_its_verification_finds_every_kind_of_difference(sides):
    interrupted(sides)
    changed, deleted = list(items(sides.target))[:2]  # the scan does not come by these again
    sides.target.put_item(TableName="orders", Item={"id": {"N": changed}})
    sides.target.delete_item(TableName="orders", Key={"id": {"N": deleted}})
    sides.target.put_item(TableName="orders", Item={"id": {"N": "99"}})
    ended = run_in_process(*sides.words)
    assert (ended.status, json.loads(ended.stdout)) == (1, {"table": "orders", "items": 30, "differing": 3})
    assert 'orders differs at the key {"id": 99}' in ended.stderr
    assert "--repair, which undoes all other writes to the target" in ended.stderr
    assert "99" in items(sides.target)
    ended = run_in_process(*sides.words, "--repair")
    assert (ended.status, json.loads(ended.stdout)["differing"]) == (0, 0)
    assert sides.are_equal()


@pytest.mark.slow
def test_a_copy_does_not_continue_into_a_table_that_somebody_else_has_made_since(sides):
    interrupted(sides)
    sides.target.delete_table(TableName="orders")
    create(sides.target)
    sides.target.put_item(TableName="orders", Item={"id": {"N": "99"}})
    assert "orders in the target has items" in error_of(*sides.words, "--repair", status=1)


@pytest.mark.slow
def test_a_copy_that_follows_under_writes_splits_and_crashes_ends_equal_to_its_source(sides):
    sides.fill(200, **STREAM)
    done = Event()

    def write():
        for number in range(20_000):
            key = {"id": {"N": str(number * 7 % 250)}}
            if done.is_set():
                return
            if number % 3:
                sides.source.put_item(TableName="orders", Item={**key, "v": {"N": str(number)}})
            else:
                sides.source.delete_item(TableName="orders", Key=key)

    def start(*more):
        words = command(*sides.words, "--follow", *more)
        return subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    create(sides.target, **STREAM)
    with ThreadPoolExecutor(1) as pool:
        writing = pool.submit(write)
        try:
            with start("--rate", "50") as scanning:
                wait_until(lambda: len(items(sides.target)) > 60, "the scan has come some way", 60)
                scanning.kill()
            sides.server.change("split", table="orders")
            with start() as following:
                assert "following the source" in following.stderr.readline()
                sides.server.change("split", table="orders")
                following.kill()
        finally:
            done.set()
        writing.result()
    with start() as last:
        assert "following the source" in last.stderr.readline()
        sides.source.put_item(TableName="orders", Item={"id": {"N": "1000"}})
        last.send_signal(signal.SIGINT)
        result = json.loads(last.communicate(timeout=60)[0])
    assert (last.returncode, result["differing"]) == (0, 0)
    assert result["changes"] > 0
    assert sides.are_equal()


@pytest.mark.slow
@pytest.mark.parametrize("repair", [False, True])
def test_a_copy_that_follows_warns_before_it_can_undo_writes_to_the_target(sides, monkeypatch, repair):
    monkeypatch.setenv("TRINAMO_STREAM_DELAY", "0")
    sides.fill(1, **STREAM)
    words = command(*sides.words, "--follow", *["--repair"] * repair)
    with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as copy:
        try:
            following = copy.stderr.readline()
            for id_ in "0", "99":
                sides.target.put_item(TableName="orders", Item={"id": {"N": id_}})
            sides.source.delete_item(TableName="orders", Key={"id": {"N": "0"}})  # as TTL does
            copy.send_signal(signal.SIGINT)
            before_signal = following + copy.stderr.read().partition("applying the last changes")[0]
        finally:
            copy.kill()
    assert list(items(sides.target)) == ([] if repair else ["99"])
    assert "Do not write to the target until this command has ended" in before_signal
    assert ("the first Ctrl-C starts --repair" in before_signal) == repair


@pytest.mark.slow
def test_a_table_goes_to_another_engine_and_back(sides):
    with serving_s3() as (moto, _):
        there = Sides(sides.server, moto)
        there.fill(40, **INDEXED)
        assert run_in_process(*there.words).status == 0
        back = "copy", moto, sides.server.url, "--source-region", "eu-west-1", "--table", "orders=again"
        assert run_in_process(*back).status == 0
        there.target.delete_table(TableName="orders")  # moto's tables belong to the process
    assert items(sides.source, "again") == items(sides.source)


@pytest.mark.slow
@pytest.mark.parametrize(("verb", "operation"), [("unprocessed", "BatchWriteItem"), ("throttle", "Scan")])
def test_a_copy_reports_throttling_although_each_request_succeeds_in_the_end(sides, verb, operation):
    sides.fill(20)
    sides.server.change("faults", verb=verb, operation=operation, count=1)
    ended = run_in_process(*sides.words)
    assert (ended.status, ended.stderr.count(f"throttles {operation}")) == (0, 1)
