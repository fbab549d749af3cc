"""Hides the values of `NoEcho` parameters in messages about templates.

Any reader or operation may quote a value, so it is replaced in the finished message.
"""

import re
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

import orjson

from trinamo.base.text import printable

no_echo_values: Final[set[str]] = set()
"""The values that this process has evaluated, and what template functions have made of them."""

_in_block: Final[ContextVar[set[str]]] = ContextVar("no_echo")
_SHORT_LENGTH_MAX: Final = 5


def add_no_echo(*groups: Iterable[str]) -> None:
    values = set[str]().union(*groups)
    no_echo_values.update(values)
    no_echo_in_block().update(values)


def no_echo_in_block() -> set[str]:
    """Return the values of the outermost `hiding_no_echo`. Those of one test must not change the errors of the next."""
    return _in_block.get(set())


def without_no_echo(message: str, values: Iterable[str] = no_echo_values) -> str:
    """Replace each value. A short one must be a whole word and no line number, or the message would be unreadable."""
    spellings = {each for value in tuple(values) for each in _spellings(value.strip()) if each}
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
def hiding_no_echo() -> Iterator[None]:
    """Replace a `ValueError` that has a value. Its causes are dropped, because a traceback shows them."""
    token = _in_block.set(values := no_echo_in_block())
    try:
        yield
    except ValueError as error:
        if (message := without_no_echo(str(error), values)) == str(error):
            raise
        raise ValueError(message) from None
    finally:
        _in_block.reset(token)
