"""An application with one bug in each function. The baselines beside it name its lines, so do not edit it."""

import boto3
from boto3.dynamodb.conditions import Key
from botocore.exceptions import ClientError

db = boto3.resource("dynamodb")
wards, visits = db.Table("wards"), db.Table("visits")


def admit(ward):
    free = wards.get_item(Key={"id": ward}, ConsistentRead=True)["Item"]["beds"]
    wards.put_item(Item={"id": ward, "beds": free - 1})


def discharge(ward):
    wards.update_item(
        Key={"id": ward}, UpdateExpression="ADD beds :one", ExpressionAttributeValues={":one": 1}
    )


def exists(ward):
    try:
        return "Item" in wards.get_item(Key={"id": ward}, ConsistentRead=True)
    except ClientError:
        return False


def days_of(patient):
    return [each["day"] for each in visits.query(KeyConditionExpression=Key("id").eq(patient))["Items"]]


def book(patient, days):
    puts = [{"PutRequest": {"Item": {"id": patient, "day": day}}} for day in days]
    db.batch_write_item(RequestItems={"visits": puts})


def note(ward, text):
    wards.update_item(
        Key={"id": ward},
        UpdateExpression="SET notes = list_append(if_not_exists(notes, :none), :new)",
        ExpressionAttributeValues={":none": [], ":new": [text]},
    )


def close(ward, until):
    wards.put_item(Item={"id": ward, "until": until.isoformat()})
