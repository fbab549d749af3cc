"""Numbers: exact decimals of up to 38 digits, stored as canonical text.

A number is a sign, a string of significant digits without leading or trailing zeros, and a magnitude:

    value = sign 0.DIGITS × 10^magnitude          -129 <= magnitude <= 126, 1 to 38 digits; zero has none

Its canonical text is plain decimal: no exponent, no superfluous zeros, no `+`, no `-0`. Two numbers are equal if and
only if their canonical texts are, so after validation they are compared as texts.

In keys, numbers are encoded so that bytes have the order of numbers, and no encoding is a proper prefix of another:

    zero      02
    positive  03 | magnitude + 129 (one byte) | each digit + 1 as a nibble, padded with 0 to whole bytes | 00
    negative  01 | the bytes after 03 of the corresponding positive number, complemented

The nibble of a digit is 1 to 10, so the padding and the final 00 are less than every digit, and 1 is before 1.01. The
complement reverses the order, as negative numbers require.
"""

import re
import unicodedata
from decimal import Context, Decimal, Inexact, InvalidOperation, Overflow, Underflow
from typing import Final

from trinamo.model.requests.limits import NUMBER_DIGITS_MAX, NUMBER_MAGNITUDE_MAX, NUMBER_MAGNITUDE_MIN

NOT_NUMERIC: Final = "The parameter cannot be converted to a numeric value"
TOO_MANY_DIGITS: Final = "Attempting to store more than 38 significant digits in a Number"
OVERFLOW: Final = "Number overflow. Attempting to store a number with magnitude larger than supported range"
UNDERFLOW: Final = (
    "Number underflow. Attempting to store a number with magnitude smaller than supported range"
)

# Possessive, or a long text that is no number would take quadratic time.
_GRAMMAR = re.compile(r"([+-]?)(?:([0-9]++)\.?([0-9]*+)|\.([0-9]++))(?:[eE]([+-]?)([0-9]++))?")
_CANONICAL = re.compile(r"-?(?:0|[1-9][0-9]*)(?:\.[0-9]*[1-9])?")
_LENGTH_MAX = 100_000  # ours: characters; longer texts would be checked for too long
_EXPONENT_LENGTH_MAX = 19  # longer ones certainly exceed 64 bits

_ZERO = b"\x02"
_NEGATIVE = 0x01
_POSITIVE = 0x03
_MAGNITUDE_BIAS = -NUMBER_MAGNITUDE_MIN
_TO_NIBBLES = str.maketrans("0123456789", "123456789a")
_FROM_NIBBLES = str.maketrans("123456789a0", "0123456789\0")
_COMPLEMENT = bytes(255 - i for i in range(256))

# 300 digits are enough for the exact sum or difference of any two numbers; otherwise a trap raises.
_EXACT = Context(prec=300, traps=[Inexact, InvalidOperation, Overflow, Underflow], Emin=-1000, Emax=1000)


class NumberError(Exception):
    """A text that is no number, or a number outside the limits.

    `str()` is the service's older text, `newer` the newer one.
    """

    def __init__(self, text: str, newer: str | None = None) -> None:
        super().__init__(text)
        self.newer = text if newer is None else newer


def canonical(text: str) -> str:
    """Return the canonical text of a number from a request. Raises `NumberError`."""
    if len(text) <= NUMBER_DIGITS_MAX and _CANONICAL.fullmatch(text) and text != "-0":
        return text  # with at most 38 characters it is within all limits
    return _plain(*_parse(text))


def number_size(text: str) -> int:
    """Return the DynamoDB size of a canonical number: one byte for two digits, and one more."""
    if text == "0":
        return 1
    sign = 0
    if text[0] == "-":
        sign = 1
        text = text[1:]
    whole, point, fraction = text.partition(".")
    if not point:
        return 1 + sign + (len(whole.rstrip("0")) + 1) // 2
    if whole == "0":
        return 1 + sign + (len(fraction.lstrip("0")) + 1) // 2
    return 1 + sign + (len(whole) + 1) // 2 + (len(fraction) + 1) // 2


def encode_number(text: str) -> bytes:
    """Return the key encoding of a canonical number."""
    if text.isdigit():  # a whole number >= 0, the usual key
        if text == "0":
            return _ZERO
        return b"\x03" + _magnitude_and_digits(len(text), text.rstrip("0"))
    negative, digits, magnitude = _parse(text)
    rest = _magnitude_and_digits(magnitude, digits)
    return b"\x01" + rest.translate(_COMPLEMENT) if negative else b"\x03" + rest


def decode_number(encoded: bytes, start: int = 0) -> tuple[str, int]:
    """Return the canonical number encoded at `start` and the position after it."""
    kind = encoded[start]
    if kind == _ZERO[0]:
        return "0", start + 1
    assert kind in (_NEGATIVE, _POSITIVE), f"no number begins with {kind}"
    end = encoded.index(b"\xff" if kind == _NEGATIVE else b"\x00", start + 2)  # no digit byte is either
    rest = encoded[start + 1 : end]
    if kind == _NEGATIVE:
        rest = rest.translate(_COMPLEMENT)
    digits = rest[1:].hex().translate(_FROM_NIBBLES).rstrip("\0")
    return _plain(kind == _NEGATIVE, digits, rest[0] - _MAGNITUDE_BIAS), end + 1


def compare(left: str, right: str) -> int:
    """Return -1, 0 or 1 if the canonical number `left` is less than, equal to or greater than `right`."""
    if left == right:
        return 0
    return -1 if Decimal(left) < Decimal(right) else 1


def add(left: str, right: str) -> str:
    """Return the exact sum of two canonical numbers. Raises `NumberError`; sums are never rounded."""
    if left.isdigit() and right.isdigit() and max(len(left), len(right)) < NUMBER_DIGITS_MAX:
        return str(int(left) + int(right))  # a counter
    return _checked(_EXACT.add(Decimal(left), Decimal(right)))


def subtract(left: str, right: str) -> str:
    """Return the exact difference of two canonical numbers. Raises `NumberError`."""
    return _checked(_EXACT.subtract(Decimal(left), Decimal(right)))


def _checked(exact: Decimal) -> str:
    sign, digits, exponent = exact.as_tuple()
    assert isinstance(exponent, int)  # sums of finite numbers are finite
    return _plain(
        *_normalized(bool(sign), "".join(map(str, digits)), exponent, too_long=OVERFLOW)
    )  # observed


def _parse(text: str) -> tuple[bool, str, int]:
    """Return (negative, digits, magnitude); zero has no digits."""
    if not text:
        raise NumberError(NOT_NUMERIC, f"{NOT_NUMERIC}: ")
    if len(text) > _LENGTH_MAX:
        raise NumberError(TOO_MANY_DIGITS)
    match = _GRAMMAR.fullmatch(text if text.isascii() else _with_ascii_digits(text))
    if match is None:
        raise NumberError(f"{NOT_NUMERIC}: {text}")
    sign, whole, fraction, bare_fraction, exponent_sign, exponent = match.groups()
    fraction = bare_fraction if whole is None else fraction
    digits = (whole or "") + fraction
    power = _exponent(text, exponent_sign, exponent)
    if not digits.strip("0"):
        _check_magnitude(power + 1)  # DynamoDB refuses 0E126, though it is zero
    return _normalized(sign == "-", digits, power - len(fraction), too_long=TOO_MANY_DIGITS)


def _with_ascii_digits(text: str) -> str:
    """Replace the decimal digits of other scripts, which the service accepts."""
    return "".join([str(unicodedata.decimal(character, character)) for character in text])


def _exponent(text: str, sign: str | None, digits: str | None) -> int:
    """Return the exponent of the number `text`. Raises `NumberError` if it has more than 32 bits."""
    if not digits:
        return 0
    digits = digits.lstrip("0") or "0"
    if len(digits) > _EXPONENT_LENGTH_MAX or int(digits) >= 1 << 63:
        raise NumberError(f"{NOT_NUMERIC}: {text}")
    if int(digits) >= 1 << 31:
        raise NumberError(f"{NOT_NUMERIC}: {text}", UNDERFLOW if sign == "-" else OVERFLOW)
    return -int(digits) if sign == "-" else int(digits)


def _normalized(negative: bool, digits: str, exponent: int, too_long: str) -> tuple[bool, str, int]:
    """Return `digits` × 10^`exponent` as canonical text. Raises `NumberError` if it exceeds a limit."""
    stripped = digits.lstrip("0")
    magnitude = len(stripped) + exponent
    stripped = stripped.rstrip("0")
    if not stripped:
        return False, "", 0
    if len(stripped) > NUMBER_DIGITS_MAX:
        raise NumberError(too_long)
    _check_magnitude(magnitude)
    return negative, stripped, magnitude


def _check_magnitude(magnitude: int) -> None:
    if magnitude > NUMBER_MAGNITUDE_MAX:
        raise NumberError(OVERFLOW)
    if magnitude < NUMBER_MAGNITUDE_MIN:
        raise NumberError(UNDERFLOW)


def _plain(negative: bool, digits: str, magnitude: int) -> str:
    if not digits:
        return "0"
    sign = "-" if negative else ""
    if magnitude <= 0:
        return f"{sign}0.{'0' * -magnitude}{digits}"
    if magnitude >= len(digits):
        return f"{sign}{digits}{'0' * (magnitude - len(digits))}"
    return f"{sign}{digits[:magnitude]}.{digits[magnitude:]}"


def _magnitude_and_digits(magnitude: int, digits: str) -> bytes:
    end = "000" if len(digits) % 2 else "00"
    return bytes((magnitude + _MAGNITUDE_BIAS,)) + bytes.fromhex(digits.translate(_TO_NIBBLES) + end)
