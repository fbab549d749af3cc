"""Two tables that together have every member of CreateTable, each with a value that is not its default."""

import json

from dynamodb.support.backing_up import defined, keys, units

KMS_KEY = "0f0f0f0f-1111-2222-3333-444444444444"
_ALLOW = {
    "Effect": "Allow",
    "Principal": {"AWS": "arn:aws:iam::000000000000:root"},
    "Action": "dynamodb:*",
    "Resource": "*",
}
_POLICY = json.dumps({"Version": "2012-10-17", "Statement": [_ALLOW]}, sort_keys=True)
_SOME = {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["title"]}
_GSI = {"IndexName": "by-shelf", "KeySchema": keys("shelf"), "Projection": _SOME}


def _limits(more):
    return {
        "OnDemandThroughput": {"MaxReadRequestUnits": 100 + more, "MaxWriteRequestUnits": 200 + more},
        "WarmThroughput": {"ReadUnitsPerSecond": 15000 + more, "WriteUnitsPerSecond": 6000 + more},
    }


TABLES = [
    {
        "TableName": "books",
        "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": keys("pk", "sk"),
        "AttributeDefinitions": defined("pk", "shelf", "sk"),
        "LocalSecondaryIndexes": [
            {"IndexName": "local", "KeySchema": keys("pk", "shelf"), "Projection": _SOME}
        ],
        "GlobalSecondaryIndexes": [_GSI | _limits(1)],
        "VectorIndexes": [
            {
                "IndexName": "similar",
                "VectorAttribute": {"AttributeName": "embedding"},
                "SearchSchema": [{"AttributeName": "shelf", "SearchSchemaElementType": "HASH"}],
                "Projection": _SOME,
                "Dimensions": 3,
                "DistanceFunction": "COSINE",
            }
        ],
        "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
        "TableClass": "STANDARD_INFREQUENT_ACCESS",
        "DeletionProtectionEnabled": True,
        "Tags": [{"Key": "team", "Value": "library"}],
        "ResourcePolicy": _POLICY,
        "GlobalTableSettingsReplicationMode": "ENABLED",
        **_limits(2),
    },
    {
        "TableName": "loans",
        "KeySchema": keys("pk"),
        "AttributeDefinitions": defined("pk", "shelf"),
        "ProvisionedThroughput": units(6, 7),
        "GlobalSecondaryIndexes": [_GSI | {"ProvisionedThroughput": units(8, 9)}],
        "SSESpecification": {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": KMS_KEY},
    },
]

_INCLUDE = {"projection_type": "INCLUDE", "non_key_attributes": ["title"]}
_INDEX = {"name": "by-shelf", "hash_key": "shelf", **_INCLUDE}


def _limit_blocks(more):
    return {
        "on_demand_throughput": {"max_read_request_units": 100 + more, "max_write_request_units": 200 + more},
        "warm_throughput": {"read_units_per_second": 15000 + more, "write_units_per_second": 6000 + more},
    }


TERRAFORM = {
    "aws_dynamodb_table": {
        "books": {
            "name": "books",
            "billing_mode": "PAY_PER_REQUEST",
            "hash_key": "pk",
            "range_key": "sk",
            "attribute": [{"name": name, "type": "S"} for name in ("pk", "shelf", "sk")],
            "local_secondary_index": [{"name": "local", "range_key": "shelf", **_INCLUDE}],
            "global_secondary_index": [_INDEX | _limit_blocks(1)],
            "stream_enabled": True,
            "stream_view_type": "NEW_AND_OLD_IMAGES",
            "table_class": "STANDARD_INFREQUENT_ACCESS",
            "deletion_protection_enabled": True,
            "tags": {"team": "library"},
            **_limit_blocks(2),
        },
        "loans": {
            "name": "loans",
            "hash_key": "pk",
            "attribute": [{"name": name, "type": "S"} for name in ("pk", "shelf")],
            "read_capacity": 6,
            "write_capacity": 7,
            "global_secondary_index": [_INDEX | {"read_capacity": 8, "write_capacity": 9}],
            "server_side_encryption": {"enabled": True, "kms_key_arn": KMS_KEY},
        },
    },
    "aws_dynamodb_resource_policy": {
        "books": {"resource_arn": "${aws_dynamodb_table.books.arn}", "policy": _POLICY}
    },
}
"""The same tables as Terraform's resources."""


def cloudformation_resource(table):
    properties = json.loads(json.dumps(table).replace('"Enabled"', '"SSEEnabled"'))
    properties.get("StreamSpecification", {}).pop("StreamEnabled", None)
    if "ResourcePolicy" in table:
        properties["ResourcePolicy"] = {"PolicyDocument": json.loads(table["ResourcePolicy"])}
    return {"Type": "AWS::DynamoDB::Table", "Properties": properties}
