"""The memory budget: who waits, who does not, and that everything is given back."""

import orjson
import pytest
import trio
import trio.testing

from gateway.http.raw_client import Client, TrioClock, echo, post
from trinamo.gateway.http import Admission, ApiRequest, HttpServer
from trinamo.gateway.memory_budget import COPIES, ITEM_MEMORY, WAIT_MAX_S, MemoryBudget
from trinamo.model.requests.errors import ApiError
from trinamo.world import seeded_random

MB = 1 << 20


async def test_large_requests_wait_in_order_and_small_ones_do_not_wait_for_them(
    autojump_clock: object,
) -> None:
    budget = MemoryBudget(TrioClock(), 100 * MB)
    order: list[str] = []

    async def take(name: str, size: int) -> None:
        await budget.acquire(size)
        order.append(name)

    assert budget.acquire_nowait(60 * MB)
    async with trio.open_nursery() as nursery:
        for name, size in (("first", 50 * MB), ("second", 30 * MB), ("small", ITEM_MEMORY)):
            nursery.start_soon(take, name, size)
            await trio.testing.wait_all_tasks_blocked()
        assert order == ["small"]
        assert not budget.acquire_nowait(10 * MB)  # others came first
        budget.release(60 * MB)
        await trio.testing.wait_all_tasks_blocked()
        assert order == ["small", "first"]
        budget.release(50 * MB)
    assert order == ["small", "first", "second"]


async def test_a_request_that_gets_no_memory_fails_with_503_and_others_continue(
    autojump_clock: object,
) -> None:
    budget = MemoryBudget(TrioClock(), 100 * MB)
    taken = await budget.acquire(1_000 * MB)  # at most what large requests can have
    assert taken == 75 * MB
    with pytest.raises(ApiError) as caught:
        await budget.acquire(ITEM_MEMORY + 1)
    assert (caught.value.status, trio.current_time()) == (503, WAIT_MAX_S)
    assert not budget.has_waiting
    budget.release(taken)
    assert budget.acquire_nowait(75 * MB)


async def test_a_cancelled_request_takes_nothing(autojump_clock: object) -> None:
    budget = MemoryBudget(TrioClock(), 100 * MB)
    assert budget.acquire_nowait(75 * MB)
    with trio.move_on_after(1):
        await budget.acquire(50 * MB)
    budget.release(75 * MB)
    assert budget.acquire_nowait(75 * MB)


async def _second_of_two_large_requests(first_finishes: bool) -> None:
    """Send two requests that do not fit into the budget together, and check that both ends are as they should be."""

    async def answer(_: ApiRequest) -> bytes:
        return b"{}"

    clock = TrioClock()
    budget = MemoryBudget(clock, 100 * MB)
    server = HttpServer(clock, seeded_random(1), Admission(clock), answer, budget=budget)
    body = orjson.dumps({"x": "x" * (13 * MB)})
    assert 2 * COPIES * len(body) > budget.size
    async with trio.open_nursery() as nursery:
        nursery.start_soon(server.serve)

        def connect() -> Client:
            ours, theirs = trio.testing.memory_stream_pair()
            nursery.start_soon(server.serve_connection, theirs)
            return Client(ours)

        first, second, other = connect(), connect(), connect()
        request = post(body=body)
        await first.send(request[:100_000])
        await trio.testing.wait_all_tasks_blocked()
        await second.send(request)
        await trio.testing.wait_all_tasks_blocked()
        assert budget.has_waiting
        assert (await other.ask(post())).status == 200
        if first_finishes:
            await first.send(request[100_000:])
            assert (await first.read()).status == 200
        assert (await second.read()).status == 200
        if not first_finishes:
            assert await first.is_closed()
        nursery.cancel_scope.cancel()
    assert budget.acquire_nowait(75 * MB)


@pytest.mark.slow
async def test_a_body_is_read_when_there_is_memory_for_it() -> None:
    await _second_of_two_large_requests(first_finishes=True)


@pytest.mark.slow
async def test_a_client_that_does_not_finish_its_body_loses_its_memory_to_others(
    autojump_clock: object,
) -> None:
    await _second_of_two_large_requests(first_finishes=False)


async def test_unfinished_heads_take_memory_of_the_budget() -> None:
    """Thousands of connections may have one of 64 KB each."""
    clock = TrioClock()
    budget = MemoryBudget(clock, 8 * MB)
    server = HttpServer(clock, seeded_random(1), Admission(clock), echo, budget=budget)
    async with trio.open_nursery() as nursery:

        async def send_head(size: int) -> Client:
            ours, theirs = trio.testing.memory_stream_pair()
            nursery.start_soon(server.serve_connection, theirs)
            await ours.send_all(b"POST / HTTP/1.1\r\nX-Long: " + b"a" * size)
            return Client(ours)

        large, small, refused = await send_head(20_000), await send_head(10_000), await send_head(20_000)
        assert await refused.is_closed()
        for client in (large, small):
            assert (await client.ask(b"\r\n" + post().partition(b"\r\n")[2])).status == 200
            await client.stream.aclose()
    assert budget.acquire_nowait(6 * MB)


async def test_answers_that_outgrow_their_memory_use_a_part_of_that_for_small_requests_one_at_a_time(
    autojump_clock: object,
) -> None:
    """If each waited until enough is free, requests that have some already would wait for each other."""
    budget = MemoryBudget(TrioClock(), 100 * MB)
    assert budget.acquire_nowait(75 * MB)
    extended = await budget.extend(1_000 * MB)
    assert extended < 25 * MB
    assert budget.acquire_nowait(ITEM_MEMORY)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(budget.extend, 10 * MB)
        await trio.testing.wait_all_tasks_blocked()
        assert budget.has_waiting
        budget.release(extended + ITEM_MEMORY)
    assert not budget.has_waiting
