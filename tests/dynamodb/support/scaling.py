"""Requests for tests of auto scaling."""


def creation(table, units=5):
    """Return the CreateTable request of a provisioned table with the key pk, and the index idx by the attribute g."""
    throughput = {"ProvisionedThroughput": {"ReadCapacityUnits": units, "WriteCapacityUnits": units}}
    index = {"IndexName": "idx", "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}]}
    return throughput | {
        "TableName": table,
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "g")],
        "GlobalSecondaryIndexes": [index | throughput | {"Projection": {"ProjectionType": "ALL"}}],
    }


def named(table, index=None, capacity="Write"):
    """Return the members that name a target."""
    return {
        "ServiceNamespace": "dynamodb",
        "ResourceId": f"table/{table}/index/{index}" if index else f"table/{table}",
        "ScalableDimension": f"dynamodb:{'index' if index else 'table'}:{capacity}CapacityUnits",
    }


def policy(table, index=None, capacity="Write", percent=50, **more):
    """Return a PutScalingPolicy request."""
    metric = {"PredefinedMetricType": f"DynamoDB{capacity}CapacityUtilization"}
    tracking = {"TargetValue": percent, "PredefinedMetricSpecification": metric, **more}
    return named(table, index, capacity) | {
        "PolicyName": "tracking",
        "PolicyType": "TargetTrackingScaling",
        "TargetTrackingScalingPolicyConfiguration": tracking,
    }
