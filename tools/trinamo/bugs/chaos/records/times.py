"""What chaos takes for a time. This is its only definition, and it looks at no name.

* A Unix time in seconds, or with three, six or nine more digits. As a text, it must begin with 1 or 2, unlike most phone numbers.
* A text that begins with an ISO date.

Any other form, such as an HTTP date, is data. A score or an ID with ten digits looks like a time too.
"""

import re
from contextlib import suppress
from datetime import UTC, datetime
from decimal import Decimal
from typing import Final

from trinamo.base import Tree
from trinamo.bugs.chaos.records.facts import untyped

ISO_YEAR: Final = re.compile(r"\d{4}(?=-\d\d-\d\d)")

_UNIX_TIME: Final = re.compile(r"(\d{10})((?:\d{3}){0,3})(?:\.(\d+))?")
"""The seconds, the further digits of a finer unit, and the fraction."""
_TIME_OF_DAY: Final = re.compile(r"[T ]\d\d:\d\d")
_DATE_LENGTH: Final = len("2000-01-01")
_YEAR_2000_S: Final = 946_684_800
_YEAR_S: Final = 31_557_600


def is_time(value: object) -> bool:
    """Whether a plain number or text looks like a time."""
    return bool(_unix_time(value) or (isinstance(value, str) and ISO_YEAR.match(value)))


def holds_a_time(item: Tree, name: str) -> bool:
    """Whether an attribute of a typed item looks like a time."""
    return name in item and is_time(untyped({name: item[name]})[name])


def seconds_of(value: object) -> Decimal | None:
    """Return the Unix time of a value that `is_time`, if it names an instant. A date alone does not."""
    if found := _unix_time(value):
        return Decimal(f"{found[1]}.{found[2]}{found[3] or ''}")
    if isinstance(value, str) and is_time(value) and _TIME_OF_DAY.match(value, _DATE_LENGTH):
        with suppress(ValueError):
            moment = datetime.fromisoformat(value)
            return Decimal(str(moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()))
    return None


def aged(item: Tree, years: int) -> Tree:
    """Move the times of an item to some years after 2000. A text of digits stays, because it may be an ID that the code needs."""
    moved = dict(item)
    for name, value in item.items():
        if found := _UNIX_TIME.fullmatch(value.get("N", "")):
            moved[name] = {"N": f"{_YEAR_2000_S + years * _YEAR_S}{value['N'][found.end(1) :]}"}
        elif found := ISO_YEAR.match(value.get("S", "")):
            moved[name] = {"S": f"{2000 + years}{value['S'][found.end() :]}"}
    return moved


def _unix_time(value: object) -> re.Match[str] | None:
    if isinstance(value, str) and not value.startswith(("1", "2")):
        return None
    return _UNIX_TIME.fullmatch(str(value))
