"""The complete example of docs/dynamodb/backups.md."""

import boto3
import pytest

PRODUCTS = {
    "TableName": "products",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


def migrate(table):
    for item in table.scan()["Items"]:
        table.put_item(Item={**item, "price": item["price"] * 100})


@pytest.mark.dynamodb(tables=[PRODUCTS])
def test_a_bad_migration_is_undone(dynamodb_cluster):
    db, tables = boto3.client("dynamodb"), boto3.resource("dynamodb")
    products = tables.Table("products")
    db.update_continuous_backups(
        TableName="products", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
    )
    products.put_item(Item={"id": "kettle", "price": 59})
    dynamodb_cluster.clock.advance("1h")
    recovery = db.describe_continuous_backups(TableName="products")["ContinuousBackupsDescription"]
    before = recovery["PointInTimeRecoveryDescription"]["LatestRestorableDateTime"]

    dynamodb_cluster.clock.advance("1m")
    migrate(products)
    migrate(products)
    assert products.get_item(Key={"id": "kettle"})["Item"]["price"] == 590_000

    db.restore_table_to_point_in_time(
        SourceTableName="products", TargetTableName="before", RestoreDateTime=before
    )
    db.get_waiter("table_exists").wait(TableName="before")
    for item in tables.Table("before").scan()["Items"]:
        products.put_item(Item=item)
    assert products.get_item(Key={"id": "kettle"})["Item"]["price"] == 59
