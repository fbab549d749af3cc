"""The stream handler of docs/server/dev-cluster.md."""

# ruff: noqa: T201


def handler(event, context):
    for record in event["Records"]:
        print(record["eventName"], record["dynamodb"]["Keys"])
