"""The repairs in docs/recipes/repairs.py correct the items of earlier releases, and a second run changes nothing."""

from dataclasses import make_dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Annotated

import pydantic
import pytest

from client.codec.test_failed_converters import WrongKey
from trinamo.client import Converter, EpochSeconds, connect
from trinamo.testing import cluster

RECIPE = Path(__file__).resolve().parents[2] / "docs/recipes/repairs.py"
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
    code = RECIPE.read_text(encoding="utf-8").replace("from your_project import", "#")
    exec(code, program)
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
        await repair("repair_secrets")(table, secret)
        await repair("repair_times")(table)
        assert [item["expires"] async for item in table.scan()] == [END.timestamp()] * 2
        for name in "plain", "healthy":
            assert await table.get({"id": name}, into=user) == user(name, "123", END)


class User(pydantic.BaseModel):
    id: str
    phone: pydantic.SecretStr | None = None


async def test_each_value_ends_up_encrypted_once(autojump_clock, table):
    converter = Converter(
        lambda secret: encrypt(secret.get_secret_value()),
        lambda text: pydantic.SecretStr(decrypt(text)),
        strict=True,  # so a read fails if the repair has stored a plain value
    )
    users = table.client.table("damaged", converters={pydantic.SecretStr: converter})

    async def phones():
        return {user.id: user.phone and user.phone.get_secret_value() async for user in users.scan(into=User)}

    await users.put(User(id="none"))
    # Each read of 0.9.0 returned the ciphertext, which the next put encrypted again.
    read = "555"
    for name in "once", "twice", "thrice":
        await users.put(User(id=name, phone=read))
        read = (await table.get({"id": name}))["phone"]
    assert [name for name, phone in (await phones()).items() if phone == "555"] == ["once"]
    healthy = await table.get({"id": "once"})

    await repair("repair_secrets")(table, "phone")

    assert await phones() == {"none": None, "once": "555", "twice": "555", "thrice": "555"}
    assert await table.get({"id": "once"}) == healthy


async def test_times_in_a_nested_dict_become_numbers(autojump_clock, table):
    await table.put({"id": "a", "offers": [{"ends": END}, {"ends": None}, {}]})
    await repair("repair_times")(table, "offers.ends")
    assert (await table.get({"id": "a"}))["offers"] == [{"ends": END.timestamp()}, {"ends": None}, {}]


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
