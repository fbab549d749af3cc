"""Large requests are read in a worker thread, one at a time, while the event loop runs."""

import gc
import sys
import threading
import tracemalloc
from collections.abc import Callable
from typing import Any

import orjson
import pytest
import trio
from hypothesis import given
from hypothesis import strategies as st

from expressions.trees import patient
from trinamo.base.collector import pause_collector, resume_collector
from trinamo.gateway import large_requests
from trinamo.gateway.large_requests import LARGE_SIZE, TooManyValues, free, parse, run_in_turn

NUMBERS = b'{"L":[' + b'{"N":"1"},' * 200_000 + b"{}]}"

TREES = st.recursive(
    st.none() | st.booleans() | st.integers(-(2**53), 2**53) | st.text(max_size=4),
    lambda inner: st.lists(inner, max_size=5) | st.dictionaries(st.text(max_size=3), inner, max_size=4),
    max_leaves=20,
)


def parsed(text: bytes, read: Any) -> Any:
    try:
        return read(text)
    except orjson.JSONDecodeError:
        return "invalid"


@pytest.mark.slow
@pytest.mark.hypothesis  # the mark is automatic only if the test itself has @given
def test_large_texts_are_read_as_small_ones(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(large_requests, "LARGE_SIZE", 0)

    @patient
    @given(
        TREES, st.integers(0, 1_000), st.sampled_from((b"", b",", b"]", b"}", b'"', b"[", b"\xff", b"\\u"))
    )
    def check(tree: Any, at: int, piece: bytes) -> None:
        text = orjson.dumps(tree)
        assert parse(text) == tree
        at %= len(text)
        broken = text[:at] + piece + text[at + 1 :]
        assert parsed(broken, parse) == parsed(broken, orjson.loads)

    check()


@pytest.mark.slow
@pytest.mark.parametrize(
    "value",
    [
        b'"\\ud83d\\ude00"',
        b'"\\ud83d"',
        b'"\\\\ud83d"',
        b"NaN",
        b"1e400",
        b"-9223372036854775808",
        b"18446744073709551616",
        b"9" * 400,
        b"-Infinity",
        b'"\x01"',
        b'"\xff"',
        b"[" * 2_000 + b"]" * 2_000,
    ],
)
def test_odd_values_of_large_texts(value: bytes) -> None:
    text = b'{"a":%b,"b":[%b{}]}' % (value, b"{}," * LARGE_SIZE)
    assert parsed(text, parse) == parsed(text, orjson.loads)


def test_a_text_with_too_many_values_is_not_parsed() -> None:
    with pytest.raises(TooManyValues):
        parse(b"[" + b"{}," * 1_000_000 + b"{}]")


def largest_step(work: Callable[[], None]) -> float:
    """Return the largest share of its memory that `work` allocates or frees between two lines of Python."""
    largest = 0

    def trace(*_: Any) -> Any:
        nonlocal largest, latest
        before, latest = latest, tracemalloc.get_traced_memory()[0]
        largest = max(largest, abs(latest - before))
        return trace

    first = latest = tracemalloc.get_traced_memory()[0]
    other_trace = sys.gettrace()
    sys.settrace(trace)
    try:
        work()
    finally:
        sys.settrace(other_trace)
    trace()
    return largest / abs(latest - first)


@pytest.mark.slow
def test_a_large_text_is_parsed_and_freed_in_small_steps() -> None:
    """No other thread runs during a call into C. Memory measures the work of such a call, however busy the machine is."""
    trees: list[Any] = []
    tracemalloc.start()
    try:
        assert largest_step(lambda: trees.append(parse(NUMBERS))) < 0.1
        assert largest_step(lambda: free(trees.pop())) < 0.1
    finally:
        tracemalloc.stop()


async def test_the_event_loop_runs_during_the_work_and_may_interrupt_it_every_millisecond() -> None:
    def work() -> float:
        return trio.from_thread.run_sync(sys.getswitchinterval)  # only a running loop can respond

    assert await run_in_turn(work) == pytest.approx(0.001)


@pytest.mark.slow
async def test_large_requests_are_read_one_at_a_time() -> None:
    active: list[int] = []
    most = 0

    def work() -> None:
        nonlocal most
        active.append(1)
        most = max(most, len(active))
        parse(NUMBERS)
        active.pop()

    async with trio.open_nursery() as nursery:
        for _ in range(3):
            nursery.start_soon(run_in_turn, work)
    assert most == 1


def test_a_freed_tree_is_empty() -> None:
    inner: list[Any] = [{"M": {"a": {"L": [{"S": "x"}]}}}] * 3
    tree = {"L": inner, "b": {"c": [inner]}}
    free(tree)
    assert tree == {}
    assert inner == []


def test_the_collector_runs_again_after_the_pauses_of_several_threads() -> None:
    before, interval = gc.get_threshold(), sys.getswitchinterval()

    def pause_often() -> None:
        for _ in range(20_000):
            pause_collector()
            resume_collector()

    threads = [threading.Thread(target=pause_often) for _ in range(4)]
    sys.setswitchinterval(1e-6)
    try:
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    finally:
        sys.setswitchinterval(interval)
        found = gc.get_threshold()
        gc.set_threshold(*before)
    assert found == before
