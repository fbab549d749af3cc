"""Lambda handlers. Their bugs and fixes are in template.yaml."""

import boto3
from boto3.dynamodb.conditions import Key

db = boto3.resource("dynamodb")


def forget(event):
    db.Table("people").delete_item(Key={"pk": event["id"], "sk": "-"})


def forget_with_permission(event):
    db.Table("people").delete_item(Key={"pk": event["id"], "sk": "-"})


def find(event):
    return db.Table("guests").query(
        IndexName="by-email", KeyConditionExpression=Key("email").eq(event["email"]), Limit=1
    )["Count"]


def find_with_a_deployed_index(event):
    return db.Table("people").query(
        IndexName="by-email", KeyConditionExpression=Key("email").eq(event["email"]), Limit=1
    )["Count"]
