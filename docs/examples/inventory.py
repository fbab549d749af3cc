"""Orders that take their articles from the stock, with boto3. Either all articles are there, or nothing changes.

    orders    id     status, lines: {sku: count}
    stock     sku    left

`async_inventory.py` does the same with `trinamo.client`.
"""

import random
import time
from collections.abc import Mapping
from typing import Any

BUSY_S_MAX = 20
RETRIED = {"None", "TransactionConflict", "ThrottlingError", "ProvisionedThroughputExceeded"}


class SoldOut(Exception):
    """There is not enough of these articles."""


class NotOpen(Exception):
    """The order does not exist, or has been canceled."""


class NotWritten(Exception):
    """The articles stayed busy, or an action is invalid."""


def place(db: Any, order: str, lines: Mapping[str, int]) -> None:
    """Store an order, and take its articles from the stock. Placing it again has no effect. Raises `SoldOut`.

    `db` is `boto3.resource("dynamodb").meta.client`, which takes Python values.
    """
    item = {"id": order, "status": "open", "lines": lines}
    put = {"TableName": "orders", "Item": item, "ConditionExpression": "attribute_not_exists(id)"}
    takes = [
        {
            "TableName": "stock",
            "Key": {"sku": sku},
            "UpdateExpression": "SET #left = #left - :count",
            "ConditionExpression": "#left >= :count",
            "ExpressionAttributeNames": {"#left": "left"},
            "ExpressionAttributeValues": {":count": count},
        }
        for sku, count in lines.items()
    ]
    try:
        transact(db, [{"Put": put}, *({"Update": take} for take in takes)])
    except db.exceptions.TransactionCanceledException as canceled:
        exists, *missing = failed_conditions(canceled)
        if not exists:
            raise SoldOut([sku for sku, failed in zip(lines, missing, strict=True) if failed]) from None


def cancel(db: Any, order: str) -> None:
    """Cancel an order, and return its articles to the stock. Raises `NotOpen`."""
    found = db.get_item(TableName="orders", Key={"id": order}, ConsistentRead=True)
    if "Item" not in found:
        raise NotOpen(order)
    close = {
        "TableName": "orders",
        "Key": {"id": order},
        "UpdateExpression": "SET #status = :canceled",
        "ConditionExpression": "#status = :open",
        "ExpressionAttributeNames": {"#status": "status"},
        "ExpressionAttributeValues": {":canceled": "canceled", ":open": "open"},
    }
    returns = [
        {
            "TableName": "stock",
            "Key": {"sku": sku},
            "UpdateExpression": "ADD #left :count",
            "ExpressionAttributeNames": {"#left": "left"},
            "ExpressionAttributeValues": {":count": count},
        }
        for sku, count in found["Item"]["lines"].items()
    ]
    try:
        transact(db, [{"Update": update} for update in (close, *returns)])
    except db.exceptions.TransactionCanceledException:
        raise NotOpen(order) from None


def transact(db: Any, actions: list[dict[str, Any]]) -> None:
    """Perform all actions, or none. Retries conflicts and throttles, which boto3 does not.

    Raises `TransactionCanceledException` if a condition does not hold.
    """
    deadline, pause = time.monotonic() + BUSY_S_MAX, 0.05
    while True:
        try:
            db.transact_write_items(TransactItems=actions)
            return
        except db.exceptions.TransactionCanceledException as canceled:
            if any(failed_conditions(canceled)):
                raise
            codes = {reason["Code"] for reason in canceled.response["CancellationReasons"]}
            if not codes <= RETRIED or time.monotonic() > deadline:
                raise NotWritten(codes) from canceled
        time.sleep(random.uniform(0, pause))
        pause = min(2 * pause, 1)


def failed_conditions(canceled: Any) -> list[bool]:
    """Return for each action whether its condition has failed."""
    return [reason["Code"] == "ConditionalCheckFailed" for reason in canceled.response["CancellationReasons"]]
