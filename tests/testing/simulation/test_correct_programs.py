"""Correct programs in ten styles pass the default search. The file uses only the interface of 0.6.0, so it runs there too."""

import asyncio
import json
import random
import time
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial

import boto3
import flask
import pytest
from boto3.dynamodb.conditions import Attr, Key
from botocore.exceptions import BotoCoreError, ClientError
from pynamodb.attributes import NumberAttribute, UnicodeAttribute, VersionAttribute
from pynamodb.exceptions import PutError
from pynamodb.models import Model

from testing.simulation.support import NOWHERE
from trinamo.client import connect
from trinamo.testing import simulate

pytestmark = pytest.mark.slow
SHOP = {
    "TableName": "shop",
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "sk")],
    "BillingMode": "PAY_PER_REQUEST",
}
# The whole default search takes minutes. These runs reach the short pages of each sweep.
simulated = simulate(tables=[SHOP], runs=25)
shop = boto3.Session().resource("dynamodb", **NOWHERE).Table("shop")
db = shop.meta.client
Rejected = db.exceptions.ConditionalCheckFailedException


def key(pk, sk="-"):
    return {"pk": pk, "sk": sk}


def get(pk, sk="-"):
    return shop.get_item(Key=key(pk, sk), ConsistentRead=True).get("Item")


@simulated
def test_a_queue_that_raises_when_it_is_empty(sim):
    def pop():
        job = shop.delete_item(Key=key("job"), ReturnValues="ALL_OLD").get("Attributes")
        if job is None:
            raise IndexError("pop from an empty queue")
        return job

    shop.put_item(Item=key("job"))
    assert sim.together(pop)[0].result in (None, key("job"))


@simulated
def test_a_lambda_handler_that_returns_one_page_and_its_cursor(sim):
    def handler():
        page = shop.query(KeyConditionExpression=Key("pk").eq("ann"), ConsistentRead=True)
        return {"statusCode": 200, "body": json.dumps([page["Items"], page.get("LastEvaluatedKey")])}

    items = [key("ann", "home"), key("ann", "work")]
    for item in items:
        shop.put_item(Item=item)
    response = sim.together(handler)[0].result
    assert response is None or json.loads(response["body"]) == [items, None]


@simulated
def test_a_page_loop_beside_a_writer(sim):
    def names():
        found, start = [], {}
        while True:
            page = shop.scan(ConsistentRead=True, **start)
            found += [each["sk"] for each in page["Items"]]
            if "LastEvaluatedKey" not in page:
                return found
            start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}

    for name in "ac":
        shop.put_item(Item=key("guests", name))
    reader, _ = sim.together(names, partial(shop.put_item, Item=key("guests", "b")))
    assert reader.result in (None, [*"ac"], [*"abc"])


@simulated
def test_a_flask_view_that_turns_errors_into_a_status(sim):
    app = flask.Flask("seats")

    @app.post("/<guest>")
    def book(guest):
        is_free = Attr("pk").not_exists() | Attr("guest").eq(guest)
        try:
            shop.put_item(Item={**key("seat"), "guest": guest}, ConditionExpression=is_free)
        except Rejected:
            return "taken", 409
        except BotoCoreError, ClientError:
            return "try again", 503
        return guest, 201

    callers = sim.together(*(partial(app.test_client().post, f"/{guest}") for guest in ("ann", "bob")))
    booked = [each.result.text for each in callers if each.result and each.result.status_code == 201]
    assert booked in ([], [(get("seat") or {}).get("guest")])


class Stock(Model):
    class Meta:
        table_name, host, region = "shop", NOWHERE["endpoint_url"], "us-east-1"
        aws_access_key_id = aws_secret_access_key = "a"

    pk = UnicodeAttribute(hash_key=True)
    sk = UnicodeAttribute(range_key=True)
    left = NumberAttribute()
    version = VersionAttribute()


class TestOptimisticLocking(unittest.TestCase):
    @simulated
    def test_pynamodb_with_a_version(self, sim):
        def sell():
            stock = Stock.get("lamp", "-", consistent_read=True)
            stock.left -= 1
            with suppress(PutError):
                stock.save()
                return True

        Stock("lamp", "-", left=5).save()
        sold = sum(bool(each.result) for each in sim.together(sell, sell))
        assert sold <= 5 - get("lamp")["left"] <= 2


@simulated
async def test_aiobotocore_with_a_transaction_that_is_safe_to_repeat(sim):
    from aiobotocore.session import get_session

    async def pay(client):
        receipt = {
            "Item": {"pk": {"S": "receipt"}, "sk": {"S": "-"}},
            "ConditionExpression": "attribute_not_exists(pk)",
        }
        charge = {
            "Key": {"pk": {"S": "ann"}, "sk": {"S": "-"}},
            "UpdateExpression": "ADD paid :n",
            "ExpressionAttributeValues": {":n": {"N": "7"}},
        }
        with suppress(client.exceptions.TransactionCanceledException):
            await client.transact_write_items(
                TransactItems=[
                    {"Put": {"TableName": "shop", **receipt}},
                    {"Update": {"TableName": "shop", **charge}},
                ]
            )

    async def double_click():
        async with get_session().create_client("dynamodb", **NOWHERE) as client:
            await asyncio.gather(pay(client), pay(client), return_exceptions=True)

    await sim.together(double_click)
    assert (get("ann") or {}).get("paid") == (get("receipt") and 7)


@simulated
async def test_our_client_behind_a_store_that_is_like_a_mapping(sim):
    async with connect(sim.url) as client:
        sessions = client.table("shop")

        async def log_in():
            await sessions.put(key("session"))
            if (session := await sessions.get(key("session"))) is None:
                raise KeyError("session")
            return session

        [caller] = await sim.together(log_in)
        assert caller.result in (None, key("session"))


@simulated
def test_a_pool_with_batch_writers(sim):
    def load(name):
        with shop.batch_writer() as batch:
            for number in "12":
                batch.put_item(Item=key(name, number))

    def load_all():
        with ThreadPoolExecutor(2) as pool:
            list(pool.map(load, "ab"))

    [caller] = sim.together(load_all)
    assert caller.error or caller.killed or shop.scan()["Count"] == 4


@simulated
def test_a_lock_with_an_owner_and_a_backoff(sim):
    def work():
        owner = uuid.uuid4().hex
        is_mine = Attr("owner").eq(owner)
        for attempt in range(3):
            try:
                shop.put_item(
                    Item={**key("lock"), "owner": owner},
                    ConditionExpression=Attr("pk").not_exists() | is_mine,
                )
            except Rejected:
                time.sleep(2**attempt + random.random())
                continue
            assert not inside
            inside.append(owner)
            time.sleep(0.5)
            inside.pop()
            with suppress(Rejected):
                shop.delete_item(Key=key("lock"), ConditionExpression=is_mine)
            return

    inside = []
    sim.together(work, work)


@simulated
def test_a_validator_whose_error_the_test_tolerates(sim):
    def rename(name):
        if not isinstance(name, str):
            raise TypeError("a name is a string")
        shop.put_item(Item={**key("ann"), "name": name})

    assert all(each.error for each in sim.together(partial(rename, 1), partial(rename, None)))
    assert get("ann") is None
