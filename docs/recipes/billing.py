"""The application of docs/bugs/chaos.md."""

import subprocess

import boto3
from transact import transact

MAILER = METRICS = "true"  # these stand for programs that send something
members = boto3.resource("dynamodb", "us-east-1").Table("members")


def charge(member, cents):
    members.update_item(
        Key={"id": member},
        UpdateExpression="ADD fees :cents",
        ExpressionAttributeValues={":cents": cents},
    )


def charge_once(member, cents):
    fee = {
        "TableName": "members",
        "Key": {"id": member},
        "UpdateExpression": "ADD fees :cents",
        "ExpressionAttributeValues": {":cents": cents},
    }
    transact(members.meta.client, [{"Update": fee}])


def remind(member):
    fees = members.get_item(Key={"id": member}, ConsistentRead=True)["Item"]["fees"]
    subprocess.run([MAILER, member, f"You owe {fees} cents."], check=True)


def count_visit(member):
    subprocess.run([METRICS, "visits"], check=True)  # chaos: allow effects
    # chaos: accept lost_answer (the count need not be exact)
    members.update_item(
        Key={"id": member}, UpdateExpression="ADD visits :one", ExpressionAttributeValues={":one": 1}
    )
