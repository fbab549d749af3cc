"""The repairs in UPGRADING.md correct the items of 0.13.0, and a second run changes nothing."""

from dataclasses import make_dataclass
from datetime import UTC, datetime
from typing import Annotated

import pytest

from client.test_failed_converters import WrongKey
from client.test_repair_of_encrypted_fields import documented
from trinamo.client import Converter, EpochSeconds, connect
from trinamo.testing import cluster

END = datetime(2033, 2, 1, 0, 0, 0, 250_000, tzinfo=UTC)
Seconds = Annotated[datetime, EpochSeconds]


def encrypt(text):
    return "sealed:" + text[::-1]


def decrypt(text):
    if not text.startswith("sealed:"):
        raise WrongKey
    return text.removeprefix("sealed:")[::-1]


def repair(name):
    program = {"encrypt": encrypt, "decrypt": decrypt, "InvalidToken": WrongKey}
    exec(documented(name), program)
    return program[name]


@pytest.fixture
async def table():
    async with cluster(nodes=1) as running, connect(running) as db:
        await db.table("damaged").create({"id": "S"})
        yield db.table("damaged")


@pytest.mark.parametrize("secret", ["phone", "id"])
async def test_the_plain_values_of_mappings_are_converted_once(autojump_clock, table, secret):
    sealed = Annotated[str, Converter(encrypt, decrypt, strict=True)]
    user = make_dataclass("User", {"id": str, "phone": str, "expires": Seconds, secret: sealed}.items())
    await table.put({"id": "plain", "phone": "123", "expires": END})  # 0.13.0 ignored into=
    await table.put(user("healthy", "123", END))
    for _ in range(2):
        await repair("repair_mappings")(table, secret)
        assert [item["expires"] async for item in table.scan()] == [END.timestamp()] * 2
        for name in "plain", "healthy":
            assert await table.get({"id": name}, into=user) == user(name, "123", END)


async def test_scaled_times_are_restored(autojump_clock, table):
    offer = make_dataclass("Offer", [("id", str), ("expires", Seconds)])
    await table.put(offer("healthy", END))
    for puts in 1, 2:  # each read and put of 0.13.0 scaled the time again
        await table.put({"id": str(puts), "expires": int(END.timestamp() * 100**puts)})
    for _ in range(2):
        await repair("repair_times")(table)
        assert [each.expires async for each in table.scan(into=offer)] == [END] * 3


async def test_purged_items_return_and_newer_ones_stay(autojump_clock, table):
    backup = table.client.table("backup")
    await backup.create({"id": "S"})
    await backup.batch_put([{"id": "purged"}, {"id": "edited"}, {"id": "deleted", "deleted_at": END}])
    await table.put({"id": "edited", "text": "new"})
    for _ in range(2):
        await repair("restore_purged")(table, backup)
        assert {item["id"]: item.get("text") async for item in table.scan()} == {
            "purged": None,
            "edited": "new",
        }
