"""The lines of an export's data files, in DynamoDB JSON and in Ion text. Items are given as encoded JSON."""

import re
from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

import orjson

from trinamo.model.values.items import AttributeValue, Item, decode_item

_IDENTIFIER: Final = re.compile(r"(?!(null|true|false|nan)\Z)[A-Za-z_][A-Za-z0-9_]*")
_SYMBOL_ID: Final = re.compile(r"\$[0-9]+")


class ChangedItem(NamedTuple):
    """A record of an incremental export. An image is None if the item is missing, or the view leaves it out."""

    time_us: int
    keys: bytes
    old: bytes | None
    new: bytes | None

    @property
    def images(self) -> list[tuple[str, bytes]]:
        named = (("OldImage", self.old), ("NewImage", self.new))
        return [(name, image) for name, image in named if image is not None]


class LineFormat(NamedTuple):
    """How a format writes items and changes, and the ending of its data files."""

    ending: str
    item: Callable[[bytes], bytes]
    change: Callable[[ChangedItem], bytes]


def _json_item(item: bytes) -> bytes:
    return b'{"Item":%b}\n' % item


def _json_change(change: ChangedItem) -> bytes:
    images = b"".join(b',"%b":%b' % (name.encode(), image) for name, image in change.images)
    line = b'{"Metadata":{"WriteTimestampMicros":{"N":"%d"}},"Keys":%b%b}\n'
    return line % (change.time_us, change.keys, images)


def _ion_item(item: bytes) -> bytes:
    return f"$ion_1_0 {{Item:{_struct(decode_item(item))}}}\n".encode()


def _ion_change(change: ChangedItem) -> bytes:
    members = [
        f"Keys:{_struct(decode_item(change.keys))}",
        f"Metadata:{{WriteTimestampMicros:{change.time_us}.}}",
        *(f"{name}:{_struct(decode_item(image))}" for name, image in change.images),
    ]
    return f"$ion_1_0 {{Record:{{{','.join(members)}}}}}\n".encode()


def _struct(item: Item) -> str:
    return "{" + ",".join([f"{_name(name)}:{_value(value)}" for name, value in item.items()]) + "}"


def _name(name: str) -> str:
    if _SYMBOL_ID.fullmatch(name):
        return f"'{name}'"  # in double quotes, amazon-ion takes it for the number of a symbol
    return name if _IDENTIFIER.fullmatch(name) else _string(name)


def _string(text: str) -> str:
    return orjson.dumps(text).decode()  # Ion has all the escapes of JSON


def _decimal(number: str) -> str:
    """Return a canonical number as DynamoDB writes it: `103.`, `6d2`, `1.5`."""
    if "." in number:
        return number
    digits = number.rstrip("0")
    return f"{digits}d{len(number) - len(digits)}" if digits not in ("", number) else f"{number}."


_SCALARS: Final[Mapping[str, Callable[[str], str]]] = {
    "S": _string,
    "N": _decimal,
    "B": lambda text: "{{" + text + "}}",
}


def _value(value: AttributeValue) -> str:
    [(code, content)] = value.items()
    if code in _SCALARS:
        return _SCALARS[code](content)
    match code:
        case "M":
            return _struct(content)
        case "L":
            return f"[{','.join(map(_value, content))}]"
        case "BOOL":
            return "true" if content else "false"
        case "NULL":
            return "null"
    return f"$dynamodb_{code}::[{','.join(map(_SCALARS[code[0]], content))}]"


LINE_FORMATS: Final = {
    "DYNAMODB_JSON": LineFormat(".json.gz", _json_item, _json_change),
    "ION": LineFormat(".ion.gz", _ion_item, _ion_change),
}
