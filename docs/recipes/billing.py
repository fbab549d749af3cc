"""The application of docs/bugs/chaos.md."""

import subprocess
from contextlib import suppress

import boto3
from boto3.dynamodb.conditions import Attr

MAILER = METRICS = "true"  # these stand for programs that send something
members = boto3.resource("dynamodb", "us-east-1").Table("members")
AlreadyCharged = members.meta.client.exceptions.ConditionalCheckFailedException


def charge(member, cents):
    members.update_item(
        Key={"id": member},
        UpdateExpression="ADD fees :cents",
        ExpressionAttributeValues={":cents": cents},
    )


def charge_once(member, cents, invoice):
    with suppress(AlreadyCharged):
        members.update_item(
            Key={"id": member},
            UpdateExpression="ADD fees :cents SET #invoice = :cents",
            ConditionExpression=Attr(invoice).not_exists(),
            ExpressionAttributeNames={"#invoice": invoice},
            ExpressionAttributeValues={":cents": cents},
        )


def remind(member):
    fees = members.get_item(Key={"id": member}, ConsistentRead=True)["Item"]["fees"]
    subprocess.run([MAILER, member, f"You owe {fees} cents."], check=True)


def count_visit(member):
    subprocess.run([METRICS, "visits"], check=True)  # chaos: allow effects
    # chaos: accept lost_answer (the count need not be exact)
    members.update_item(
        Key={"id": member}, UpdateExpression="ADD visits :one", ExpressionAttributeValues={":one": 1}
    )
