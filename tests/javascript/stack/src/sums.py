import os

import boto3

sums = boto3.resource("dynamodb").Table(os.environ["SUMS"])


def handler(event, context):
    is_poisoned = any(record["dynamodb"]["Keys"]["id"]["S"] == "poison" for record in event["Records"])
    if is_poisoned and "Item" not in sums.get_item(Key={"id": "repaired"}):
        raise ExceptionGroup("the batch failed", [TypeError("the order has no total")])
    for record in event["Records"]:
        sums.update_item(
            Key={"id": "expired" if "userIdentity" in record else record["eventName"]},
            UpdateExpression="ADD n :one",
            ExpressionAttributeValues={":one": 1},
        )
