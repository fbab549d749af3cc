"""The clients, and the parameters that many requests share.

No function here sends a request, because the report would merge the findings of its callers.
"""

import random
import time
import uuid

import boto3
from boto3.dynamodb.conditions import Key
from botocore.config import Config

db = boto3.resource("dynamodb").meta.client
without_retries = boto3.resource("dynamodb", config=Config(retries={"total_max_attempts": 1})).meta.client
errors = db.exceptions

IF_NEW = {"ConditionExpression": "attribute_not_exists(pk)"}


class Refused(Exception):
    pass


def key(pk, sk="-"):
    return {"pk": pk, "sk": sk}


def change(pk, expression, condition=None, **values):
    """Return the parameters of an UpdateItem."""
    request = {"Key": key(pk), "UpdateExpression": expression}
    request["ExpressionAttributeValues"] = {f":{name}": value for name, value in values.items()}
    return request | ({"ConditionExpression": condition} if condition else {})


def update(table, *arguments, **values):
    return {"Update": {"TableName": table.name, **change(*arguments, **values)}}


def put(table, item, **more):
    return {"Put": {"TableName": table.name, "Item": item, **more}}


def consistent(pk):
    return {"Key": key(pk), "ConsistentRead": True}


def under(pk):
    return {"KeyConditionExpression": Key("pk").eq(pk), "ConsistentRead": True}


def with_email(email):
    return {"IndexName": "by-email", "KeyConditionExpression": Key("email").eq(email)}


def if_same(item):
    """Return the condition of a put that replaces `item`."""
    return {"ConditionExpression": "version = :seen", "ExpressionAttributeValues": {":seen": item["version"]}}


def new_id():
    return str(uuid.uuid4())


def attempts():
    """Yield for up to a minute, with jittered backoff."""
    deadline, pause = time.monotonic() + 60, 0.05
    while time.monotonic() < deadline:
        yield
        time.sleep(random.uniform(0, pause))
        pause = min(2 * pause, 1)


def back_off(attempt):
    time.sleep(0.05 * 2**attempt)
