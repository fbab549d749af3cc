"""The code under test for test_selection.py."""

import logging

import boto3
from botocore.exceptions import ClientError


def table():
    return boto3.resource("dynamodb").Table("depot")


def parcels(**options):
    found = []
    while (page := table().scan(ConsistentRead=True, **options))["Items"]:
        found += page["Items"]
        if "LastEvaluatedKey" not in page:
            break
        options["ExclusiveStartKey"] = page["LastEvaluatedKey"]
    return found


def weigh(parcel, scale=lambda: None):
    scale()
    weight = table().get_item(Key={"id": parcel}, ConsistentRead=True)["Item"]["weight"]
    table().put_item(Item={"id": parcel, "weight": weight + 1})


def _set(parcel, path):
    table().update_item(
        Key={"id": parcel}, UpdateExpression=f"SET {path} = :v", ExpressionAttributeValues={":v": {}}
    )


def stamp(parcel):
    try:
        _set(parcel, "zone")  # a reserved word
    except ClientError:
        logging.warning("not stamped")


def try_to_set(parcel, path):
    try:
        _set(parcel, path)
    except ClientError:
        return False
    return True


def label(parcel):
    try:
        _set(parcel, "labels.fragile")
    except ClientError:
        _set(parcel, "labels")
        _set(parcel, "labels.fragile")
