"""Logs the keys of each call. It fails for a key that begins with "bad", until the item "repaired" exists."""

import boto3

calls = boto3.resource("dynamodb").Table("calls")


def handler(event, context):
    records = event["Records"]
    table = records[0]["eventSourceARN"].split("/")[1]
    keys = [record["dynamodb"]["Keys"]["id"]["S"] for record in records]
    calls.update_item(
        Key={"id": table},
        UpdateExpression="SET batches = list_append(if_not_exists(batches, :none), :keys)",
        ExpressionAttributeValues={":none": [], ":keys": [" ".join(keys)]},
    )
    bad = [record for record, key in zip(records, keys, strict=True) if key.startswith("bad")]
    if not bad or "Item" in calls.get_item(Key={"id": "repaired"}):
        return None
    if table == "partial":
        return {"batchItemFailures": [{"itemIdentifier": bad[0]["dynamodb"]["SequenceNumber"]}]}
    raise ValueError("no price")
