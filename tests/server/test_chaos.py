"""`trinamo dev --chaos`: a correct program gets right results, and the log says what it has met."""

import os
import re
import subprocess
from contextlib import suppress

import boto3
import pytest
from botocore.config import Config as ClientConfig
from botocore.exceptions import ClientError

from dynamodb.regions.test_strong_tables import A, B, C, making
from dynamodb.support.server import command, serving, wait_until

TABLE = {
    "TableName": "rows",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "N"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
pytestmark = pytest.mark.slow

MET = {"short_pages", "unprocessed_items", "stale_reads", "lost_answer", "throttle"}


def met(text):
    return set(re.findall(r"chaos (\w+):", text))


def written(server):
    """Return its stderr so far, without moving the position at which it writes."""
    return os.pread(server.stderr.fileno(), 1 << 22, 0).decode()


@pytest.mark.soak_cases("flags1")
@pytest.mark.parametrize("flags", [("--log", "requests"), ("--processes",)])
def test_a_correct_program_is_disturbed_and_right(flags):
    with serving("--chaos", "--chaos-rate", "0.5", *flags) as server:
        keys = {"aws_access_key_id": "any", "aws_secret_access_key": "any", "region_name": "us-east-1"}
        once = ClientConfig(retries={"total_max_attempts": 2})
        table = boto3.resource("dynamodb", endpoint_url=server.url, config=once, **keys).create_table(**TABLE)
        pages = table.meta.client.get_paginator("scan")
        logged = set()
        for number in range(0, 400, 2):
            with table.batch_writer() as batch:
                batch.put_item(Item={"id": number})
                batch.put_item(Item={"id": number + 1})
            table.get_item(Key={"id": number + 1})
            found = pages.paginate(TableName="rows", ConsistentRead=True).build_full_result()["Items"]
            assert sorted(item["id"] for item in found) == list(range(number + 2))
            logged |= met(str(server.view("requests")))
            if logged == MET:
                break
        table.meta.client.close()
        assert logged == MET
        if "--log" in flags:
            wait_until(lambda: met(written(server)) == MET, "stderr has the same marks", 60)


def disturbances(seed, nodes):
    """Return what chaos does to each of a fixed sequence of requests."""
    with serving("--chaos", "--chaos-rate", "0.5", "--seed", seed, "--nodes", nodes) as server:
        keys = {"aws_access_key_id": "any", "aws_secret_access_key": "any", "region_name": "us-east-1"}
        once = ClientConfig(retries={"total_max_attempts": 1})
        table = boto3.resource("dynamodb", endpoint_url=server.url, config=once, **keys).create_table(**TABLE)
        seen = []
        for number in range(40):
            try:
                table.put_item(Item={"id": number})
                seen.append(("Item" in table.get_item(Key={"id": number}), table.scan()["Count"]))
            except ClientError as error:
                seen.append((error.operation_name, error.response["Error"]["Code"]))
        table.meta.client.close()
        return seen


def test_a_seed_repeats_the_disturbances_whatever_the_nodes_draw():
    assert disturbances("7", "3") == disturbances("7", "1") != disturbances("8", "1")


@pytest.mark.parametrize(
    ("flags", "error"),
    [
        (["--chaos-rate", "0.1"], "needs --chaos"),
        (["--chaos", "--chaos-rate", "5"], "must be from 0 to 1, not 5"),
    ],
)
def test_a_wrong_rate_is_refused(flags, error):
    ended = subprocess.run(
        command("dev", "--port", "0", *flags), capture_output=True, text=True, timeout=60, check=False
    )
    assert ended.returncode == 2
    assert f"--chaos-rate {error}" in ended.stderr


def test_only_a_plain_read_lags_in_another_region_of_a_strong_table():
    with serving("--chaos", "--chaos-rate", "0.5", "--seed", "1", "--nodes", "1") as server:
        session, once = boto3.Session("any", "any"), ClientConfig(retries={"total_max_attempts": 1})
        east, west = (
            session.client("dynamodb", each, endpoint_url=server.url, config=once) for each in (A, C)
        )
        east.create_table(**TABLE)
        east.update_table(TableName="rows", **making(B, C))
        seen = set()
        for number, consistent in enumerate([False, True] * 40):
            key = {"id": {"N": str(number)}}
            with suppress(ClientError):
                east.put_item(TableName="rows", Item=key)
                read = west.get_item(TableName="rows", Key=key, ConsistentRead=consistent)
                seen.add((consistent, "Item" in read))
        east.close()
        west.close()
    assert seen == {(True, True), (False, True), (False, False)}
