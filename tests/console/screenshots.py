"""Takes the pictures of docs/server/console.md and other pages, of a cluster with the orders of a shop.

Run `PYTHONPATH=tests python -m console.screenshots`, and then `pngquant --ext .png --force 96 docs/images/*.png`, which makes
them four times smaller.
"""

import random
import threading
import time
import uuid
from contextlib import suppress
from decimal import Decimal
from pathlib import Path
from typing import Any, Final

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

from console.browser import Browser, browsing
from dynamodb.support.server import Server, serving

FOLDER: Final = Path(__file__).resolve().parents[2] / "docs" / "images"
FLAGS: Final = ("--partitions", "3", "--spread-leaders")
PRODUCTS: Final = {
    "Espresso machine": 429,
    "Kettle": 59,
    "Grinder": 189,
    "Scale": 35,
    "Mug": 12,
    "Moka pot": 39,
}
CITIES: Final = ("Lisbon", "Oslo", "Kyoto", "Boston", "Graz")
STATES: Final = ("open", "paid", "shipped", "shipped", "returned")
LOAD_SECONDS: Final = 12.0


def order(rng: random.Random, month: int) -> dict[str, Any]:
    lines: list[dict[str, Any]] = [
        {"product": name, "price": PRODUCTS[name], "quantity": rng.randint(1, 3)}
        for name in rng.sample(sorted(PRODUCTS), rng.randint(1, 3))
    ]
    return {
        "customer": f"c-{rng.randint(100, 160)}",
        "placed": f"2026-{month:02}-{rng.randint(1, 28):02}T{rng.randint(6, 22):02}:{rng.randint(0, 59):02}:00Z",
        "status": rng.choice(STATES),
        "total": sum(line["price"] * line["quantity"] for line in lines),
        "lines": lines,
        "address": {"city": rng.choice(CITIES), "latitude": Decimal(rng.randint(-600, 600)) / 10},
    }


def make_tables(dynamodb: Any, rng: random.Random) -> None:
    for name, keys in {"customers": ["id"], "orders": ["customer", "placed"], "sessions": ["token"]}.items():
        dynamodb.create_table(
            TableName=name,
            AttributeDefinitions=[{"AttributeName": each, "AttributeType": "S"} for each in keys],
            KeySchema=[
                {"AttributeName": key, "KeyType": kind}
                for key, kind in zip(keys, ("HASH", "RANGE"), strict=False)
            ],
            BillingMode="PAY_PER_REQUEST",
            StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
        )
    with dynamodb.Table("orders").batch_writer() as batch:
        for _ in range(800):
            batch.put_item(Item=order(rng, rng.randint(1, 11)))


def make_single_table(dynamodb: Any, rng: random.Random) -> None:
    """Make a table that has customers, their orders and their sessions."""
    keys = [{"AttributeName": "PK", "KeyType": "HASH"}, {"AttributeName": "SK", "KeyType": "RANGE"}]
    by_status = [{**key, "AttributeName": f"GSI1{key['AttributeName']}"} for key in keys]
    table = dynamodb.create_table(
        TableName="shop",
        AttributeDefinitions=[
            {"AttributeName": key["AttributeName"], "AttributeType": "S"} for key in keys + by_status
        ],
        KeySchema=keys,
        GlobalSecondaryIndexes=[
            {"IndexName": "GSI1", "KeySchema": by_status, "Projection": {"ProjectionType": "ALL"}}
        ],
        BillingMode="PAY_PER_REQUEST",
    )
    with table.batch_writer() as batch:
        for number in range(40):
            key = {"PK": f"CUSTOMER#{uuid.UUID(int=rng.getrandbits(128), version=4)}"}
            profile = {
                "email": f"c-{number}@example.com",
                "createdAt": rng.randint(1_700_000_000, 1_760_000_000),
            }
            batch.put_item(Item={**key, "SK": "#PROFILE", **profile, "address": {"city": rng.choice(CITIES)}})
            for _ in range(rng.randint(1, 2)):
                made = order(rng, rng.randint(1, 11))
                sort = f"ORDER#{made['placed']}#{uuid.UUID(int=rng.getrandbits(128), version=4)}"
                shown = {name: made[name] for name in ("status", "total", "lines")}
                index = {"GSI1PK": f"STATUS#{made['status']}", "GSI1SK": made["placed"]}
                batch.put_item(Item={**key, "SK": sort, **shown, **index})
            session = {
                "device": rng.choice(("phone", "laptop")),
                "ttl": rng.randint(1_798_000_000, 1_799_000_000),
            }
            batch.put_item(Item={**key, "SK": f"SESSION#{rng.getrandbits(32):08x}", **session})


def shop(dynamodb: Any, rng: random.Random, stopped: threading.Event) -> None:
    """Send a mix of requests, some of which fail."""
    orders = dynamodb.Table("orders")
    while not stopped.wait(rng.random() / 20):
        item = order(rng, 12)
        orders.put_item(Item=item)
        key = {name: item[name] for name in ("customer", "placed")}
        orders.get_item(Key=key)
        dynamodb.Table("shop").query(
            IndexName="GSI1",
            KeyConditionExpression="GSI1PK = :status",
            ExpressionAttributeValues={":status": f"STATUS#{item['status']}"},
        )
        with suppress(ClientError):  # it shall be seen in the picture
            orders.update_item(
                Key=key,
                UpdateExpression="SET #s = :paid",
                ConditionExpression="#s = :open",
                ExpressionAttributeNames={"#s": "status"},
                ExpressionAttributeValues={":open": "open", ":paid": "paid"},
            )


def take(browser: Browser, name: str, seconds: float = 1.0) -> None:
    time.sleep(seconds)  # until animations end, and plots have something to show
    (FOLDER / f"console-{name}.png").write_bytes(browser.screenshot())


def take_tables(browser: Browser, server: Server, dynamodb: Any) -> None:
    """Take the picture of the table to which the README's code writes, with that item first."""
    keys = [{"AttributeName": "id", "KeyType": "HASH"}]
    defined = [{"AttributeName": "id", "AttributeType": "S"}]
    trades = dynamodb.create_table(
        TableName="trades", KeySchema=keys, AttributeDefinitions=defined, BillingMode="PAY_PER_REQUEST"
    )
    trades.put_item(Item={"id": "t1", "price": 281})
    rng = random.Random(5)
    for number in range(2, 10):
        price = rng.randint(240, 320)
        fills = [{"price": price, "quantity": rng.randint(1, 9) * 10} for _ in range(rng.randint(1, 3))]
        details = {"symbol": rng.choice(("ACME", "INIT", "WAVE")), "side": rng.choice(("buy", "sell"))}
        trades.put_item(Item={"id": f"t{number}", "price": price, **details, "fills": fills})
    browser.open(f"{server.url}/#/tables/trades/items?sort=id")
    browser.wait_until("return document.querySelector('.nested')")
    browser.script("document.querySelectorAll('.nested')[1].click()")
    take(browser, "tables")


def take_question(browser: Browser) -> None:
    browser.click("Indexes and settings")
    browser.click("Delete all items")
    browser.wait_for("Cancel")
    take(browser, "question")
    browser.click("Cancel")


def take_advice(browser: Browser, server: Server, dynamodb: Any) -> None:
    """Take the picture of a credit that is read and then written without a condition."""
    customers, key = dynamodb.Table("customers"), {"id": "c-104"}
    customers.put_item(Item={**key, "credit": 50})
    server.change("advice")
    for _ in range(3):
        item = customers.get_item(Key=key)["Item"]
        customers.put_item(Item={**item, "credit": item["credit"] - 10})
    browser.open(f"{server.url}/#/advice")
    browser.wait_for("Caller B")
    take(browser, "advice")
    server.remove("advice")


def take_history(browser: Browser, server: Server, dynamodb: Any) -> None:
    """Take the picture of a table in which a migration has multiplied prices twice."""
    keys = [{"AttributeName": "name", "KeyType": "HASH"}]
    defined = [{"AttributeName": "name", "AttributeType": "S"}]
    table = dynamodb.create_table(
        TableName="products", KeySchema=keys, AttributeDefinitions=defined, BillingMode="PAY_PER_REQUEST"
    )
    recovery = {"PointInTimeRecoveryEnabled": True}
    dynamodb.meta.client.update_continuous_backups(
        TableName="products", PointInTimeRecoverySpecification=recovery
    )
    rng = random.Random(4)
    for name, price in [*PRODUCTS.items()] * 3:
        server.change("clock", advance=rng.randint(60, 1500))
        table.put_item(
            Item={"name": name, "price": price, "stock": rng.randint(1, 40), "warehouse": rng.choice(CITIES)}
        )
    server.change("clock", advance="20m")
    for item in (each for each in table.scan()["Items"] if each["name"] != "Mug"):
        table.put_item(Item={**item, "price": item["price"] * 10_000, "unit": "cents"})
    table.delete_item(Key={"name": "Mug"})
    table.put_item(Item={"name": "migration-lock", "owner": "deploy"})
    server.change("clock", advance="25m")
    browser.open(f"{server.url}/#/tables/products/history")
    browser.wait_for("changed since")
    take(browser, "history")


def take_regions(browser: Browser, server: Server) -> None:
    """Take the picture of a global table that has lost a write, while one of its Regions is cut off."""
    keys = {"aws_access_key_id": "any", "aws_secret_access_key": "any", "endpoint_url": server.url}
    us, eu = (boto3.resource("dynamodb", each, **keys) for each in ("us-east-1", "eu-west-1"))
    carts = us.create_table(
        TableName="carts",
        KeySchema=[{"AttributeName": "customer", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "customer", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    for region in "eu-west-1", "ap-south-1":
        carts.update(ReplicaUpdates=[{"Create": {"RegionName": region}}])
    browser.open(f"{server.url}/#/regions")
    browser.click("Cut off eu-west-1")
    browser.wait_for("partition_regions")
    for table, product in (carts, "Kettle"), (eu.Table("carts"), "Grinder"):
        table.put_item(Item={"customer": "c-104", "product": product})
    browser.click("Reconnect eu-west-1")
    browser.wait_for("1 lost write")
    browser.click("Cut off ap-south-1")
    browser.wait_for("partition_regions")
    for number in range(12):
        carts.put_item(Item={"customer": f"c-{number}", "product": "Mug"})
    take(browser, "regions", 3)


def main() -> None:
    FOLDER.mkdir(exist_ok=True)
    with serving(*FLAGS) as server, browsing("--window-size=1280,860") as browser:
        keys = {"region_name": "us-east-1", "aws_access_key_id": "any", "aws_secret_access_key": "any"}
        config = Config(retries={"total_max_attempts": 1})
        dynamodb = boto3.resource("dynamodb", endpoint_url=server.url, config=config, **keys)
        make_tables(dynamodb, random.Random(1))
        make_single_table(dynamodb, random.Random(3))
        stopped = threading.Event()
        shopping = threading.Thread(target=shop, args=(dynamodb, random.Random(2), stopped))
        shopping.start()
        try:
            browser.open(f"{server.url}/#/tables/shop/items")
            browser.click("By partition key")
            browser.wait_for("#PROFILE")
            take(browser, "collections")
            browser.click("Grid")
            take_tables(browser, server, dynamodb)
            browser.open(f"{server.url}/#/tables/orders/items?pk=c-104&sort=total&order=desc")
            take_question(browser)
            browser.click("Requests")
            take(browser, "requests", LOAD_SECONDS)
            browser.open(f"{server.url}/#/usage/orders")
            browser.click("1 minute")
            take(browser, "usage")
            browser.click("Streams")
            changed = "return [...document.querySelectorAll('.row')].find((row) => row.innerText.includes('changed'))"
            browser.wait_until(changed)
            browser.script(f"{changed.replace('return ', '(')}).firstChild.click()")
            take(browser, "streams")
            browser.click("Cluster")
            browser.click("Split")
            browser.wait_for("4 partitions")
            take(browser, "cluster", LOAD_SECONDS / 2)
        finally:
            stopped.set()
            shopping.join()
        take_advice(browser, server, dynamodb)
        take_history(browser, server, dynamodb)
        take_regions(browser, server)


if __name__ == "__main__":
    main()
