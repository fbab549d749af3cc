"""Reads of times that have both a converter and a "before" validator."""

from datetime import UTC, datetime
from typing import Annotated

import attrs
import pydantic

from trinamo.client import Converter, formats
from trinamo.client.codec import losses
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


def test_a_number_with_two_readings_is_logged_with_a_remedy_that_works(caplog):
    losses.report.cache_clear()
    stored = {"N": "86400000"}
    assert read(formats.EpochMilliseconds, stored).year == 1972
    assert read(attrs.evolve(formats.EpochMilliseconds, strict=True), stored) == datetime(
        1970, 1, 2, tzinfo=UTC
    )
    [line] = caplog.messages
    assert "as seconds since 1970, and the converter as milliseconds" in line
    assert "attrs.evolve(formats.EpochMilliseconds, strict=True)" in line
