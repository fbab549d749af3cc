"""The stored forms of points in time and of durations. Their order in DynamoDB is their order in time."""

from datetime import UTC, datetime, timedelta
from decimal import Context, Decimal
from typing import Final

from trinamo.client.codec.errors import NotAnAttribute

EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND: Final = timedelta(microseconds=1)
_EXACT: Final = Context(prec=60)  # the program's own context may round


def timestamp(moment: datetime) -> str:
    """Return ISO 8601 text of a fixed width: in UTC with `Z`, or without a zone for a naive value."""
    if moment.utcoffset() is None:
        return datetime.isoformat(moment, timespec="microseconds")
    try:
        in_utc = moment.astimezone(UTC)
    except OverflowError:
        raise NotAnAttribute(f"{moment} is outside the years 1 to 9999 in UTC") from None
    return datetime.isoformat(in_utc, timespec="microseconds").removesuffix("+00:00") + "Z"


def seconds(duration: timedelta) -> Decimal:
    """Return the exact length of a duration."""
    return Decimal(duration // _MICROSECOND).scaleb(-6, _EXACT)


def duration(text: str) -> timedelta:
    """Return the duration of a number of seconds."""
    return timedelta(microseconds=round(Decimal(text).scaleb(6, _EXACT)))
