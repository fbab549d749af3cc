"""The complete example of docs/dynamodb/capacity.md."""

import boto3
import pytest

ORDERS = {
    "TableName": "orders",
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "ProvisionedThroughput": {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5},
}
WRITES = {
    "ServiceNamespace": "dynamodb",
    "ResourceId": "table/orders",
    "ScalableDimension": "dynamodb:table:WriteCapacityUnits",
}


@pytest.mark.dynamodb(tables=[ORDERS])
def test_capacity_follows_the_load(dynamodb_cluster):
    dynamodb, scaling = boto3.client("dynamodb"), boto3.client("application-autoscaling")
    scaling.register_scalable_target(**WRITES, MinCapacity=2, MaxCapacity=8)
    scaling.put_scaling_policy(
        **WRITES,
        PolicyName="writes",
        PolicyType="TargetTrackingScaling",
        TargetTrackingScalingPolicyConfiguration={
            "TargetValue": 70,
            "PredefinedMetricSpecification": {"PredefinedMetricType": "DynamoDBWriteCapacityUtilization"},
        },
    )

    def units():
        return dynamodb.describe_table(TableName="orders")["Table"]["ProvisionedThroughput"][
            "WriteCapacityUnits"
        ]

    for _ in range(4):  # two minutes are enough, unless a real minute ends in between
        dynamodb.put_item(TableName="orders", Item={"id": {"S": "a"}, "text": {"S": "x" * 350_000}})
        dynamodb_cluster.clock.advance("1m")
    assert units() == 8
    dynamodb_cluster.clock.advance("15m")
    assert units() == 2
