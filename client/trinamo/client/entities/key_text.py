"""Writes values as the text of keys. This is a stored format: a change here makes existing items unreachable. Pure.

1. No text contains `SEPARATOR`, so different values give different keys.
2. Texts sort as their values do, also when `SEPARATOR` and more text follow.

    "a#b"  a$23b        42  502_42        0.05  499_0.05        0  0        -42.5  -498_57.4~

A number begins with 500 plus its magnitude, so that longer numbers sort later. A negative number has the complements of
its magnitude and digits, and an end mark that sorts after any further digit.
"""

import re
from decimal import Decimal
from typing import Final

SEPARATOR: Final = "#"
_RESERVED: Final = re.compile(
    r"[#$]"
)  # "$" follows "#" in Unicode, so an escape sorts where its character does
_RESERVED_OR_LOWER: Final = re.compile(r"[\x00-$]")
_ESCAPE: Final = re.compile(r"\$([01][0-9A-F]|2[0-4])")
_NUMBER: Final = re.compile(r"[0-9]{3}_([0-9]+(?:\.[0-9]+)?)|-[0-9]{3}_([0-9]+(?:\.[0-9]+)?)~")
_COMPLEMENTS: Final = str.maketrans("0123456789", "9876543210")
_BIAS: Final = 500  # DynamoDB's magnitudes are -129 to 126, so the sum always has three digits


def escape(text: str, *, before_separator: bool) -> str:
    """Return text without separators.

    With `before_separator`, characters that sort before the separator are escaped too. Otherwise "ann lee#1" would sort
    before "ann#1".
    """
    reserved = _RESERVED_OR_LOWER if before_separator else _RESERVED
    if reserved.search(text) is None:
        return text
    return reserved.sub(lambda found: f"${ord(found[0]):02X}", text)


def unescape(text: str) -> str:
    """Return the text that `escape` was given."""
    return _ESCAPE.sub(lambda found: chr(int(found[1], 16)), text)


def plain_number(number: Decimal) -> str:
    """Return the digits of a number, without an exponent. Equal numbers have the same digits."""
    if not number:
        return "0"
    text = format(number, "f")
    return text.rstrip("0").rstrip(".") if "." in text else text


def sorted_number(number: Decimal) -> str:
    """Return a text that sorts as the number does."""
    if not number:
        return "0"
    magnitude, digits = number.adjusted() + 1, plain_number(number.copy_abs())
    if number > 0:
        return f"{_BIAS + magnitude}_{digits}"
    return f"-{_BIAS - magnitude}_{digits.translate(_COMPLEMENTS)}~"


def stored_number(digits: str, *, sorts: bool) -> str:
    """Return the text for the digits of a number attribute."""
    if digits.isdigit() and digits[0] != "0":  # the common case needs no Decimal
        return f"{_BIAS + len(digits)}_{digits}" if sorts else digits
    return sorted_number(Decimal(digits)) if sorts else plain_number(Decimal(digits))


def digits_of(text: str) -> str:
    """Return the plain digits of a text from `sorted_number`. Other text is returned unchanged."""
    found = _NUMBER.fullmatch(text)
    if found is None:
        return text
    return found[1] or f"-{found[2].translate(_COMPLEMENTS)}"
