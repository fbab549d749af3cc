"""Programs with converters read and find the items that 0.9.0 wrote."""

import enum
import zlib
from datetime import UTC, datetime
from decimal import Decimal
from typing import Annotated

import pydantic
import pytest

from trinamo.client import Converter, formats
from trinamo.client.codec.codec import Codec
from trinamo.client.codec.places import storing

CHECKSUM = Converter(lambda it: f"{zlib.crc32(it.encode()):x}", str)
PREFIX = Converter(lambda it: "t#" + it, lambda it: it.removeprefix("t#"))
CENTS = Converter(lambda it: int(it * 100), lambda it: Decimal(it) / 100)
AS_TEXT = pydantic.PlainSerializer(str)
RED = enum.StrEnum("Color", ["red"]).red

# The converters of the table, the annotation, the value, its attribute, and what a read returns, if any does.
PROGRAMS = {
    "hash": ({str: CHECKSUM}, str, "ann", {"S": "1dbac48e"}, "1dbac48e"),
    "prefix": ({str: PREFIX}, str, "ann", {"S": "t#t#ann"}, "t#ann"),
    "loaded twice": (
        {str: PREFIX},
        Annotated[str, pydantic.AfterValidator(PREFIX.load)],
        "ann",
        {"S": "t#t#ann"},
        "ann",
    ),
    "hashed format": ({str: CHECKSUM}, Annotated[int, Converter(str, int)], 7, {"S": "6abf4a82"}, None),
    "export": ({}, Annotated[Decimal, CENTS, AS_TEXT], Decimal(3), {"S": "3"}, None),
    "prefixed export": (
        {str: PREFIX, Decimal: CENTS},
        Annotated[Decimal, AS_TEXT],
        Decimal(3),
        {"S": "t#3"},
        None,
    ),
    "enum keys": (
        {str: Converter(str.encode, bytes.decode)},
        dict[str, int],
        {RED: 1},
        {"M": {"cmVk": {"N": "1"}}},
        {"red": 1},
    ),
}


@pytest.mark.parametrize("name", PROGRAMS)
def test_a_program_finds_and_reads_the_same(name):
    converters, hint, value, stored, found = PROGRAMS[name]
    codec, cls = Codec(converters=converters), pydantic.create_model("Row", cell=(hint, ...))
    assert codec.item(cls.model_construct(cell=value)) == {"cell": stored}
    if found is not None:
        assert codec.loader(cls)({"cell": stored}).cell == found


@pytest.mark.parametrize(
    ("value", "converter", "validator", "old"),
    [
        (Decimal("12.5"), CENTS, lambda it: CENTS.load(it) if isinstance(it, int) else it, "12.5"),
        (datetime.fromtimestamp(17 * 10**8, UTC), formats.EpochMilliseconds, lambda it: it, "1700000000"),
    ],
)
def test_a_class_that_reads_both_forms_keeps_its_older_numbers(value, converter, validator, old):
    hint = Annotated[type(value), pydantic.BeforeValidator(validator)]
    codec, cls = Codec(converters={type(value): converter}), pydantic.create_model("Row", cell=(hint, ...))
    for item in {"cell": {"N": old}}, storing(codec.item, cls(cell=value)):
        assert codec.loader(cls)(item).cell == value
