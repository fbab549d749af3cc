"""The examples of docs/client/values.md and docs/reference/client-classes.md."""

import asyncio
import hmac
import zlib
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from fractions import Fraction
from typing import Annotated, Literal
from uuid import UUID, uuid4

import pytest
from cryptography.fernet import Fernet
from pydantic import BaseModel, Field, field_validator

from trinamo.client import (
    Add,
    Atomic,
    Attr,
    CannotLoad,
    Converter,
    EpochSeconds,
    NotAnAttribute,
    OmitNone,
    Set,
    connect,
)

KEY = Fernet.generate_key()
key = {"id": "a"}


@dataclass
class Session:
    id: UUID
    started: datetime
    expires: Annotated[datetime, EpochSeconds]  # a number, for TTL


async def round_trip(sessions):
    now = datetime.now(UTC)
    tomorrow = now + timedelta(days=1)
    session = Session(uuid4(), now, now + timedelta(hours=1))

    await sessions.put(session)
    assert await sessions.get({"id": session.id}, into=Session) == session
    await sessions.update({"id": session.id}, Set("expires", tomorrow), into=Session)

    await sessions.put({"id": uuid4(), "started": now, "expires": tomorrow}, of=Session)
    assert {type(item["expires"]) for item in await sessions.scan().all()} <= {int, Decimal}


class Product(BaseModel):
    id: str
    unit_price: Decimal = Field(alias="unitPrice")
    stock: int = 0


async def classes(products):
    await products.put(Product(id="a", unitPrice=Decimal(5)))
    assert await products.get(key) == {"id": "a", "unitPrice": 5, "stock": 0}


async def expressions(products):
    await products.put({"id": "a", "stock": 1, "tags": {"new", "red"}})

    available = (Attr("stock") > 0) & Attr("tags").contains("new")
    await products.update(key, Set("stock", Attr("stock") - 1), condition=available)
    assert (await products.get(key))["stock"] == 0


@dataclass
class Ticket:
    id: str
    status: str = "open"
    seats: int = 1


async def missing_attributes(tickets):
    await tickets.put({"id": "old"})
    assert await tickets.scan(filter=Attr("status") == "open", into=Ticket).all() == [Ticket("old")]
    assert (await tickets.update({"id": "old"}, Add("seats", 2), into=Ticket)).seats == 3


@dataclass
class Order:
    id: str
    status: str


async def undeclared_attributes(orders):
    await orders.put({"id": "a", "status": "open", "gift": True})  # Order has no field `gift`
    order = await orders.get(key, into=Order)

    await orders.put(Order(order.id, "paid"))
    assert "gift" in await orders.get(key)
    await orders.put(Order(order.id, "paid"), replace=True)
    assert "gift" not in await orders.get(key)


@dataclass
class Task:
    id: str
    note: str | None = None
    helper: Annotated[str | None, OmitNone] = None


async def none(tasks):
    await tasks.put(Task("a"))
    assert await tasks.get(key) == {"id": "a", "note": None}


@dataclass
class Buy:
    id: str
    side: Literal["buy"] = "buy"


@dataclass
class Sell:
    id: str
    side: Literal["sell"] = "sell"


async def unions(trades):
    await trades.put(Sell("a"))
    assert await trades.get(key, into=Buy | Sell) == Sell("a")


class User(BaseModel):
    id: str
    email: str

    @field_validator("email")
    @classmethod
    def lowercase(cls, email):
        return email.lower()


async def validators(users):
    await users.update(key, Set("email", "Bob@example.com"), into=User)
    assert (await users.get(key))["email"] == "bob@example.com"


@dataclass
class Line:
    id: str
    qty: int
    price: int
    total: int = field(init=False)

    def __post_init__(self):
        if self.qty < 0:
            raise ValueError("qty is negative")
        self.total = self.qty * self.price


async def derived_fields(lines):
    await lines.put(Line("a", qty=1, price=5))
    await lines.update(key, Set("qty", 3), into=Line)
    assert (await lines.get(key))["total"] == 15

    with pytest.raises(CannotLoad):
        await lines.update(key, Set("qty", -1), into=Line)


@dataclass
class Post:
    id: str
    title: str
    views: Annotated[int, Atomic] = 0

    def __post_init__(self):
        self.validate()

    def validate(self):
        if not self.title:
            raise ValueError("the title is empty")


async def counters(posts):
    await posts.put(Post("a", "Hello"))
    await asyncio.gather(*(posts.update(key, Add("views", 1), into=Post) for _ in range(20)))
    assert (await posts.get(key))["views"] == 20


fraction = Converter(dump=str, load=Fraction)


@dataclass
class Share:
    id: str
    part: Annotated[Fraction, fraction]


async def converters(shares):
    await shares.put(Share("a", Fraction(1, 3)))
    assert await shares.get(key) == {"id": "a", "part": "1/3"}


@dataclass
class Page:
    id: str
    body: Annotated[bytes, Converter(dump=zlib.compress, load=zlib.decompress)]


async def a_dict_that_could_have_either_form(pages):
    with pytest.raises(NotAnAttribute):
        await pages.put({"id": "a", "body": b"text"}, into=Page)


def encrypt(text):
    return Fernet(KEY).encrypt(text.encode())


def decrypt(token):
    return Fernet(KEY).decrypt(token).decode()


def digest(value):  # a read returns bytes, which a put must not hash again
    return value if isinstance(value, bytes) else hmac.digest(KEY, value.encode(), "sha256")


@dataclass
class Account:
    id: str
    phone: Annotated[str, Converter(dump=encrypt, load=decrypt, strict=True)]
    api_key: Annotated[object, Converter(dump=digest, load=bytes)]


async def protected_fields(accounts):
    await accounts.put(Account("a", "555-0100", "secret"))
    await accounts.put(await accounts.get(key, into=Account))

    item = await accounts.get(key)
    assert (decrypt(item["phone"]), item["api_key"]) == ("555-0100", digest("secret"))


def decrypt_or_keep(stored):  # `encrypt` returns bytes, and older items have text
    return decrypt(stored) if isinstance(stored, bytes) else stored


@dataclass
class Contact:
    id: str
    phone: Annotated[str, Converter(dump=encrypt, load=decrypt_or_keep)]


async def items_from_before_the_encryption(contacts):
    await contacts.put({"id": "a", "phone": "555-0100"})
    await contacts.put(await contacts.get(key, into=Contact))
    assert decrypt((await contacts.get(key))["phone"]) == "555-0100"


@pytest.mark.parametrize(
    "example",
    [
        round_trip,
        classes,
        expressions,
        missing_attributes,
        undeclared_attributes,
        none,
        unions,
        validators,
        derived_fields,
        counters,
        converters,
        a_dict_that_could_have_either_form,
        protected_fields,
        items_from_before_the_encryption,
    ],
)
def test_example(dynamodb_url, example):
    async def main():
        async with connect(dynamodb_url) as db:
            table = db.table("items")
            await table.create({"id": "S"})
            await example(table)

    asyncio.run(main())
