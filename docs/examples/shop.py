"""A shop in one table, with customers and their orders. A sparse GSI has the open orders by time.

    pk                sk                  gpk    gsk
    CUSTOMER#<email>  PROFILE
    CUSTOMER#<email>  ORDER#<at>#<id>     OPEN   <at>

One query reads a customer with all orders. A query of the index reads the open orders.
"""

from datetime import datetime
from decimal import Decimal
from typing import Literal

import attrs

from trinamo.client import Attr, Client, ConditionalCheckFailed, Index, Results, Set, Sparse


class EmailTaken(Exception):
    """Another customer has this address."""


class NotOpen(Exception):
    """The order does not exist, or has been shipped."""


@attrs.frozen
class Customer:
    email: str
    name: str


@attrs.frozen
class Order:
    email: str
    at: datetime
    id: str
    total: Decimal
    status: Literal["open", "shipped"] = "open"


class Shop:
    def __init__(self, db: Client) -> None:
        self.table = db.table("shop")
        self.customers = self.table.entity(Customer, key={"pk": "CUSTOMER#{email}", "sk": "PROFILE"})
        self.orders = self.table.entity(
            Order,
            key={"pk": "CUSTOMER#{email}", "sk": "ORDER#{at}#{id}"},
            indexes={"open": Sparse({"gpk": "OPEN", "gsk": "{at}"}, when=lambda status: status == "open")},
        )

    async def make_table(self) -> None:
        await self.table.create({"pk": "S", "sk": "S"}, indexes=[Index("open", {"gpk": "S", "gsk": "S"})])

    async def sign_up(self, customer: Customer) -> None:
        try:
            await self.customers.create(customer)
        except ConditionalCheckFailed:
            raise EmailTaken(customer.email) from None

    async def place(self, order: Order) -> None:
        await self.orders.put(order)

    async def ship(self, order: Order) -> None:
        """Mark an order as shipped, which takes it out of the index. Only one of several concurrent calls succeeds."""
        try:
            await self.orders.update(order, Set("status", "shipped"), condition=Attr("status") == "open")
        except ConditionalCheckFailed:
            raise NotOpen(order.id) from None

    async def history(self, email: str) -> list[Customer | Order]:
        """Return the orders of a customer, the oldest first, and then the customer."""
        return await (self.customers | self.orders).query(email=email, consistent=True).all()

    def to_ship(self) -> Results[Order]:
        """Return the open orders of all customers, the newest first."""
        return self.orders.index("open").query(descending=True)
