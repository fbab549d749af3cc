"""The routes by which an adapter in another process has its calls examined. The tests play that adapter."""

from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path

import pytest
import trio

from server.test_callers import send
from server.test_sandboxes import item, outside
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.senders import Sender
from trinamo.bugs.sources.sources import Sources
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.layers.callers import header_of, read_sender
from trinamo.server.layers.chain import Place
from trinamo.server.repeats.effects import SAME_KIND_MAX, EffectLog, ReportedEffect
from trinamo.server.repeats.mocked.offers import MockedOffers
from trinamo.server.repeats.mocked.suite import MockedSuite
from trinamo.server.repeats.subjects import Subjects, with_sources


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


async def offer(box, call="1", **members):
    return (await box.control("POST", "chaos/subjects", sandbox=box.id, call=call, entry="put", **members))[
        "id"
    ]


async def next_order(box, subject):
    return (await box.control("POST", f"chaos/subjects/{subject}/next"))["order"]


async def obey(box, subject, **result):
    while order := await next_order(box, subject):
        await put(box, "repeated", order)
        await box.control("POST", f"chaos/subjects/{subject}/results", run=order["run"], caller="A", **result)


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


@pytest.mark.slow
async def test_an_adapter_that_dies_holds_up_only_its_own_sandbox_and_not_forever(autojump_clock):
    async with examining() as (box, suite):
        await put(box, "own")
        await put(box, "repeated", await next_order(box, await offer(box)))
        assert await (await box.sandbox()).notes() == ["initial"]
        assert suite.coverage.skipped == {}
        assert await box.notes() == ["initial", "own"]
    assert suite.coverage.skipped == {"PutItem at notes.js:3": "silent"}


@pytest.mark.slow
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


async def test_a_control_run_must_end_like_the_offered_call(autojump_clock):
    async with examining() as (box, suite):
        await put(box, "own")
        subject = await offer(box, ending={"value": 1})
        await obey(box, subject, error="ProgrammingError")
    assert suite.coverage.skipped == {"PutItem at notes.js:3": "ending"}


async def test_a_call_is_listed_with_the_effect_of_its_offer_or_of_its_repeat(autojump_clock):
    async with examining() as (box, suite):
        await put(box, "own")
        assert await offer(box, abandoned="effects", effect="starts git at a.js:1", origin="t.js:7") is None
        await put(box, "own")
        await obey(box, await offer(box), abandoned="effects", effect="writes to a.txt", origin="t.js:8")
    assert suite.coverage.effects == {
        "put (t.js:7)": "starts git at a.js:1",
        "put (t.js:8)": "writes to a.txt",
    }
    assert suite.coverage.skipped == {"PutItem at notes.js:3": "effects"}


async def test_a_mocked_call_is_listed_with_its_effect(autojump_clock):
    scan = {"operation": "Scan", "parameters": {"TableName": "notes"}, "response": {"Items": []}}
    async with examining() as (box, suite), trio.open_nursery() as nursery:
        layer, mocked = box.cluster.layers.get(Place.CHAOS), MockedSuite(suite)
        shared = (
            layer.orders,
            layer.effects,
            layer.repeated,
            partial(with_sources, sources=Sources(Path.cwd())),
        )
        layer.mocked = MockedOffers(mocked, ["a test"], ["short_pages"], *shared, box.cluster.clock, nursery)
        effect = {"abandoned": "effects", "effect": "starts git", "origin": "t.js:7"}
        assert await offer(box, mocked=[scan | {"caller": "test=a+test&at=notes.js:3"}], **effect) is None
    mocked.close()
    assert suite.coverage.effects == {"put (t.js:7)": "starts git"}


@pytest.mark.slow
async def test_no_order_names_a_call_of_another_test(autojump_clock):
    async def take(header):
        await send(box, "GetItem", {"TableName": "notes", "Key": item("own")}, f"{header}&at=notes.js:5")
        await send(box, "PutItem", {"TableName": "notes", "Item": item("own")}, f"{header}&at=notes.js:6")

    async def repeat(order):
        await take(f"call={order['call']}&run={order['run']}&caller={order['caller']}")
        await box.control(
            "POST", f"chaos/subjects/{subject}/results", run=order["run"], caller=order["caller"]
        )

    async with examining() as (box, _), trio.open_nursery() as nursery:
        marked = {"TableName": "notes", "Item": item("own") | {"mark": {"S": "x"}}}
        await send(box, "PutItem", marked, "test=another+test&call=0&at=notes.js:9")
        assert await offer(box, call="0") is None
        await take("call=1")
        subject, calls = await offer(box), set()
        while order := await next_order(box, subject):
            calls.add((order["call"], order["caller"]))
            nursery.start_soon(repeat, order)
    assert calls == {("1", "A"), ("1", "B")}


async def test_effects_are_checked_and_count_for_the_tests_of_their_suite(autojump_clock):
    async with examining() as (box, _):
        await box.control("POST", "chaos/effects", test="a.js > cart", effects=[{"effect": "starts git"}])
        for effects, cause in ([1], "must be an object"), ([{"allowed": 1}], "allowed must be true or false"):
            with pytest.raises(BadControlRequest, match=cause):
                await box.control("POST", "chaos/effects", test="a.js", effects=effects)
        log = box.cluster.layers.get(Place.CHAOS).effects
    assert [len(log.of(each)) for each in ("a.js > cart > adds", "a.js > carts", "a.js")] == [1, 0, 0]


def test_many_allowed_effects_do_not_crowd_out_another_one():
    log = EffectLog()
    log.add(
        "a test",
        [
            *(ReportedEffect(f"writes to {each}", allowed=True) for each in range(99)),
            ReportedEffect("starts git"),
        ],
    )
    assert (len(log.of("a test")), log.of("a test")[-1]) == (SAME_KIND_MAX + 1, ReportedEffect("starts git"))


def test_the_header_says_that_effects_are_watched_and_that_a_lock_may_be_held():
    caller = Sender(test="a test", watches_effects=True, may_hold_lock=True)
    assert read_sender(header_of(caller).encode(), None) == caller
    assert with_sources(caller, Sources(Path.cwd())).may_hold_lock
