"""A user's project for `test_calls.py`, with tests that assert little. A line that must be reported names the kind in a comment.

`# KIND` is a confirmed finding, and `# KIND?` is advice.
"""

STORE = """
import asyncio, json, secrets, threading, time, uuid
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime

import boto3
from aiobotocore.session import get_session
from boto3.dynamodb.conditions import Attr, Key
from botocore.exceptions import ClientError

table = boto3.resource("dynamodb").Table("hotel")
client = table.meta.client
Failed = client.exceptions.ConditionalCheckFailedException
session = get_session()
lock = threading.Lock()


class Refused(Exception):
    pass


def key(pk, sk="-"):
    return {"pk": pk, "sk": sk}


def get(pk, sk="-"):
    return table.get_item(Key=key(pk, sk), ConsistentRead=True).get("Item")


def stamped(**item):
    return item | {"id": str(uuid.uuid4()), "at": datetime.now(UTC).isoformat(), "code": secrets.token_urlsafe(6)}


def change(pk, expression, **more):
    values = {f":{name}": more.pop(name) for name in list(more) if name.islower()}
    return {"Key": key(pk), "UpdateExpression": expression, "ExpressionAttributeValues": values, **more}


# Faulty code


class Points:
    def __init__(self, mailer):
        self.mailer, self.awarded = mailer, []

    def award(self, guest, event):
        points = get(guest)["points"] + event.pop("points")
        table.put_item(Item=stamped(**key(guest), points=points))  # race
        self.mailer.send(guest, points)
        self.awarded.append(guest)


def book_a_bed(room):
    taken = table.query(KeyConditionExpression=Key("pk").eq(room), Select="COUNT", ConsistentRead=True, Limit=9)
    if taken["Count"] >= 1:
        raise Refused(room)
    table.put_item(Item=key(room, str(uuid.uuid4())))  # race


def add_a_key_card(room):
    if len(table.query(KeyConditionExpression=Key("pk").eq(room), ConsistentRead=True, Limit=9)["Items"]) >= 2:
        raise Refused(room)
    table.put_item(Item=key(room, secrets.token_urlsafe(6)))  # race


def redeem(event, context):
    if get(event["voucher"])["used"]:
        return {"statusCode": 409, "body": json.dumps({"error": "used"})}
    table.update_item(**change(event["voucher"], "SET used = :yes", yes=True))  # race
    return {"statusCode": 200, "body": json.dumps(stamped())}


def set_phone(guest, phone):
    table.put_item(Item=get(guest) | {"phone": phone})  # race


def block(guest):
    table.update_item(**change(guest, "SET blocked = :yes", yes=True))


def register(email):
    if table.query(IndexName="by-email", KeyConditionExpression=Key("email").eq(email), Limit=9)["Items"]:  # index_lag
        raise Refused(email)
    table.put_item(Item=key(str(uuid.uuid4())) | {"email": email})


def open_a_tab(guest):
    if "Item" in table.get_item(Key=key(guest, "tab")):
        return False
    table.put_item(Item=key(guest, "tab") | {"cents": 0})  # race
    return True


def pay(guest, cents):
    for attempt in range(5):
        item = get(guest)
        new = item | {"paid": item["paid"] + cents, "version": item["version"] + 1}
        with suppress(Failed):
            return table.put_item(Item=new, ConditionExpression=Attr("version").eq(item["version"]))  # lost_answer
        time.sleep(3600)


def check_out(guest):
    try:
        table.delete_item(Key=key(guest))
    except ClientError as error:  # swallowed_error?
        print(error)
    return "done"


def take_a_locker(number):
    try:
        table.put_item(Item=key(number), ConditionExpression=Attr("pk").not_exists())
    except ClientError:  # swallowed_error?
        raise Refused("it is taken") from None


def order_breakfast(guest):
    for _ in range(3):
        with suppress(ClientError):
            return table.put_item(Item=key(guest, str(uuid.uuid4()))) and None  # lost_answer?
    raise Refused(guest)


def open_the_spa():
    ids = [{"AttributeName": "pk", "AttributeType": "S"}], [{"AttributeName": "pk", "KeyType": "HASH"}]
    client.create_table(TableName="spa", AttributeDefinitions=ids[0], KeySchema=ids[1], BillingMode="PAY_PER_REQUEST")


def add_a_towel(guest):
    table.put_item(Item=key(guest) | {"points": get(guest)["points"] - 2})  # race


def rate(day):
    if item := get(day):
        return {"rate": item["rate"], "cached": True}
    table.put_item(Item=key(day) | {"rate": 90})  # race?
    return {"rate": 90, "cached": False}


def start_cleaning(room):
    if get(room)["phase"] == "dirty":
        table.update_item(**change(room, "SET phase = :new", new="cleaning"))  # race?


async def count_a_visit(aio):
    where = {"TableName": "hotel", "Key": {"pk": {"S": "ann"}, "sk": {"S": "-"}}}
    item = (await aio.get_item(**where, ConsistentRead=True))["Item"]
    await aio.put_item(TableName="hotel", Item=item | {"points": {"N": str(int(item["points"]["N"]) + 1)}})  # race


def flask_app():
    from flask import Flask, jsonify, request

    app = Flask(__name__)

    @app.post("/<guest>")
    def spend(guest):
        left = get(guest)["points"] - request.get_json()["points"]
        table.put_item(Item=key(guest) | {"points": left})  # race
        return jsonify(stamped(left=left)), 201

    return app


def fastapi_app():
    from fastapi import FastAPI

    app = FastAPI()

    @app.post("/sync/{guest}")
    def double(guest: str):
        table.put_item(Item=key(guest) | {"points": get(guest)["points"] * 2})  # race

    @app.post("/async/{guest}")
    async def triple(guest: str):
        table.put_item(Item=key(guest) | {"points": get(guest)["points"] * 3})  # race

    return app


# Correct code


@dataclass(slots=True)
class Guest:
    name: str
    version: int


def save(guest):
    assert get(guest.name)
    guest.version += 1
    item = stamped(**key(guest.name), version=guest.version)
    table.put_item(Item=item, ConditionExpression=Attr("version").eq(guest.version - 1))


def pay_once(guest, cents):
    payment = str(uuid.uuid4())
    while True:
        item = get(guest)
        if payment in item.get("payments", ()):
            return
        new = item | {"paid": item["paid"] + cents, "version": item["version"] + 1}
        new["payments"] = [*item.get("payments", ()), payment]
        with suppress(Failed):
            table.put_item(Item=new, ConditionExpression=Attr("version").eq(item["version"]))  # growing-item?
            return


def rename(guest, name):
    while True:
        item = get(guest)
        with suppress(Failed):
            new = item | {"name": name, "version": item["version"] + 1}
            return table.put_item(Item=new, ConditionExpression=Attr("version").eq(item["version"]))


def create(guest, name):
    table.put_item(Item=key(guest) | {"name": name, "city": "Oslo", "version": 1})


def invoice(guest):
    if not table.get_item(Key=key(guest)).get("Item"):
        raise Refused(guest)
    counted = table.update_item(**change("invoices", "ADD n :one", one=1, ReturnValues="UPDATED_NEW"))  # lost_answer?
    table.put_item(Item=stamped(**key("invoice", str(counted["Attributes"]["n"]))))


def move(guest, token):
    points = get(guest)["points"]
    unchanged = {"ConditionExpression": "points = :old", "TableName": "hotel"}
    take = change(guest, "SET points = :new", new=points - 1, old=points, **unchanged)
    log = {"TableName": "hotel", "Item": stamped(**key("log", str(uuid.uuid4())))}
    try:
        client.transact_write_items(TransactItems=[{"Update": take}, {"Put": log}], ClientRequestToken=token)
    except client.exceptions.TransactionCanceledException:
        raise Refused("changed concurrently") from None


def with_a_lock_of_the_process(guest):
    with lock:
        table.put_item(Item=key(guest) | {"points": get(guest)["points"] + 1})


def with_a_lock_item(guest):
    owner = str(uuid.uuid4())
    while True:
        with suppress(Failed):
            free = Attr("pk").not_exists() | Attr("holder").eq(owner)
            table.put_item(Item=key("lock") | {"holder": owner}, ConditionExpression=free)
            break
        time.sleep(3600)
    table.put_item(Item=key(guest) | {"points": get(guest)["points"] + 1})
    table.delete_item(Key=key("lock"))


def order_dinner(guest):
    order = key(guest, str(uuid.uuid4()))
    for _ in range(3):
        with suppress(ClientError):
            return table.put_item(Item=order) and None
    raise Refused(guest)


def forget(guest):
    items = table.query(KeyConditionExpression=Key("pk").eq(guest), ConsistentRead=True, Limit=9)["Items"]
    with table.batch_writer() as batch:
        for item in items:
            batch.delete_item(Key=key(guest, item["sk"]))
    return len(items)


def accepted(guest):
    table.put_item(Item=key(guest) | {"points": get(guest)["points"] + 5})  # chaos: accept race


def log_in(email):
    found = table.query(IndexName="by-email", KeyConditionExpression=Key("email").eq(email), Limit=9)["Items"]
    if not found:
        table.put_item(Item=stamped(**key("failure", str(uuid.uuid4()))))
        raise Refused(email)
    return found[0]["pk"]


def by_statement(guest):
    old = get(guest)["points"]
    statement = "UPDATE hotel SET points = ? WHERE pk = ? AND sk = '-' AND points = ?"
    client.execute_statement(Statement=statement, Parameters=[old + 1, guest, old])
"""

CONFTEST = """
import boto3
import pytest

from trinamo.testing import mock_dynamodb

HOTEL = {
    "TableName": "hotel",
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "sk", "email")],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
    "GlobalSecondaryIndexes": [
        {"IndexName": "by-email", "KeySchema": [{"AttributeName": "email", "KeyType": "HASH"}], "Projection": {"ProjectionType": "ALL"}}
    ],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.fixture
def put():
    with mock_dynamodb():
        table = boto3.resource("dynamodb").create_table(**HOTEL)

        def put(pk, sk="-", **more):
            table.put_item(Item={"pk": pk, "sk": sk, **more})

        put("ann", points=10, paid=0, version=1, email="ann@example.com")
        yield put
"""

TESTS = """
import asyncio
from unittest.mock import Mock

import pytest
from freezegun import freeze_time

import store


def test_a_service_with_a_mock(put):
    points = store.Points(Mock())
    points.award("ann", {"points": 5})
    points.mailer.send.assert_called_once_with("ann", 15)
    assert points.awarded == ["ann"]
    put("job", phase="dirty")
    store.start_cleaning("job")  # is reached only if the repeats have left no trace


def test_a_limit(put):
    store.book_a_bed("room")


def test_a_limit_that_is_reached(put):
    put("suite", "first")
    put("suite", "second")
    with pytest.raises(store.Refused):
        store.add_a_key_card("suite")


def test_a_handler(put):
    put("voucher", used=False)
    assert store.redeem({"voucher": "voucher"}, None)["statusCode"] == 200


def test_one_side_of_a_race(put):
    put("bob")
    store.block("bob")


def test_the_other_side(put):
    put("bob")
    store.set_phone("bob", "555")


@freeze_time("2020-02-02")
def test_an_index_and_a_fixture(put):
    with pytest.raises(store.Refused):
        store.register("ann@example.com")


def test_a_guard_and_a_seed(put):
    put("ann", "tab", cents=5)
    assert not store.open_a_tab("ann")


def test_a_loop(put):
    put("cy", paid=0, version=1)
    store.pay("cy", 5)


def test_an_error(put):
    put("dee")
    assert store.check_out("dee") == "done"
    store.take_a_locker("seven")


def test_a_coroutine_with_a_client_of_the_test(put):
    async def test():
        async with store.session.create_client("dynamodb") as aio:
            await aio.list_tables()
            await store.count_a_visit(aio)

    asyncio.run(test())


def test_a_retry_with_a_new_key(put):
    store.order_breakfast("ida")


def test_a_call_after_one_that_creates_a_table(put):
    store.open_the_spa()
    put("jo", points=4)
    store.add_a_towel("jo")


def test_a_cache_that_is_filled_twice(put):
    store.rate("monday")


def test_flask(put):
    put("eve", points=9)
    assert store.flask_app().test_client().post("/eve", json={"points": 2}).status_code == 201


@pytest.fixture
def api():
    from fastapi.testclient import TestClient

    with TestClient(store.fastapi_app()) as api:
        yield api


@pytest.mark.parametrize("kind", ["sync", "async"])
def test_fastapi(put, api, kind):
    put(kind, points=1)
    assert api.post(f"/{kind}/{kind}").status_code == 200


@pytest.mark.parametrize(
    ("function", "arguments"),
    [
        (store.pay_once, [5]),
        (store.rename, ["Fay"]),
        (store.invoice, []),
        (store.move, ["a token"]),
        (store.by_statement, []),
        (store.with_a_lock_of_the_process, []),
        (store.with_a_lock_item, []),
        (store.accepted, []),
        (store.order_dinner, []),
        (store.forget, []),
    ],
    ids=lambda each: getattr(each, "__name__", ""),
)
def test_correct(put, function, arguments):
    guest = "fay" if function in (store.pay_once, store.rename) else function.__name__
    put(guest, points=3, paid=0, version=1)
    function(guest, *arguments)


def test_correct_although_another_test_creates_the_item(put):
    store.create("fay", "F.")


def test_correct_with_an_entity(put):
    put("gus", version=1)
    guest = store.Guest("gus", 1)
    store.save(guest)
    store.save(guest)
    assert guest.version == 3


def test_correct_with_a_failure_that_is_logged(put):
    assert store.log_in("ann@example.com") == "ann"


runs = []


def test_that_leaves_a_trace_when_it_runs_again(put):
    runs.append(store.get("ann"))


def test_no_extra_run_comes_before_an_ordinary_one():
    assert len(runs) <= 1
"""

SHARED = """
import boto3
import pytest

import store
from conftest import HOTEL
from trinamo.testing import mock_dynamodb


@pytest.fixture(scope="module", autouse=True)
def table():
    with mock_dynamodb():
        yield boto3.resource("dynamodb").create_table(**HOTEL)


def test_the_first_step(table):
    table.put_item(Item={"pk": "hal", "sk": "-", "stays": 1})


def test_the_second_step():
    assert store.count_a_stay("hal") == 2


def test_the_third_step():
    assert store.get("hal")["stays"] == 2
"""

STORE += """

def count_a_stay(guest):
    stays = get(guest)["stays"] + 1
    table.update_item(**change(guest, "SET stays = :stays", stays=stays))  # race
    return stays
"""

FILES = {"store.py": STORE, "conftest.py": CONFTEST, "test_hotel.py": TESTS, "test_shared.py": SHARED}
