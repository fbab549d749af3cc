"""The routes by which an adapter in another process has its calls examined. The tests play that adapter."""

from contextlib import asynccontextmanager
from pathlib import Path

import pytest
import trio

from server.test_callers import send
from server.test_sandboxes import item, outside
from trinamo.chaos.suite import Suite
from trinamo.gateway.control_routes import BadControlRequest
from trinamo.server.layers.chain import Place
from trinamo.server.layers.chaos.subjects import Subjects
from trinamo.server.layers.sources import Sources


@asynccontextmanager
async def examining():
    async with outside() as out, trio.open_nursery() as nursery:
        cluster, suite = out.cluster, Suite()
        parts = Sources(Path.cwd()), cluster.layers.engine, cluster.clock, nursery
        layer = Subjects(suite, {"a test": ["race"]}, *parts, lambda _: False)
        cluster.layers.set(Place.CHAOS, layer)
        cluster.sandboxes.on_report.append(layer.on_report)
        yield await out.sandbox(name="a test"), suite
        nursery.cancel_scope.cancel()


async def put(box, pk, order=None):
    repeat = f"&run={order['run']}&caller={order['caller']}" if order else ""
    return await send(
        box, "PutItem", {"TableName": "notes", "Item": item(pk)}, f"call=1&at=notes.js:3{repeat}"
    )


async def offer(box):
    return (await box.control("POST", "chaos/subjects", sandbox=box.id, call="1", entry="put"))["id"]


async def next_order(box, subject):
    return (await box.control("POST", f"chaos/subjects/{subject}/next"))["order"]


async def test_only_the_writes_of_the_tests_own_call_remain(autojump_clock):
    async with examining() as (box, suite):
        await put(box, "own")
        subject = await offer(box)
        while order := await next_order(box, subject):
            await put(box, "repeated", order)
            await box.control("POST", f"chaos/subjects/{subject}/results", run=order["run"], caller="A")
            assert "has ended" in str(await put(box, "late", order))
        assert await box.notes() == ["initial", "own"]
    assert suite.coverage.examined == {"PutItem at notes.js:3"}


async def test_an_adapter_that_dies_holds_up_only_its_own_sandbox_and_not_forever(autojump_clock):
    async with examining() as (box, suite):
        await put(box, "own")
        await put(box, "repeated", await next_order(box, await offer(box)))
        assert await (await box.sandbox()).notes() == ["initial"]
        assert suite.coverage.skipped == {}
        assert await box.notes() == ["initial", "own"]
    assert suite.coverage.skipped == {"PutItem at notes.js:3": "silent"}


async def test_a_reset_ends_an_examination(autojump_clock):
    async with examining() as (box, _):
        await put(box, "own")
        subject = await offer(box)
        await put(box, "repeated", await next_order(box, subject))
        await box.control("POST", f"sandboxes/{box.id}/reset")
        assert await next_order(box, subject) is None
        assert await box.notes() == ["initial"]


async def test_a_call_that_overlaps_with_another_request_is_not_undone(autojump_clock):
    async with examining() as (box, suite):
        await put(box, "own")
        await box.put("other")
        assert await offer(box) is None
    assert suite.coverage.skipped == {"PutItem at notes.js:3": "concurrent"}


async def test_a_malformed_request_is_rejected_with_its_cause(autojump_clock):
    result = {"run": 1, "caller": "A"}
    async with examining() as (box, _):
        for path, body, cause in [
            ("", {"sandbox": 1}, "sandbox must be a string"),
            ("/1/results", result | {"kept": "2"}, "kept must be an integer"),
            ("/1/results", result | {"messages": [1]}, "must be an object"),
            ("/1/results", result, "no order waits"),
        ]:
            with pytest.raises(BadControlRequest, match=cause):
                await box.control("POST", f"chaos/subjects{path}", **body)
