"""`python -m dynamodb.fuzzing.loop_delays`: a benchmark that fails if a costly request holds the event loop for long.

Times are CPU times of this process, and they are compared with that of decoding one item. `test_fuzz_costs.py` sends the same
requests and counts calls instead, which misses work within one call of C code.
"""

import gc
import sys
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any, Final

import attrs
import orjson
import trio

from dynamodb.fuzzing.fuzz_costs import LARGE_ITEMS, TABLE, Costly
from trinamo.gateway.dispatcher import Dispatcher
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster

SEED = 12
HELD_MAX = 12
"""How many times as long as decoding an item of 100,000 numbers the event loop may be held. That takes 20 ms. The bugs that this
benchmark is for took from 100 to 2,000 times as long."""

BLOCKS_MAX = 1_500_000
"""Allocated objects that may stay, most of them in caches that are not full yet: 100 MB."""


@asynccontextmanager
async def serving() -> AsyncIterator[Dispatcher]:
    """Run a cluster with the table and the large items."""
    cluster = Cluster(Config(nodes=3))
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        await cluster.ask(
            "CreateTable",
            {
                "TableName": TABLE,
                "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
                "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
                "BillingMode": "PAY_PER_REQUEST",
            },
        )
        gc.freeze()  # as `trinamo dev` does, so that the collector does not visit the modules of the tests
        yield Dispatcher(cluster.handle)
        nursery.cancel_scope.cancel()


async def put_items(dispatcher: Dispatcher) -> None:
    caller = dispatcher.caller("test", "")
    for name, attributes in LARGE_ITEMS.items():
        body = orjson.dumps({"TableName": TABLE, "Item": {"pk": {"S": name}, **attributes}})
        assert await dispatcher.perform("PutItem", body, caller) == (200, b"{}")


@attrs.frozen
class Limit:
    """A measure of the work that was done so far, and the most between two turns of the event loop."""

    unit: str
    work_done: Callable[[], float]
    most: Callable[[], float]


class Turns:
    """Measures the most work between two turns of the event loop."""

    def __init__(self, work_done: Callable[[], float]) -> None:
        self.longest = 0.0
        self._work_done = work_done
        self._last = work_done()

    async def watch(self) -> None:
        while True:
            self._turn()
            try:
                await trio.lowlevel.checkpoint()
            finally:  # also if it is cancelled at the end of the request
                self._turn()

    def _turn(self) -> None:
        now = self._work_done()
        self.longest = max(self.longest, now - self._last)
        self._last = now


def decoding_time() -> float:
    text = orjson.dumps(LARGE_ITEMS["numbers"])
    taken = []
    for _ in range(5):
        start = time.process_time()
        orjson.loads(text)
        taken.append(time.process_time() - start)
    return sorted(taken)[2]


async def check(dispatcher: Dispatcher, operation: str, body: bytes, limit: Limit) -> tuple[int, bytes]:
    """Perform a request, check that it does not hold the event loop, and return its answer."""
    turns = Turns(limit.work_done)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(turns.watch)
        status, answer = await dispatcher.perform(operation, body, dispatcher.caller("test", ""))
        nursery.cancel_scope.cancel()
    shown = f"{operation} {body[:300]!r}: {status} {answer[:300]!r}"
    assert status < 500, shown
    most = limit.most()
    assert turns.longest < most, (
        f"held the event loop for {turns.longest:g} {limit.unit}, over {most:g}\n{shown}"
    )
    return status, answer


def update(text: str, value: Any = None, **more: Any) -> tuple[str, dict[str, Any]]:
    values = {} if value is None else {"ExpressionAttributeValues": {":v": value}}
    key = {"pk": {"S": "numbers"}}
    return "UpdateItem", {"TableName": TABLE, "Key": key, "UpdateExpression": text, **values, **more}


NUMBERS: Final = LARGE_ITEMS["numbers"]["l"]
FOUND: Final[dict[str, tuple[str, dict[str, Any]]]] = {
    "contains 150 times": update(
        "SET a = :v", {"S": "x"}, ConditionExpression=" OR ".join(["contains(l, :v)"] * 150)
    ),
    "a large value for 400 attributes": update(
        "SET " + ", ".join(f"a{at} = :v" for at in range(400)), NUMBERS
    ),
    "nested list_append": update("SET a = " + "list_append(" * 140 + "l" + ", l)" * 140),
    "many AttributeUpdates": (
        "UpdateItem",
        {
            "TableName": TABLE,
            "Key": {"pk": {"S": "a"}},
            "AttributeUpdates": {f"a{at}": {"Value": {"N": "1"}} for at in range(50_000)},
        },
    ),
    "many AttributesToGet": (
        "GetItem",
        {
            "TableName": TABLE,
            "Key": {"pk": {"S": "a"}},
            "AttributesToGet": [f"a{at}" for at in range(100_000)],
        },
    ),
    "many small numbers": (
        "PutItem",
        {"TableName": TABLE, "Item": {"pk": {"S": "a"}, "l": {"L": [{"N": "1"}] * 500_000}}},
    ),
    "many empty objects": ("PutItem", {"TableName": TABLE, "Item": {"l": {"L": [{}] * 900_000}}}),
}


async def send_found(limit: Limit) -> None:
    """Send the requests that once stopped the event loop for seconds."""
    async with serving() as dispatcher:
        await put_items(dispatcher)
        for name, (operation, parameters) in FOUND.items():
            status, answer = await check(dispatcher, operation, orjson.dumps(parameters), limit)
            assert status == 400, f"{name}: {answer!r}"


async def send_drawn(count: int, size: int, limit: Limit) -> None:
    """Send random costly requests, and check that they leave no memory."""
    fuzz = Costly(SEED, size)
    blocks = 0
    async with serving() as dispatcher:
        for number in range(count):
            if number % 100 == 0:
                await put_items(dispatcher)
            if number == count // 5:
                gc.collect()
                blocks = sys.getallocatedblocks()
            operation, body = fuzz.request(number)
            try:
                await check(dispatcher, operation, body, limit)
            except AssertionError as error:
                error.add_note(f"request {number} of seed {SEED} with {size} bytes")
                raise
        gc.collect()
        assert sys.getallocatedblocks() - blocks < BLOCKS_MAX


async def main() -> None:
    limit = Limit("s of CPU", time.process_time, lambda: HELD_MAX * decoding_time())
    await send_found(limit)
    await send_drawn(30, 100_000, limit)
    await send_drawn(500, 4_000_000, limit)
    print(f"no request held the event loop {HELD_MAX} times as long as decoding an item")


if __name__ == "__main__":
    trio.run(main)
