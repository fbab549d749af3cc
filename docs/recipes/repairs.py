"""Repairs the items that earlier releases have damaged. Read docs/reference/past-losses.md first."""

from datetime import datetime
from decimal import Decimal

from your_project import InvalidToken, decrypt, encrypt

from trinamo.client import Attr


async def restore_purged(table, backup):
    async for item in backup.scan(filter=Attr("deleted_at").missing()):
        if await table.get({"id": item["id"]}, consistent=True) is None:
            await table.put(item)


async def repair_secrets(table, path="contact.phone"):  # a path covers all elements of a list or set
    async for old in table.scan(consistent=True):
        await rewrite(table, old, changed(old, path.split("."), encrypted_once))


async def repair_times(table, path="expires"):
    async for old in table.scan(consistent=True):
        await rewrite(table, old, changed(old, path.split("."), in_seconds))


def encrypted_once(text):
    if not is_encrypted(text):
        return encrypt(text)
    while is_encrypted(decrypt(text)):
        text = decrypt(text)
    return text


def is_encrypted(text):
    try:
        decrypt(text)  # must raise for plain text, and for nothing else
    except InvalidToken:
        return False
    return True


def in_seconds(time):
    if isinstance(time, str):
        return Decimal(str(datetime.fromisoformat(time).timestamp()))
    while time > 10**10:  # the year 2286; no real time may be later
        time = Decimal(time) / 100  # your converter's load
    return time


def changed(value, names, change):
    if isinstance(value, list | set):
        return type(value)(changed(each, names, change) for each in value)
    if isinstance(value, dict) and names and names[0] in value:
        return {**value, names[0]: changed(value[names[0]], names[1:], change)}
    return value if names or value is None else change(value)


async def rewrite(table, old, new):
    if new["id"] != old["id"]:  # compare all key attributes
        async with table.client.transaction() as t:
            t.put(table, new, condition=Attr("id").missing())
            t.delete(table, {"id": old["id"]})
    elif new != old:
        await table.put(new)
