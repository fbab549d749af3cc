"""A project with every kind of test. ORDER lists the kinds in the order in which their tests run.

All kinds use a table `orders`, so that data of the wrong scope cannot go unnoticed.
"""

import os
import subprocess
import sys

import boto3
import pytest
from tables import put, table

DB = boto3.client("dynamodb", "us-east-1")
LOCAL = boto3.client("dynamodb", "us-east-1", endpoint_url="http://localhost:8000")
ORDER = os.environ["ORDER"].split()
MOTO_ACCOUNT, DEFAULT_ACCOUNT = "123456789012", "000000000000"


def turns(kind):
    return pytest.mark.parametrize("turn", [str(place) for place, each in enumerate(ORDER) if each == kind])


def earlier(turn, *kinds):
    return [str(place) for place, each in enumerate(ORDER[: int(turn)]) if each in kinds]


def create(client, name, *ids):
    client.create_table(**table(name))
    for each in ids:
        put(client, name, each)


def contents(client):
    """Return the IDs in each table."""
    return {
        name: {each["id"]["S"] for each in client.scan(TableName=name, ConsistentRead=True)["Items"]}
        for name in client.list_tables()["TableNames"]
    }


def account(client):
    return client.describe_table(TableName="orders")["Table"]["TableArn"].split(":")[4]


SCRIPT = """
import json, os, sys
from urllib.request import Request, urlopen

scope = os.environ["AWS_ACCESS_KEY_ID"] + "/20260101/us-east-1/dynamodb/aws4_request"
headers = {
    "X-Amz-Target": "DynamoDB_20120810.PutItem",
    "Content-Type": "application/x-amz-json-1.0",
    "Authorization": f"AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=host, Signature=0",
    "X-Amz-Date": "20260101T000000Z",
}
body = json.dumps({"TableName": "orders", "Item": {"id": {"S": sys.argv[1]}}})
urlopen(Request(os.environ["AWS_ENDPOINT_URL_DYNAMODB"], body.encode(), headers))
"""


def put_by_script(id_):
    subprocess.run([sys.executable, "-c", SCRIPT, id_], check=True)
