"""A shop in one table, with customers and their orders. A GSI has the orders by status and time.

    pk                sk                  gpk               gsk
    CUSTOMER#<email>  PROFILE
    CUSTOMER#<email>  ORDER#<at>#<id>     STATUS#<status>   <at>

One query reads a customer with all orders. A query of the index reads the open orders.
"""

from collections.abc import AsyncIterator
from decimal import Decimal
from typing import Any

import attrs

from trinamo.client import Attr, Client, ConditionalCheckFailed, Index, Key, Set

TABLE = "shop"
BY_STATUS = Index("by-status", {"gpk": "S", "gsk": "S"})


class EmailTaken(Exception):
    """Another customer has this address."""


class NotOpen(Exception):
    """The order does not exist, or has been shipped."""


@attrs.frozen
class Order:
    """An order; `at` is an ISO 8601 timestamp."""

    email: str
    at: str
    id: str
    total: Decimal
    status: str = "open"


async def make_table(db: Client) -> None:
    await db.table(TABLE).create({"pk": "S", "sk": "S"}, indexes=[BY_STATUS])


async def sign_up(db: Client, email: str, name: str) -> None:
    profile = {**_customer(email), "sk": "PROFILE", "name": name}
    try:
        await db.table(TABLE).put(profile, condition=Attr("pk").missing())
    except ConditionalCheckFailed:
        raise EmailTaken(email) from None


async def place(db: Client, order: Order) -> None:
    keys = {**_key(order), "gpk": f"STATUS#{order.status}", "gsk": order.at}
    await db.table(TABLE).put(keys | attrs.asdict(order))


async def ship(db: Client, order: Order) -> None:
    """Mark an order as shipped. Only one of several concurrent calls succeeds."""
    try:
        await db.table(TABLE).update(
            _key(order),
            Set("status", "shipped"),
            Set("gpk", "STATUS#shipped"),
            condition=Attr("status") == "open",
        )
    except ConditionalCheckFailed:
        raise NotOpen(order.id) from None


async def customer(db: Client, email: str) -> tuple[str, list[Order]]:
    """Return the name and the orders of a customer, the oldest order first."""
    name = ""
    orders: list[Order] = []
    async for item in db.table(TABLE).query(Key("pk") == f"CUSTOMER#{email}", consistent=True):
        if item["sk"] == "PROFILE":
            name = item["name"]
        else:
            orders.append(_order(item))
    return name, orders


async def to_ship(db: Client) -> AsyncIterator[Order]:
    """Yield the open orders of all customers, the newest first."""
    orders = db.table(TABLE).query(Key("gpk") == "STATUS#open", index=BY_STATUS.name, descending=True)
    async for item in orders:
        yield _order(item)


def _customer(email: str) -> dict[str, str]:
    return {"pk": f"CUSTOMER#{email}"}


def _key(order: Order) -> dict[str, str]:
    return {**_customer(order.email), "sk": f"ORDER#{order.at}#{order.id}"}


def _order(item: dict[str, Any]) -> Order:
    return Order(item["email"], item["at"], item["id"], item["total"], item["status"])
