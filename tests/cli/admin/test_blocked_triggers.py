"""`trinamo triggers` against a server whose handler fails for one record."""

import json
import re
import shlex
from pathlib import Path

import boto3
import pytest

from cli.calls import error_of, output_of
from cli.conftest import use_server
from cli.data.test_data_commands import on_terminal
from cli.serve.test_triggers import WAIT_S
from dynamodb.support.server import serving, wait_until

pytestmark = pytest.mark.slow

TEMPLATE = """
Transform: AWS::Serverless-2016-10-31
Resources:
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: orders
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      StreamSpecification: {StreamViewType: NEW_IMAGE}
  Totals:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.13
      Handler: totals.handler
      Events:
        Changes:
          Type: DynamoDB
          Properties:
            Stream: !GetAtt Orders.StreamArn
            StartingPosition: TRIM_HORIZON
            BatchSize: 3
            MaximumBatchingWindowInSeconds: 1
"""
HANDLER = """
def handler(event, context):
    keys = [each["dynamodb"]["Keys"]["id"]["S"] for each in event["Records"]]
    if any(each.startswith("bad") for each in keys):
        raise ValueError("no price \\x1b[31m[bold]")
    with open("taken.txt", "a") as file:
        print(*keys, file=file)
"""
BAD = "bad\x1b]0;title\x07\x9b"


def blockable_project():
    Path("template.yaml").write_text(TEMPLATE)
    Path("totals.py").write_text(HANDLER)
    return "--init", "template.yaml", "--function", "Totals"


def put(server, *keys, region="us-east-1"):
    db = boto3.client(
        "dynamodb", region, endpoint_url=server.url, aws_access_key_id="a", aws_secret_access_key="b"
    )
    db.batch_write_item(
        RequestItems={"orders": [{"PutRequest": {"Item": {"id": {"S": each}}}} for each in keys]}
    )


def block(server, region="us-east-1"):
    for key in "a", BAD, "c":
        put(server, key, region=region)
    is_blocked = lambda: any(each["blocked"] for each in server.view("triggers")["triggers"])  # noqa: E731
    wait_until(is_blocked, "the trigger is blocked", WAIT_S)


def taken():
    return Path("taken.txt").read_text().split() if Path("taken.txt").exists() else []


@pytest.mark.soak_cases("flags1-us-east-1")
@pytest.mark.parametrize(
    ("flags", "region"),
    [((), "us-east-1"), (("--processes",), "us-east-1"), (("--region", "eu-west-1"), "eu-west-1")],
)
def test_a_skip_outlasts_a_kill_and_drops_only_its_record(tmp_path, monkeypatch, flags, region):
    monkeypatch.chdir(tmp_path)
    flags = *flags, *blockable_project(), "--data", "data"
    with serving(*flags) as server:
        use_server(server, monkeypatch)
        block(server, region)
        [name] = [each["name"] for each in map(json.loads, output_of("triggers")) if each["blocked"]]
        [shard] = map(json.loads, output_of("triggers", "bisect", name))
        assert shard["record"]["Keys"] == {"id": {"S": BAD}}
        assert "no record 'abc' blocks" in error_of("triggers", "skip", name, "abc", status=1)
        [record] = map(json.loads, output_of("triggers", "skip", name, shard["record"]["eventID"]))
        assert record["dynamodb"]["NewImage"] == {"id": {"S": BAD}}
        server.kill_and_wait_for_nodes()
    with serving(*flags) as server:
        put(server, "d", region=region)
        wait_until(lambda: "d" in taken(), "the later record came", WAIT_S)
        assert list(dict.fromkeys(taken())) == ["a", "c", "d"]
        assert [each["failures"] for each in server.view("triggers")["triggers"]] == [0]


def test_a_terminal_gets_each_next_command_and_no_control_character(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with serving(*blockable_project()) as server:
        block(server)
        words, outputs = ["triggers", "--endpoint", server.url], []
        while words:
            outputs.append(on_terminal(*words))
            following = re.search("  To .*?: trinamo (.*)", outputs[-1])
            words = following and shlex.split(following[1])
        wait_until(lambda: taken() == ["a", "c"], "the other records came", WAIT_S)
    assert (
        r'(INSERT {"id":"bad\u001b]0;title\u0007\x9b"}) fails: ValueError: no price \x1b[31m[bold]'
        in outputs[-2]
    )
    assert "Skipped the record" in outputs[-1]
    assert not re.search("\x1b]|\x1b.31m|[\x07\x9b]", "".join(outputs))
