"""Reads of times and other values that have both a converter and a "before" validator."""

import dataclasses
from datetime import UTC, datetime
from typing import Annotated

import attrs
import pydantic
import pytest

from trinamo.client import Converter, NotAnAttribute, formats
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.client.codec.codec import Codec


class Launch(pydantic.BaseModel):
    at: Annotated[datetime, pydantic.BeforeValidator(lambda it: it)]


def read(converter, stored):
    return Codec(converters={datetime: converter}).loader(Launch)({"at": stored}).at


def test_a_read_that_agrees_with_the_converter_makes_no_trial_put():
    dumped = []
    assert read(Converter(dumped.append, datetime.fromisoformat), {"S": "2027-01-02T03:00:00Z"}).hour == 3
    assert dumped == []


def test_a_format_reads_the_time_of_another_zone_in_utc():
    assert read(formats.JavaScriptDate, {"S": "2027-01-02T03:00:00+02:00"}).hour == 1


def test_a_number_with_two_readings_is_read_as_before_but_never_written():
    stored = {"N": "86400000"}
    assert read(formats.EpochMilliseconds, stored).year == 1972
    assert read(attrs.evolve(formats.EpochMilliseconds, strict=True), stored) == datetime(
        1970, 1, 2, tzinfo=UTC
    )
    requests = ItemRequests("t", codec=Codec(converters={datetime: formats.EpochMilliseconds}))
    with pytest.raises(NotAnAttribute, match=r"Launch\.at: a read would give another value.*strict=True"):
        requests.for_put(Launch(at=datetime(1970, 1, 2, tzinfo=UTC)))


@pytest.mark.parametrize("is_compared", [True, False])
def test_a_nested_secret_is_decrypted_once_even_if_equality_ignores_it(is_compared):
    decrypted = []

    def decrypt(text):
        decrypted.append(text)
        return text.removeprefix("sealed ")

    @dataclasses.dataclass
    class Card:
        number: Annotated[str, Converter("sealed {}".format, decrypt)] = dataclasses.field(
            compare=is_compared
        )

    class Wallet(pydantic.BaseModel):
        cards: Annotated[list[Card], pydantic.BeforeValidator(lambda it: it)]

    wallet = Codec().loader(Wallet)({"cards": {"L": [{"M": {"number": {"S": "sealed 42"}}}]}})
    assert (wallet.cards[0].number, decrypted) == ("42", ["sealed 42"])


def test_a_format_reads_the_time_of_a_nested_model_in_utc():
    class Stage(pydantic.BaseModel):
        at: datetime

    class Flight(pydantic.BaseModel):
        stage: Annotated[Stage, pydantic.BeforeValidator(lambda it: it)]

    load = Codec(converters={datetime: formats.JavaScriptDate}).loader(Flight)
    assert load({"stage": {"M": {"at": {"S": "2027-01-02T03:00:00+02:00"}}}}).stage.at.hour == 1
