"""Four faulty programs and their corrections, as tests of a user's project. `test_under_pytest.py` runs them."""

import asyncio
import time
import uuid
from functools import partial

import boto3
import pytest
from boto3.dynamodb.conditions import Attr

from trinamo.client import Add, TransactionCanceled, connect
from trinamo.testing import simulate

DEPOT = {
    "TableName": "depot",
    "AttributeDefinitions": [{"AttributeName": "name", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "name", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
depot = boto3.resource("dynamodb").Table("depot")
Rejected = depot.meta.client.exceptions.ConditionalCheckFailedException
versions = pytest.mark.parametrize("version", ["faulty", "corrected"])


def get(name):
    return depot.get_item(Key={"name": name}, ConsistentRead=True)["Item"]


def take_lease():
    """Return its number, which grows with each holder, and its end."""
    while True:
        end = int(time.time()) + 15
        try:
            taken = depot.update_item(
                Key={"name": "lease"},
                UpdateExpression="SET ends = :end ADD fence :one",
                ConditionExpression=Attr("ends").not_exists() | Attr("ends").lt(int(time.time())),
                ExpressionAttributeValues={":end": end, ":one": 1},
                ReturnValues="ALL_NEW",
            )
            return taken["Attributes"]["fence"], end
        except Rejected:
            time.sleep(4)


def end_lease(fence=None):
    condition = {} if fence is None else {"ConditionExpression": Attr("fence").eq(fence)}
    try:
        depot.update_item(Key={"name": "lease"}, UpdateExpression="REMOVE ends", **condition)
    except Rejected:
        return


@versions
@simulate(tables=[DEPOT])
def test_a_write_after_the_lease_has_expired(sim, version):
    def load(crate):
        fence, _ = take_lease()
        truck = get("truck")
        unchanged = {"ConditionExpression": Attr("crates").eq(truck["crates"])}
        truck["crates"] = [*truck["crates"], crate]
        depot.put_item(Item=truck, **(unchanged if version == "corrected" else {}))
        end_lease(fence)
        return crate

    depot.put_item(Item={"name": "truck", "crates": []})
    callers = sim.together(partial(load, "figs"), partial(load, "nuts"))
    assert {each.result for each in callers if each.result} <= set(get("truck")["crates"])


@versions
@simulate(tables=[DEPOT])
def test_a_late_release(sim, version):
    on_ramp = []

    def unload():
        fence, end = take_lease()
        if time.time() + 7 < end:
            on_ramp.append(fence)
            assert len(on_ramp) == 1
            time.sleep(6)
            on_ramp.remove(fence)
        end_lease(fence if version == "corrected" else None)

    sim.together(unload, unload, unload)


@versions
@simulate(tables=[DEPOT])
def test_success_after_the_last_retry(sim, version):
    def sign_up(driver):
        for _ in range(2):
            roster = get("roster")
            try:
                signed = {"name": "roster", "drivers": [*roster["drivers"], driver]}
                depot.put_item(Item=signed, ConditionExpression=Attr("drivers").eq(roster["drivers"]))
                return driver
            except Rejected:
                continue
        return driver if version == "faulty" else None

    depot.put_item(Item={"name": "roster", "drivers": []})
    callers = sim.together(*(partial(sign_up, each) for each in ("ida", "joe", "kim")))
    assert {each.result for each in callers if each.result} <= set(get("roster")["drivers"])


@versions
@simulate(tables=[DEPOT])
def test_a_retry_after_a_timeout(sim, version):
    async def ship():
        token = str(uuid.uuid4()) if version == "corrected" else None
        async with connect("http://127.0.0.1:0") as db:
            for _ in range(2):
                try:
                    async with asyncio.timeout(3), db.transaction(token=token) as transaction:
                        transaction.update("depot", {"name": "shelf"}, Add("crates", -1))
                        transaction.update("depot", {"name": "truck"}, Add("crates", 1))
                    return
                except TimeoutError, TransactionCanceled:
                    continue

    depot.put_item(Item={"name": "truck", "crates": 0})
    sim.together(ship)
    assert get("truck")["crates"] <= 1
