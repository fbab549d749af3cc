"""Policies and requests for the tests of permissions, and callers that send them to a cluster in a thread."""

import json
from typing import Any

import attrs

from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.operations import SERVICES
from trinamo.model.requests.signing import Credentials
from trinamo.testing.clusters.running import RunningCluster

ACCOUNT = "000000000000"
ARN = f"arn:aws:dynamodb:us-east-1:{ACCOUNT}:table/"
DENIED = "AccessDeniedException"
DOCS = {
    "TableName": "docs",
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "sk", "kind")],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "kinds",
            "KeySchema": [{"AttributeName": "kind", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
}


def allow(actions="*", resource="*", **more):
    named = [f"dynamodb:{each}" for each in actions.split()]
    return {"Effect": "Allow", "Action": named, "Resource": resource, **more}


def deny(actions="*", resource="*", **more):
    return allow(actions, resource, **more) | {"Effect": "Deny"}


def policy(*statements):
    return {"Version": "2012-10-17", "Statement": list(statements)}


def only(key, *values):
    return {"ForAllValues:StringEquals": {f"dynamodb:{key}": list(values)}}


def key(pk, sk="1"):
    return {"pk": {"S": pk}, "sk": {"S": sk}}


def get(pk, table="docs"):
    return {"TableName": table, "Key": key(pk)}


def put(pk, table="docs", **more):
    return {"TableName": table, "Item": key(pk) | {name: {"S": value} for name, value in more.items()}}


def query(value, name="pk", **more):
    return {
        "TableName": "docs",
        "KeyConditionExpression": f"{name} = :v",
        "ExpressionAttributeValues": {":v": {"S": value}},
        **more,
    }


@attrs.frozen
class Caller:
    """Sends requests as they are given, with an access key."""

    cluster: Any
    key: str = "test"

    def ask(self, operation, parameters):
        """Return the answer; that of an error has its `Code`."""
        headers = {
            "Content-Type": "application/x-amz-json-1.0",
            "X-Amz-Target": f"{SERVICES[operation]}.{operation}",
            "X-Amz-Date": "20260101T000000Z",
            "Authorization": f"AWS4-HMAC-SHA256 Credential={self.key}/20260101/us-east-1/dynamodb/aws4_request,"
            f" SignedHeaders=host, Signature={'0' * 64}",
        }
        body = parameters if isinstance(parameters, str) else json.dumps(parameters)
        answer = self.cluster.send("POST", "/", headers, body.encode())
        assert answer.status in (200, 400), answer
        tree = json.loads(answer.body or b"{}")
        return tree if answer.status == 200 else {"Code": tree.pop("__type").rpartition("#")[2], **tree}

    def code(self, operation, parameters):
        return self.ask(operation, parameters).get("Code", "")


def caller_with(cluster, *statements, **options):
    return Caller(cluster, cluster.credentials(policy(*statements), **options)["AccessKeyId"])


def signed(server, key, secret="test"):
    """Each of its requests has a connection of its own, so they reach all processes."""
    client = RunningCluster(server.url, key, "us-east-1")
    client._credentials = Credentials(key, secret)
    return client


def code(client, operation, parameters):
    try:
        client.request(operation, parameters)
    except ApiError as error:
        return error.code
    return ""
