"""The complete example of docs/dynamodb/export-import.md."""

import boto3
from moto import mock_aws

from trinamo.testing import mock_dynamodb

KEYS = {
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@mock_aws
@mock_dynamodb
def test_an_export_is_imported():
    dynamodb, s3 = (boto3.client(name, region_name="us-east-1") for name in ("dynamodb", "s3"))
    s3.create_bucket(Bucket="exports")
    arn = dynamodb.create_table(TableName="orders", **KEYS)["TableDescription"]["TableArn"]
    dynamodb.update_continuous_backups(
        TableName="orders", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
    )
    dynamodb.put_item(TableName="orders", Item={"id": {"S": "a"}})

    export = dynamodb.export_table_to_point_in_time(TableArn=arn, S3Bucket="exports")["ExportDescription"]
    folder = f"AWSDynamoDB/{export['ExportArn'].split('/')[-1]}/data/"
    dynamodb.import_table(
        S3BucketSource={"S3Bucket": "exports", "S3KeyPrefix": folder},
        InputFormat="DYNAMODB_JSON",
        InputCompressionType="GZIP",
        TableCreationParameters={"TableName": "copy", **KEYS},
    )
    assert dynamodb.scan(TableName="copy")["Items"] == [{"id": {"S": "a"}}]
