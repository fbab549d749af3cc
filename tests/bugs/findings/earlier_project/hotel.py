import boto3
from botocore.exceptions import ClientError


def load(key):
    return boto3.resource("dynamodb").Table("hotel").get_item(Key={"id": key}, ConsistentRead=True)["Item"]


def save(item):
    boto3.resource("dynamodb").Table("hotel").put_item(Item=item)


def pipe(key, *stages):
    state = key
    for stage in stages:
        state = stage(state)


def find(key):
    return load(key)


def occupy(item):
    save(item | {"free": item["free"] - 1})


def vacate(item):
    save(item | {"free": item["free"] + 1})


def arrive():
    pipe("beds", find, occupy)


def leave():
    pipe("beds", find, vacate)


def forget(item):
    save(item)


def close():
    try:
        forget({"id": "beds", "free": 0})
    except ClientError:
        print("not closed")
    return "closed"


def open_():
    try:
        save({"id": "beds", "free": 9})
    except ClientError:
        print("not open")
    return "open"
