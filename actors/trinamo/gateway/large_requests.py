"""Parses and checks large requests in a worker thread, so that the event loop continues (docs/design/evaluation.md).

A body of 16 MB takes a second. Meanwhile the event loop runs at least every millisecond. Only one large request is parsed or
checked at a time, so there is one such thread at most.

1. Work for `run_in_turn` is pure: it reads and changes nothing but its own request.
2. No call into C takes long, since no other thread runs during it. So a large JSON text is parsed with a Python function that is
   called for each object, and a large tree is freed in small parts.

A request is rejected as early as possible if it has:

* more than two million values (413);
* a list of more than 10,000 entries outside of attribute values (30,000 in a legacy filter);
* a legacy parameter with more than 1,000 attributes;
* a list or set with more elements than an item can have bytes.
"""

import json
import math
import re
import sys
from collections.abc import Callable
from typing import Any, Final

import orjson
import trio
from trio.lowlevel import RunVar

from trinamo.base.collector import pause_collector, resume_collector
from trinamo.base.nesting import is_deeper
from trinamo.world.threads import run_in_thread

LARGE_SIZE: Final = 131_072
"""Bytes of a body above which a request is large. A body of this size has up to 13,000 values, which take 10 ms."""

VALUES_MAX: Final = 2_000_000
"""The maximum number of commas and opening brackets in a body. 16 MB of ordinary items have a million, and take 200 MB of
memory."""

SCALARS_MAX: Final = 150_000
"""The maximum number of values in a row without an object among them. A set of 400 KB has at most 140,000 members."""

_SWITCH_INTERVAL_S: Final = 0.001  # Python's default is 5 ms, and a request waits several times for it
_COUNTED_AT_ONCE: Final = 1 << 18
_SURROGATE: Final = re.compile(rb"\\u[dD][89a-fA-F]")
_DEPTH_MAX: Final = 1_024  # as in orjson
_FREED_AT_ONCE: Final = 1_000
_CONTAINERS: Final = (dict, list)

_turn: RunVar[trio.Lock | None] = RunVar("large requests", default=None)


class TooManyValues(Exception):
    """The body has more values than any request needs."""


async def run_in_turn[T](work: Callable[[], T]) -> T:
    """Run `work` for a large request in a worker thread, after that of earlier calls."""
    turn = _turn.get()
    if turn is None:
        turn = trio.Lock()
        _turn.set(turn)
    async with turn:
        interval = sys.getswitchinterval()
        sys.setswitchinterval(_SWITCH_INTERVAL_S)
        pause_collector()
        try:
            return await run_in_thread(work)
        finally:
            # The caller may pause it for longer, until the result is freed.
            trio.lowlevel.current_trio_token().run_sync_soon(resume_collector)
            sys.setswitchinterval(interval)


def parse(body: bytes) -> Any:
    """Return the tree of a JSON text. Raises `orjson.JSONDecodeError`, and `TooManyValues`."""
    return orjson.loads(body) if len(body) <= LARGE_SIZE else _parse_large(body)


def _parse_large(body: bytes) -> Any:
    _check_count(body)
    try:
        if _SURROGATE.search(body):  # `json` accepts half a pair, which has no encoding
            return orjson.loads(body)
        tree = _DECODER.decode(body.decode())
        if is_deeper(tree, _DEPTH_MAX):
            raise ValueError("arrays and objects are nested too deeply")
        return tree
    except (ValueError, RecursionError) as error:
        raise orjson.JSONDecodeError(str(error), "", 0) from None


def _check_count(body: bytes) -> None:
    values = scalars = 0
    for start in range(0, len(body), _COUNTED_AT_ONCE):
        end = start + _COUNTED_AT_ONCE
        objects = body.count(b"{", start, end)
        others = body.count(b",", start, end) + body.count(b"[", start, end)
        values += objects + others
        scalars = 0 if objects else scalars + others
        if values > VALUES_MAX or scalars > SCALARS_MAX:
            raise TooManyValues


def _object(members: dict[str, Any]) -> dict[str, Any]:
    """Return an object as it is. Calling a Python function lets other threads run."""
    return members


def _refuse_constant(text: str) -> Any:
    raise ValueError(f"{text} is not JSON")


def _read_float(text: str) -> float:
    number = float(text)
    if math.isinf(number):
        raise ValueError("a number is too large")
    return number


def _read_integer(text: str) -> int | float:
    """Return an integer, or a float if it has more than 64 bits, as orjson does."""
    number = int(text)
    return number if -(2**63) <= number < 2**64 else _read_float(text)


_DECODER: Final = json.JSONDecoder(
    object_hook=_object,
    parse_constant=_refuse_constant,
    parse_float=_read_float,
    parse_int=_read_integer,
)


def free(tree: Any) -> None:
    """Free a tree that is no longer used, `_FREED_AT_ONCE` entries at a time."""
    waiting = [tree]
    while waiting:
        content = waiting.pop()
        entries = content
        if type(content) is dict:
            entries = list(content.values())
            content.clear()
        while entries:
            freed = entries[-_FREED_AT_ONCE:]
            del entries[-_FREED_AT_ONCE:]
            waiting += [each for each in freed if type(each) is list]
            waiting += [
                inner
                for each in freed
                if type(each) is dict
                for inner in each.values()
                if type(inner) in _CONTAINERS
            ]
