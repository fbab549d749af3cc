"""The complete example of docs/dynamodb/permissions.md."""

import boto3
import pytest
from botocore.exceptions import ClientError

NOTES = {
    "TableName": "notes",
    "AttributeDefinitions": [{"AttributeName": "tenant", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "tenant", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
TENANT = {
    "Version": "2012-10-17",
    "Statement": [
        {
            "Sid": "OwnItems",
            "Effect": "Allow",
            "Action": [
                "dynamodb:GetItem",
                "dynamodb:Query",
                "dynamodb:BatchGetItem",
                "dynamodb:PartiQLSelect",
            ],
            "Resource": "arn:aws:dynamodb:*:*:table/notes",
            "Condition": {
                "ForAllValues:StringEquals": {"dynamodb:LeadingKeys": "${aws:PrincipalTag/tenant}"}
            },
        },
        {
            "Sid": "NoScans",
            "Effect": "Deny",
            "Action": "dynamodb:PartiQLSelect",
            "Resource": "*",
            "Condition": {"Bool": {"dynamodb:FullTableScan": "true"}},
        },
    ],
}
READS = {
    "GetItem": lambda db, key: db.get_item(TableName="notes", Key=key),
    "Query": lambda db, key: db.query(
        TableName="notes",
        KeyConditionExpression="tenant = :t",
        ExpressionAttributeValues={":t": key["tenant"]},
    ),
    "batch": lambda db, key: db.batch_get_item(RequestItems={"notes": {"Keys": [key]}}),
    "transaction": lambda db, key: db.transact_get_items(
        TransactItems=[{"Get": {"TableName": "notes", "Key": key}}]
    ),
    "PartiQL": lambda db, key: db.execute_statement(
        Statement="SELECT * FROM notes WHERE tenant = ?", Parameters=[key["tenant"]]
    ),
}
ANN, BOB = {"tenant": {"S": "ann"}}, {"tenant": {"S": "bob"}}


@pytest.mark.dynamodb(tables=[NOTES])
@pytest.mark.parametrize("read", READS.values(), ids=READS)
def test_a_tenant_reads_only_its_own_items(dynamodb_cluster, read):
    db = boto3.client("dynamodb")
    for key in (ANN, BOB):
        db.put_item(TableName="notes", Item={**key, "text": {"S": "secret"}})
    with dynamodb_cluster.acting_as(TENANT, context={"aws:PrincipalTag/tenant": "ann"}):
        assert "secret" in str(read(db, ANN))
        with pytest.raises(ClientError, match="AccessDeniedException"):
            read(db, BOB)
        with pytest.raises(ClientError, match="explicit deny"):
            db.execute_statement(Statement="SELECT * FROM notes")


@pytest.mark.dynamodb(tables=[NOTES])
def test_reading_a_note_needs_one_action(dynamodb_cluster):
    db = boto3.client("dynamodb")
    db.put_item(TableName="notes", Item=ANN)
    dynamodb_cluster.least_policy(clear=True)

    db.get_item(TableName="notes", Key=ANN)  # call your program here
    policy = dynamodb_cluster.least_policy()
    assert [statement["Action"] for statement in policy["Statement"]] == [["dynamodb:GetItem"]]

    with dynamodb_cluster.acting_as(policy):
        db.get_item(TableName="notes", Key=ANN)
        with pytest.raises(ClientError, match="AccessDeniedException"):
            db.delete_item(TableName="notes", Key=ANN)
