"""The complete example of docs/dynamodb/transactions.md."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import boto3
import pytest
from tea import move, order_soon, ordering

from trinamo.client import Attr, ConditionalCheckFailed, Set, TransactionCanceled


def table(name):
    return {
        "TableName": name,
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
    }


pytestmark = pytest.mark.dynamodb(tables=[table("orders"), table("stock")])


@pytest.fixture
def db(dynamodb_url):
    db = boto3.resource("dynamodb").meta.client  # a client that takes Python values
    db.put_item(TableName="stock", Item={"id": "tea", "left": 10})
    return db


def left(db):
    return db.get_item(TableName="stock", Key={"id": "tea"}, ConsistentRead=True)["Item"]["left"]


def test_an_order_takes_its_tea(db):
    assert order_soon(db, "a", 3)
    assert left(db) == 7


def test_a_canceled_order_says_why(db):
    with pytest.raises(db.exceptions.TransactionCanceledException) as canceled:
        db.transact_write_items(TransactItems=ordering("a", 11))
    reasons = canceled.value.response["CancellationReasons"]
    assert [reason["Code"] for reason in reasons] == ["None", "ConditionalCheckFailed"]
    assert db.scan(TableName="orders")["Count"] == 0


def test_customers_who_order_at_the_same_time_all_get_their_tea(db):
    with ThreadPoolExecutor(8) as customers:
        assert all(customers.map(lambda number: order_soon(db, str(number), 1), range(10)))
    assert left(db) == 0


def test_a_conflict_is_retried(db, dynamodb_faults):
    conflict = dynamodb_faults.transaction_conflict(table="stock", count=3)
    order_soon(db, "a", 1)
    assert conflict.fired == 3


def test_an_order_whose_response_is_lost_counts_once(db, dynamodb_faults):
    lost = dynamodb_faults.drop_reply(operation="TransactWriteItems", count=1)
    assert order_soon(db, "a", 3)
    assert lost.fired == 1
    assert left(db) == 7


def test_two_calls_with_one_token_count_once(db):
    take = {
        "TableName": "stock",
        "Key": {"id": "tea"},
        "UpdateExpression": "ADD #left :minus",
        "ExpressionAttributeNames": {"#left": "left"},
        "ExpressionAttributeValues": {":minus": -3},
    }
    log = {"TableName": "orders", "Item": {"id": "a"}}

    def call(_):
        db.transact_write_items(TransactItems=[{"Put": log}, {"Update": take}], ClientRequestToken="a")

    with ThreadPoolExecutor(2) as workers:
        list(workers.map(call, range(2)))
    assert left(db) == 7


def total(db):
    gets = [
        {"Get": {"TableName": name, "Key": {"id": id}}} for name, id in [("stock", "tea"), ("orders", "a")]
    ]
    while True:
        try:
            found = db.transact_get_items(TransactItems=gets)["Responses"]
        except db.exceptions.TransactionCanceledException:
            continue  # one of the items is being written
        return sum(each["Item"]["left"] for each in found if "Item" in each)


def test_no_tea_disappears_on_its_way(db):
    with ThreadPoolExecutor(1) as worker:
        moving = worker.submit(lambda: [move(db, 1) for _ in range(10)])
        while not moving.done():
            assert total(db) == 10
        moving.result()


class SoldOut(Exception):
    pass


async def order_async(db, id, count):
    orders, stock = db.table("orders"), db.table("stock")
    try:
        async with db.transaction() as t:
            t.put(orders, {"id": id, "tea": count}, condition=Attr("id").missing())
            t.update(stock, {"id": "tea"}, Set("left", Attr("left") - count), condition=Attr("left") >= count)
    except TransactionCanceled as canceled:
        _, taken = canceled.reasons
        if isinstance(taken, ConditionalCheckFailed):
            raise SoldOut(taken.item) from None
        raise


def test_an_async_shop(dynamodb, dynamodb_faults):
    async def main():
        await dynamodb.table("stock").put({"id": "tea", "left": 10})
        dynamodb_faults.transaction_conflict(operation="TransactWriteItems", count=3)
        await order_async(dynamodb, "a", 3)
        order, tea = await dynamodb.transact_get(("orders", {"id": "a"}), ("stock", {"id": "tea"}))
        assert (order["tea"], tea["left"]) == (3, 7)
        with pytest.raises(SoldOut, match="'left': 7"):
            await order_async(dynamodb, "b", 8)

    asyncio.run(main())
