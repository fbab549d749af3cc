"""The stored form of what a transaction's token stands for."""

import pytest

from trinamo.model.requests.token_content import TokenContent

HASH = bytes(range(240, 256))


def test_the_options_are_stored_behind_the_hash() -> None:
    assert TokenContent(HASH).encode() == HASH
    assert TokenContent(HASH, metrics="S", capacity="T").encode() == HASH + b"ST"


@pytest.mark.parametrize(
    ("stored", "repeats"),
    [
        (HASH, True),
        (HASH + b"S", True),
        (HASH + b"ST", True),
        (HASH + b"N", False),
        (HASH + b"SI", False),
        (bytes(16), False),
    ],
)
def test_only_options_that_both_calls_have_must_agree(stored: bytes, repeats: bool) -> None:
    assert TokenContent(HASH, metrics="S", capacity="T").repeats(stored) == repeats
    assert TokenContent(stored[:16]).repeats(stored)
