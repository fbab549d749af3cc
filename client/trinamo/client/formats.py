"""Converters for the stored forms that other libraries write.

    at: Annotated[datetime, formats.PynamoDateTime]                     # for one field
    db.table("posts", converters={datetime: formats.JavaScriptDate})    # for a table

A format drops the part of a second that it cannot hold. Times are read in UTC.
"""

import base64
import json
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Final

from trinamo.client.codec import times
from trinamo.client.codec.options import Converter, EpochConverter

__all__ = [
    "EpochMilliseconds",
    "JavaScriptDate",
    "JsonText",
    "PynamoDateTime",
    "PynamoLegacyBinary",
    "PynamoTTL",
    "zero_padded",
]


def _aware(moment: datetime) -> datetime:
    if moment.utcoffset() is None:
        raise ValueError(f"{moment} has no time zone")
    return moment


def _pynamo_text(moment: datetime) -> str:
    return times.timestamp(moment).removesuffix("Z") + "+0000"


def _javascript_text(moment: datetime) -> str:
    return times.timestamp(_aware(moment))[: -len("000Z")] + "Z"


def _parse_time(text: str) -> datetime:
    moment = datetime.fromisoformat(text)
    if moment.tzinfo is UTC:
        return moment
    return moment.replace(tzinfo=UTC) if moment.utcoffset() is None else moment.astimezone(UTC)


def _epoch(unit: timedelta) -> Converter:
    def load(count: int | Decimal) -> datetime:
        return times.EPOCH + unit * (float(count) if isinstance(count, Decimal) else count)

    return EpochConverter(lambda moment: (_aware(moment) - times.EPOCH) // unit, load, unit)


PynamoDateTime: Final = Converter(_pynamo_text, _parse_time)
"""PynamoDB's `UTCDateTimeAttribute`: `2026-03-01T10:00:00.000000+0000`. A naive value counts as UTC."""

PynamoTTL: Final = _epoch(timedelta(seconds=1))
"""PynamoDB's `TTLAttribute`: whole seconds since 1970."""

PynamoLegacyBinary: Final = Converter(base64.b64encode, lambda held: base64.b64decode(held, validate=True))
"""PynamoDB's `BinaryAttribute(legacy_encoding=True)`: a binary value that contains Base64 text."""

JsonText: Final = Converter(json.dumps, lambda text: json.loads(text, strict=False))
"""PynamoDB's `JSONAttribute`: a string that contains JSON."""

JavaScriptDate: Final = Converter(_javascript_text, _parse_time)
"""JavaScript's `toISOString()`: `2026-03-01T10:00:00.000Z`."""

EpochMilliseconds: Final = _epoch(timedelta(milliseconds=1))
"""JavaScript's `Date.now()`: whole milliseconds since 1970."""


def zero_padded(width: int) -> Converter:
    """Return the format of an int that is stored as a string of `width` digits, such as `000042`."""

    def dump(number: int) -> str:
        if not 0 <= number < 10**width:
            raise ValueError(f"{number} is not between 0 and {'9' * width}")
        return f"{number:0{width}d}"

    return Converter(dump, int)
