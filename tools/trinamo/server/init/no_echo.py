"""Hides the values of `NoEcho` parameters in messages about templates.

Any reader or operation may quote a value, so it is replaced in the finished message. A reading collects its values in
`Given.no_echo`, and its tables carry them to the loader.
"""

import re
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager
from typing import Final

import orjson

from trinamo.base.text import printable

_SHORT_LENGTH_MAX: Final = 5


def without_no_echo(message: str, values: Iterable[str]) -> str:
    """Replace each value. A short one must be a whole word and no line number, or the message would be unreadable."""
    spellings = {each for value in values for each in _spellings(value.strip()) if each}
    patterns = [
        re.escape(each)
        if len(each) > _SHORT_LENGTH_MAX
        else rf"(?<![^\W_])(?!(?<=:)\d+: ){re.escape(each)}(?![^\W_])"
        for each in sorted(spellings, key=len, reverse=True)
    ]
    return re.sub("|".join(patterns), "REDACTED", message) if patterns else message


def _spellings(value: str) -> Iterator[str]:
    for each in value, " ".join(value.split()):
        in_json = orjson.dumps(each.encode(errors="replace").decode()).decode()
        yield from (each, printable(each), repr(each)[1:-1], in_json[1:-1], each.replace("'", "'\"'\"'"))


@contextmanager
def hiding_no_echo(values: Collection[str]) -> Iterator[None]:
    """Replace a `ValueError` that has one of the `values`, to which the block may add."""
    try:
        yield
    except ValueError as error:
        if (message := without_no_echo(str(error), values)) == str(error):
            raise
        del values  # pytest prints the arguments of the function that raises
        raise ValueError(message) from None  # a traceback would show the causes
