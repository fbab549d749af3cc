"""Payloads: plain CBOR values are decoded, everything else is refused."""

import datetime
import decimal
import re
import uuid
from typing import Any

import cbor2
import pytest
from hypothesis import given
from hypothesis import strategies as st

from trinamo.base import WireError
from trinamo.wire.payload import UNCOUNTED_SIZE_MAX, check_count, decode_payload

_scalars = (
    st.none() | st.booleans() | st.integers(-(2**64), 2**64 - 1) | st.floats(allow_nan=False) | st.text() | st.binary()
)  # fmt: skip
_values = st.recursive(
    _scalars, lambda inner: st.lists(inner) | st.dictionaries(st.text(), inner), max_leaves=20
)


@pytest.mark.slow
@given(_values)
def test_a_plain_value_is_decoded(value: Any) -> None:
    assert decode_payload(cbor2.dumps(value)) == value


@pytest.mark.parametrize(
    "value",
    [
        2**64,
        decimal.Decimal("1e1000000"),
        re.compile("a"),
        datetime.datetime(2026, 1, 1, tzinfo=datetime.UTC),
        uuid.UUID(int=1),
        frozenset([1]),
        cbor2.CBORTag(70_000, 1),
    ],
    ids=lambda value: type(value).__name__,
)
def test_a_tag_is_an_error(value: object) -> None:
    with pytest.raises(WireError, match="tags are not accepted"):
        decode_payload(cbor2.dumps([value]))


@pytest.mark.parametrize(
    "payload",
    [b"\xd8\x1c\x81\xd8\x1d\x00", b"", b"\xff", b"\x9f\x01\xff", b"\x81" * 100_000, b"\x5b" + b"\xff" * 8],
    ids=["cyclic", "empty", "break", "indefinite", "deep", "huge length"],
)  # fmt: skip
def test_anything_else_is_an_error(payload: bytes) -> None:
    with pytest.raises(WireError):
        decode_payload(payload)


@pytest.mark.slow
@given(_values)
def test_values_are_counted_in_large_payloads(value: Any) -> None:
    payload = cbor2.dumps([bytes(UNCOUNTED_SIZE_MAX), value])
    values = 2 + _count(value)
    check_count(payload, values)
    with pytest.raises(WireError, match="values"):
        check_count(payload, values - 1)


def _count(value: Any) -> int:
    if isinstance(value, list):
        return 1 + sum(map(_count, value))
    if isinstance(value, dict):
        return 1 + sum(_count(name) + _count(inner) for name, inner in value.items())
    return 1
