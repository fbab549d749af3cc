"""The manual's remedies for races and retries work under load. The code comes from the pages and their files."""

import asyncio
import runpy
import sys
import time
from importlib import import_module
from types import ModuleType, SimpleNamespace

import boto3
import pytest
from botocore.config import Config

from bugs.chaos.load import CALLERS, CALLS, count, under_load
from project.test_docs import DOCS
from project.test_guide_examples import steps_of

SUPPLY = CALLS - 3  # so the last round has both successes and rejections

pytestmark = pytest.mark.slow


def with_tables(**keys):
    tables = [
        {
            "TableName": name,
            "AttributeDefinitions": [{"AttributeName": key, "AttributeType": "S"}],
            "KeySchema": [{"AttributeName": key, "KeyType": "HASH"}],
            "BillingMode": "PAY_PER_REQUEST",
        }
        for name, key in keys.items()
    ]
    return pytest.mark.dynamodb(tables=tables, transaction_conflicts=True)


@pytest.fixture(autouse=True)
def _imports_from_the_manual(monkeypatch):
    folders = [DOCS / "recipes", DOCS / "examples"]
    for folder in folders:
        monkeypatch.syspath_prepend(folder)
    before = set(sys.modules)
    yield
    for name in set(sys.modules) - before:
        if any((folder / f"{name}.py").exists() for folder in folders):
            del sys.modules[name]


def from_page(page, file, *, is_fixed=True):
    """Return a file as the page's reader has it, at the end or before the fix."""
    kinds = ("file", "append to") if is_fixed else ("file",)
    blocks = [code for kind, name, code, _ in steps_of(DOCS / page) if kind in kinds and name == file]
    module = ModuleType(file)
    exec(compile("\n".join(blocks), f"{page}: {file}", "exec"), vars(module))
    return module


def from_file(path):
    return SimpleNamespace(**runpy.run_path(str(DOCS / path)))


def web_client(example):
    from fastapi.testclient import TestClient  # the import warns, and marks filter that only in a test

    return TestClient(import_module(example).app)


def read(table, **key):
    return boto3.resource("dynamodb").Table(table).get_item(Key=key, ConsistentRead=True)["Item"]


def client_with(table, **item):
    client = boto3.resource("dynamodb").meta.client
    client.put_item(TableName=table, Item=item)
    return client


@with_tables(shows="id")
def test_the_tutorial_sells_every_seat_once(dynamodb_faults):
    seats = from_page("start/tutorial.md", "seats.py")
    seats.open_show("hamlet", SUPPLY)
    outcomes = under_load(dynamodb_faults, lambda _: seats.book("hamlet"), rejections=seats.SoldOut)
    assert (count(outcomes, seats.SoldOut), read("shows", id="hamlet")["seats"]) == (CALLS - SUPPLY, 0)


@with_tables(members="id")
@pytest.mark.parametrize("source", ["page", "recipe"])
def test_every_fee_is_charged_once(dynamodb_faults, source):
    if source == "page":
        charge = from_page("bugs/chaos.md", "billing.py").charge
    else:
        charge = from_file("recipes/billing.py").charge_once
    under_load(dynamodb_faults, lambda _: charge("ann", 100))
    assert read("members", id="ann")["fees"] == 100 * CALLS


@with_tables(polls="id")
def test_every_vote_counts_once(dynamodb_faults):
    page = from_page("bugs/simulate.md", "test_votes.py")
    under_load(dynamodb_faults, lambda _: page.vote())
    assert page.votes() == CALLS


@with_tables(polls="id")
def test_a_voter_who_posts_twice_counts_once(dynamodb_faults):
    post, polls = from_file("recipes/test_counter.py").post, boto3.resource("dynamodb").Table("polls")
    outcomes = under_load(dynamodb_faults, lambda n: post(polls, str(n // 2)), operation="UpdateItem")
    assert outcomes == [{"statusCode": 200}] * CALLS
    assert read("polls", id="lunch")["votes"] == CALLS // 2


@with_tables(locks="id")
@pytest.mark.parametrize("operation", ["PutItem", "DeleteItem"])
def test_the_lease_has_one_holder_at_a_time(dynamodb_faults, operation):
    recipe = from_file("recipes/test_lease.py")
    # The recipe polls every two seconds. Its clock stands still here, so that no lease expires on a busy machine.
    recipe.acquire.__globals__["time"] = SimpleNamespace(time=lambda: 0, sleep=lambda s: time.sleep(s / 20))
    holders = set()

    def work(number):
        with recipe.fixed_lease():
            holders.add(number)
            recipe.locks.get_item(Key={"id": "job"})
            seen = set(holders)
            holders.remove(number)
        return seen

    outcomes = under_load(dynamodb_faults, work, operation=operation, rounds=1)
    assert outcomes == [{number} for number in range(CALLERS)]


@with_tables(orders="id", stock="id")
def test_the_recipe_sells_all_tea(dynamodb_faults):
    recipe, db = from_file("recipes/test_transactions.py"), client_with("stock", id="tea", left=SUPPLY)
    placed = under_load(dynamodb_faults, lambda number: recipe.order_soon(db, str(number), 1))
    assert (sum(placed), db.scan(TableName="orders")["Count"], recipe.left(db)) == (SUPPLY, SUPPLY, 0)


@with_tables(orders="id", stock="id")
def test_the_async_recipe_sells_all_tea(dynamodb, dynamodb_faults):
    recipe, db = from_file("recipes/test_transactions.py"), client_with("stock", id="tea", left=SUPPLY)

    def order(number):
        asyncio.run(recipe.order_async(dynamodb, str(number), 1))

    assert count(under_load(dynamodb_faults, order, rejections=recipe.SoldOut), recipe.SoldOut) == 3
    assert (db.scan(TableName="orders")["Count"], recipe.left(db)) == (SUPPLY, 0)


@with_tables(orders="id", stock="sku")
@pytest.mark.parametrize("is_async", [False, True], ids=["boto3", "trinamo.client"])
def test_the_inventory_gets_back_all_that_it_sold(dynamodb, dynamodb_faults, is_async):
    shop = from_file("examples/async_inventory.py" if is_async else "examples/inventory.py")
    db = client_with("stock", sku="tea", left=CALLERS - 3)

    def call(function, *arguments):
        return asyncio.run(function(dynamodb, *arguments)) if is_async else function(db, *arguments)

    placed = under_load(
        dynamodb_faults, lambda n: call(shop.place, str(n), {"tea": 1}), rejections=shop.SoldOut, rounds=1
    )
    assert (count(placed, shop.SoldOut), read("stock", sku="tea")["left"]) == (3, 0)
    canceled = under_load(
        dynamodb_faults, lambda n: call(shop.cancel, str(n)), rejections=shop.NotOpen, rounds=1
    )
    assert (count(canceled, shop.NotOpen), read("stock", sku="tea")["left"]) == (3, CALLERS - 3)


@with_tables()
@pytest.mark.filterwarnings("ignore:Using `httpx`")
def test_the_service_pays_out_every_cent_once(dynamodb_url, dynamodb_faults, monkeypatch):
    monkeypatch.setenv("ACCOUNTS_DB", dynamodb_url)
    with web_client("service") as web:
        web.post("/accounts/ann/deposits", json={"cents": SUPPLY, "id": "deposit"})

        def withdraw(number):
            return web.post("/accounts/ann/withdrawals", json={"cents": 1, "id": str(number)}).status_code

        statuses = under_load(dynamodb_faults, withdraw, operation="UpdateItem")
    assert sorted(statuses) == [200] * SUPPLY + [409] * (CALLS - SUPPLY)
    assert read("accounts", id="ann")["cents"] == 0


@with_tables()
@pytest.mark.filterwarnings("ignore:Using `httpx`")
def test_the_trading_service_spends_all_cash_once(dynamodb_url, dynamodb_faults, monkeypatch):
    monkeypatch.setenv("TRADING_DB", dynamodb_url)
    with web_client("trading") as web:
        web.post("/users/ann", json={"cash": SUPPLY})

        def buy(number):
            trade = {"id": str(number), "at": "2026-11-02T10:00Z", "ticker": "A", "shares": 1, "price": 1}
            return web.post("/users/ann/trades", json=trade).status_code

        statuses = under_load(dynamodb_faults, buy)
        account, *trades = web.get("/users/ann").json()
    assert sorted(statuses) == [200] * SUPPLY + [409] * (CALLS - SUPPLY)
    assert (account["cash"], len(trades)) == ("0", SUPPLY)


@with_tables()
def test_one_of_the_edits_of_a_note_wins_and_knows_it(dynamodb_url, dynamodb_faults):
    notes = import_module("notes")
    notes.Note.Meta.host = dynamodb_url
    notes.Note.create_table(wait=True)
    notes.Note("ann", "a", text="first").save()
    copies = [notes.Note.get("ann", "a") for _ in range(CALLERS)]

    def edit(number):
        notes.edit(copies[number], str(number))
        return str(number)

    outcomes = under_load(
        dynamodb_faults,
        edit,
        operation="UpdateItem",
        rejections=notes.Conflict,
        rounds=1,
        verbs=["throttle", "lost_answer"],
    )
    assert [each for each in outcomes if isinstance(each, str)] == [notes.Note.get("ann", "a").text]


@with_tables(members="id")
@pytest.mark.parametrize(
    ("verbs", "reason"), [([], "TransactionConflict"), (["throttle"], "ThrottlingError")], ids=str
)
def test_a_transaction_without_the_helper_fails_under_load(dynamodb_faults, verbs, reason):
    billing = from_page("bugs/chaos.md", "billing.py")
    billing.transact = lambda client, actions: client.transact_write_items(TransactItems=actions)
    with pytest.raises(AssertionError, match=reason):
        under_load(dynamodb_faults, lambda _: billing.charge("ann", 100), verbs=verbs, rounds=6)


@with_tables(members="id")
def test_the_faulty_charge_counts_each_lost_response_twice(dynamodb_faults):
    charge = from_page("bugs/chaos.md", "billing.py", is_fixed=False).charge
    under_load(dynamodb_faults, lambda _: charge("ann", 1), operation="UpdateItem", rounds=1)
    assert read("members", id="ann")["fees"] == CALLERS + 2


@with_tables(members="id")
def test_the_helper_gives_up_at_its_deadline_and_retries_no_invalid_action(dynamodb_faults):
    transact = from_file("recipes/transact.py").transact
    db = client_with("members", id="ann", fees="none")
    add = {"UpdateExpression": "ADD fees :one", "ExpressionAttributeValues": {":one": 1}}
    actions = [{"Update": {"TableName": "members", "Key": {"id": "ann"}, **add}}]
    sent = []
    db.meta.events.register("before-send", lambda **_: sent.append(1))
    with pytest.raises(db.exceptions.TransactionCanceledException, match="ValidationError"):
        transact(db, actions)
    assert len(sent) == 1
    dynamodb_faults.transaction_conflict()
    with pytest.raises(db.exceptions.TransactionCanceledException, match="TransactionConflict"):
        transact(db, actions, seconds=0)


@with_tables(members="id")
@pytest.mark.parametrize("verb", ["lost_answer", "drop_reply"])
def test_the_helper_outlasts_the_sdk_and_names_the_failed_condition(dynamodb_faults, verb):
    transact = import_module("transact").transact
    db = boto3.resource("dynamodb", config=Config(retries={"total_max_attempts": 1})).meta.client
    add = {"UpdateExpression": "ADD fees :one", "ExpressionAttributeValues": {":one": 1}}
    marker = {
        "TableName": "members",
        "Item": {"id": "marker"},
        "ConditionExpression": "attribute_not_exists(id)",
    }
    actions = [{"Update": {"TableName": "members", "Key": {"id": "ann"}, **add}}, {"Put": marker}]
    fault = dynamodb_faults.add(verb, operation="TransactWriteItems", count=2)
    assert transact(db, actions) is True
    result = transact(db, actions)
    assert (fault.fired, bool(result), result.failed, read("members", id="ann")["fees"]) == (2, False, [1], 1)
