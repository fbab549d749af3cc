"""The clients, and the parameters that most requests share."""

import boto3
from botocore.config import Config

db = boto3.resource("dynamodb").meta.client
impatient = boto3.resource("dynamodb", config=Config(retries={"total_max_attempts": 1})).meta.client
Failed = db.exceptions.ConditionalCheckFailedException
Canceled = db.exceptions.TransactionCanceledException

OPEN = {"FilterExpression": "attribute_exists(pending)"}
IF_NEW = {"ConditionExpression": "attribute_not_exists(pk)"}


class Refused(Exception):
    pass


def values(**named):
    return {"ExpressionAttributeValues": {f":{name}": value for name, value in named.items()}}


def at(pk, sk="-"):
    return {"TableName": "shop", "Key": {"pk": pk, "sk": sk}}


def row(pk, attributes):
    return {"TableName": "shop", "Item": {"pk": pk, "sk": "-", **attributes}}


def change(pk, expression, **named):
    return {**at(pk), "UpdateExpression": expression, **values(**named)}


def under(pk, cursor=None):
    start = {"ExclusiveStartKey": cursor} if cursor else {}
    return {
        "TableName": "shop",
        "KeyConditionExpression": "pk = :pk",
        "ConsistentRead": True,
        **values(pk=pk),
        **start,
    }


def indexed(email):
    return {
        "TableName": "shop",
        "IndexName": "gsi",
        "KeyConditionExpression": "email = :email",
        **values(email=email),
    }


def successor(item, attributes):
    """A put with an optimistic lock."""
    put = row(item["pk"], item | attributes | {"revision": item["revision"] + 1})
    return {**put, "ConditionExpression": "revision = :seen", **values(seen=item["revision"])}


def load(pk):
    return db.get_item(**at(pk), ConsistentRead=True).get("Item")
