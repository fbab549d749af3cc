"""The repair in UPGRADING.md makes values readable that were encrypted more than once."""

import re
from pathlib import Path

import pydantic

from client.test_failed_converters import Vault, WrongKey
from trinamo.client import Converter, connect
from trinamo.testing import cluster

PAGE = Path(__file__).resolve().parents[2] / "UPGRADING.md"


class User(pydantic.BaseModel):
    id: str
    phone: pydantic.SecretStr | None = None


def documented(function):
    """Return the page's block of code that defines a function."""
    blocks = re.findall(r"```python\n(.*?)```", PAGE.read_text(encoding="utf-8"), re.DOTALL)
    return next(block for block in blocks if f"def {function}(" in block)


async def phones(users):
    return {user.id: user.phone and user.phone.get_secret_value() async for user in users.scan(into=User)}


async def test_the_documented_repair_leaves_each_value_encrypted_once(autojump_clock):
    vault = Vault()
    program = {"encrypt": vault.dump, "decrypt": vault.load, "InvalidToken": WrongKey}
    exec(documented("repair"), program)
    converter = Converter(
        lambda secret: vault.dump(secret.get_secret_value()),
        lambda text: pydantic.SecretStr(vault.load(text)),
        strict=True,  # so a read fails if the repair has stored a plain value
    )
    async with cluster() as running, connect(running, converters={pydantic.SecretStr: converter}) as db:
        users = db.table("users")
        await users.create({"id": "S"})
        await users.put(User(id="none"))
        # Each read of 0.9.0 returned the ciphertext, which the next put encrypted again.
        read = "555"
        for name in "once", "twice", "thrice":
            await users.put(User(id=name, phone=read))
            read = (await users.get({"id": name}))["phone"]
        assert [name for name, phone in (await phones(users)).items() if phone == "555"] == ["once"]
        healthy = await users.get({"id": "once"})

        await program["repair"](running)

        assert await phones(users) == {"none": None, "once": "555", "twice": "555", "thrice": "555"}
        assert await users.get({"id": "once"}) == healthy
