"""A backfill on a real server, under writes, a split, a crash and a kill. Every item is compared with a model."""

import functools
import itertools
import json
import random
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import anyio
import pytest
from botocore.exceptions import BotoCoreError, ClientError

from dynamodb.support.clients import connect, create_table, every_item, load
from dynamodb.support.server import command, serving, wait_until
from own_settings import neutral_environment
from trinamo import client as ours
from trinamo.client.codec.plain import from_item

pytestmark = pytest.mark.slow

ITEMS = 3_000
WRITERS = 4
WAIT_SECONDS_MAX = 60.0


def filled(server):
    """Return a client, and the model: each item in dollars."""
    db = connect(server.url)
    create_table(db, "items", sort=None)
    load(db, "items", [{"pk": {"S": f"i{n}"}, "price": {"N": str(n + 1)}} for n in range(ITEMS)])
    return db, {f"i{n}": {"pk": f"i{n}", "price": n + 1} for n in range(ITEMS)}


def stored(db):
    return {
        each["pk"]["S"]: from_item(each)
        for each in every_item(db.scan, TableName="items", ConsistentRead=True)
    }


def add_a_dollar(db, key, number):
    """Add it in the item's unit, once for this number."""
    item = from_item(db.get_item(TableName="items", Key=key, ConsistentRead=True)["Item"])
    if item.get("write") != number:
        db.update_item(
            TableName="items",
            Key=key,
            UpdateExpression="ADD price :dollar SET #write = :number",
            ConditionExpression=f"#write <> :number AND attribute_{'' if 'unit' in item else 'not_'}exists(#unit)",
            ExpressionAttributeNames={"#write": "write", "#unit": "unit"},
            ExpressionAttributeValues={
                ":dollar": {"N": "100" if "unit" in item else "1"},
                ":number": {"N": str(number)},
            },
        )


def until_done(write):
    def is_done():
        try:
            write()
        except BotoCoreError, ClientError:
            return False
        return True

    wait_until(is_done, "a write succeeds", WAIT_SECONDS_MAX)


def keep_writing(url, model, names, stop):
    """Change and delete these items, which no other writer has."""
    db, rng = connect(url), random.Random(names[0])
    for number in itertools.count():
        if stop.is_set():
            return
        name = rng.choice(names)
        key = {"pk": {"S": name}}
        if number % 5 == 0 and len(names) > 1:
            until_done(functools.partial(db.delete_item, TableName="items", Key=key))
            names.remove(name)
            del model[name]
        else:
            until_done(functools.partial(add_a_dollar, db, key, number))
            model[name] |= {"price": model[name]["price"] + 1, "write": number}


def test_each_price_is_multiplied_once_under_writes_a_split_and_a_crash():
    with (
        serving("--spread-leaders", "--partitions", "3") as server,
        ThreadPoolExecutor(WRITERS + 1) as threads,
    ):
        db, model = filled(server)
        stop, names = threading.Event(), list(model)
        seen, disturbed = [], []

        def disturb():
            for calls, name, body in (
                (ITEMS // 10, "split", {"table": "items"}),
                (ITEMS // 2, "faults", {"verb": "crash", "node": "n2"}),
            ):
                wait_until(lambda calls=calls: len(seen) > calls, "the backfill goes on", WAIT_SECONDS_MAX)
                server.change(name, **body)
                disturbed.append(len(seen))

        def to_cents(item):
            seen.append(item["pk"])
            return ours.Set("price", item["price"] * 100), ours.Set("unit", "cent")

        async def backfill():
            async with ours.connect(server.url, region=db.meta.region_name) as client:
                await client.table("items").backfill(to_cents, filter=ours.Attr("unit").missing(), rate=600)

        others = [
            threads.submit(keep_writing, server.url, model, names[n::WRITERS], stop) for n in range(WRITERS)
        ]
        others.append(threads.submit(disturb))
        try:
            anyio.run(backfill, backend="trio")
        finally:
            stop.set()
        for each in others:
            each.result()
        assert disturbed[-1] < len(seen), "the crash came too late"
        assert len(seen) > len(set(seen)), "no item was read again"
        assert stored(db) == {
            name: item | {"price": item["price"] * 100, "unit": "cent"} for name, item in model.items()
        }


def test_a_killed_command_is_completed_by_a_second_run():
    with serving() as server:
        db, model = filled(server)
        arguments = command(
            *("backfill", "items", "ADD price 10000 SET fee = true", "--filter", "attribute_not_exists(fee)"),
            *("--endpoint", server.url, "--region", db.meta.region_name),
        )

        def count():
            return db.scan(TableName="items", Select="COUNT", FilterExpression="attribute_exists(fee)")[
                "Count"
            ]

        with subprocess.Popen([*arguments, "--rate", "300"], env=neutral_environment()) as first:
            try:
                wait_until(lambda: count() > 50, "some items are changed", WAIT_SECONDS_MAX)
            finally:
                first.kill()
        second = json.loads(subprocess.check_output(arguments, env=neutral_environment()))
        assert 0 < second["changed"] < ITEMS - 50
        assert stored(db) == {
            name: item | {"price": item["price"] + 10_000, "fee": True} for name, item in model.items()
        }
