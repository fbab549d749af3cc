"""The complete example of docs/client/guide.md."""

import asyncio

import pytest

from trinamo.client import Add, Attr, ConditionalCheckFailed, Index, Key, TransactionCanceled

READINGS = {
    "TableName": "readings",
    "AttributeDefinitions": [
        {"AttributeName": "sensor", "AttributeType": "S"},
        {"AttributeName": "at", "AttributeType": "N"},
    ],
    "KeySchema": [
        {"AttributeName": "sensor", "KeyType": "HASH"},
        {"AttributeName": "at", "KeyType": "RANGE"},
    ],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.mark.dynamodb(tables=[READINGS])
def test_pages_and_batches(dynamodb, dynamodb_faults):
    """`dynamodb` is a client of an empty cluster. It sends the unprocessed items of a batch again."""

    async def main():
        readings = dynamodb.table("readings")
        fault = dynamodb_faults.unprocessed(items=5, count=2)
        await readings.batch_put({"sensor": "s", "at": at, "value": at * at} for at in range(100))
        assert fault.fired == 2

        async for page in readings.query(Key("sensor") == "s", page_size=40).pages():
            token = page.token  # continue here later, perhaps in another process
            break
        rest = await readings.query(Key("sensor") == "s", start=token).all()
        assert [item["at"] for item in rest] == list(range(40, 100))

        large = readings.query(Key("sensor") == "s", filter=Attr("value") > 100, limit=3)
        assert [item["at"] async for item in large] == [11, 12, 13]
        assert await readings.scan(segments=4).count() == 100

    asyncio.run(main())


def test_tables(dynamodb):
    async def main():
        orders = dynamodb.table("orders")
        await orders.create(
            {"id": "S"},
            indexes=[Index("by-day", {"day": "S", "at": "N"}, projection="keys")],
            stream="new_and_old",
        )  # returns when table and indexes are ACTIVE
        await dynamodb.update_time_to_live(  # there is a method for every operation of the API, with its parameters
            TableName="orders", TimeToLiveSpecification={"Enabled": True, "AttributeName": "expires"}
        )
        assert [table.name async for table in dynamodb.tables()] == ["orders"]
        await orders.drop()
        assert not await orders.exists()

    asyncio.run(main())


def test_a_transaction(dynamodb):
    async def pay(count):
        async with dynamodb.transaction() as t:
            t.update("accounts", {"id": "ann"}, Add("coins", -count), condition=Attr("coins") >= count)
            t.update("accounts", {"id": "bob"}, Add("coins", count))
            t.put("payments", {"id": "p1", "count": count}, condition=Attr("id").missing())
            t.check("accounts", {"id": "eve"}, Attr("id").missing())

    async def main():
        accounts, payments = dynamodb.table("accounts"), dynamodb.table("payments")
        for table in (accounts, payments):
            await table.create({"id": "S"})
        await accounts.put({"id": "ann", "coins": 9})
        await pay(5)
        ann, bob = await dynamodb.transact_get((accounts, {"id": "ann"}), (accounts, {"id": "bob"}))
        assert (ann["coins"], bob["coins"]) == (4, 5)

        with pytest.raises(TransactionCanceled) as canceled:
            await pay(5)
        ann, bob, _payment, _eve = canceled.value.reasons  # one for each action
        assert isinstance(ann, ConditionalCheckFailed)
        assert ann.item == {"id": "ann", "coins": 4}
        assert bob is None

    asyncio.run(main())
