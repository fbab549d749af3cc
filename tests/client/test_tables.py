"""Tables, and operations by their names in the API."""

from typing import Any

import pytest

from client.stage import Stage, everywhere
from trinamo.client import Index, ResourceNotFound, ValidationError


@everywhere
async def test_a_table_is_created_with_indexes_and_a_stream(stage: Stage) -> None:
    orders = stage.db.table("orders")
    assert not await orders.exists()
    await orders.create(
        {"user": "S", "at": "N"},
        indexes=[
            Index("by-day", {"day": "N"}, projection=["total"]),
            Index("by-size", {"user": "S", "size": "N"}, projection="keys", local=True),
        ],
        stream="new_and_old",
        Tags=[{"Key": "team", "Value": "x"}],
    )
    table = await orders.describe()
    assert table["TableStatus"] == "ACTIVE"
    assert table["BillingModeSummary"]["BillingMode"] == "PAY_PER_REQUEST"
    assert table["StreamSpecification"] == {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
    (day,), (size,) = table["GlobalSecondaryIndexes"], table["LocalSecondaryIndexes"]
    assert day["Projection"] == {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["total"]}
    assert day["IndexStatus"] == "ACTIVE"
    assert [part["AttributeName"] for part in size["KeySchema"]] == ["user", "size"]
    assert await orders.exists()
    await orders.drop()
    assert not await orders.exists()
    with pytest.raises(ResourceNotFound):
        await orders.drop()


@pytest.mark.slow
@everywhere
async def test_provisioned_capacity_can_be_changed(stage: Stage) -> None:
    orders = stage.db.table("orders")
    units = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
    await orders.create({"id": "S"}, ProvisionedThroughput=units)
    assert (await orders.describe())["ProvisionedThroughput"]["ReadCapacityUnits"] == 5
    await orders.alter(BillingMode="PAY_PER_REQUEST")
    assert (await orders.describe())["BillingModeSummary"]["BillingMode"] == "PAY_PER_REQUEST"


@pytest.mark.slow
@everywhere
async def test_tables_are_listed_by_name(stage: Stage) -> None:
    for name in ("b.table", "a.table", "c.table"):
        await stage.db.table(name).create({"id": "S"})
    assert [table.name async for table in stage.db.tables()] == ["a.table", "b.table", "c.table"]


@everywhere
async def test_a_key_with_three_attributes_is_an_error(stage: Stage) -> None:
    with pytest.raises(ValueError, match="a key must have one or two attributes, not 3"):
        await stage.db.table("t").create({"a": "S", "b": "S", "c": "S"})


@pytest.mark.slow
@everywhere
async def test_operations_have_the_parameters_and_results_of_the_api(stage: Stage) -> None:
    await stage.orders()
    db = stage.db
    item = {"user": {"S": "ann"}, "at": {"N": "1"}, "raw": {"B": b"\x00\xff"}}
    answer = await db.put_item(TableName="orders", Item=item, ReturnConsumedCapacity="TOTAL")
    assert answer == {"ConsumedCapacity": {"TableName": "orders", "CapacityUnits": 1.0}}
    got = await db.get_item(TableName="orders", Key={"user": {"S": "ann"}, "at": {"N": "1"}})
    assert got["Item"]["raw"] == {"B": "AP8="}
    statement = await db.execute_statement(Statement="SELECT * FROM orders WHERE \"user\" = 'ann'")
    assert len(statement["Items"]) == 1
    assert (await db.call("ListTables", {}))["TableNames"] == ["orders"]
    with pytest.raises(ValidationError):
        await db.describe_table(TableName="")


@everywhere
async def test_an_unknown_operation_is_an_attribute_error(stage: Stage) -> None:
    with pytest.raises(AttributeError, match="'Client' object has no attribute 'get_items'"):
        stage.db.get_items  # type: ignore[attr-defined]  # noqa: B018 - the type checker knows it too
    assert "update_time_to_live" in dir(stage.db)
    assert not hasattr(stage.db, "GetItem")


@everywhere
async def test_invalid_settings_of_a_table_are_errors(stage: Stage) -> None:
    orders = stage.db.table("orders")
    with pytest.raises(
        ValueError, match="stream must be one of new_and_old, new, old, keys, not 'new_image'"
    ):
        await orders.create({"id": "S"}, stream="new_image")  # type: ignore[arg-type]
    wrong: Any = Index("by-day", {"day": "N"}, projection="everything")
    with pytest.raises(ValueError, match="a projection must be 'all', 'keys', or a list of attributes"):
        await orders.create({"id": "S"}, indexes=[wrong])
    assert not await orders.exists()
