"""A record that blocks a trigger: what names it, how it is skipped, and the timeout of `caught_up`."""

import asyncio
from contextlib import asynccontextmanager

import pytest
import trio

import trinamo.testing
from server.test_sandbox_triggers import Function, opened
from testing.test_triggers import Recorder, ids, put, table
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.triggers.functions import NotInvoked
from trinamo.triggers import mapping_of


class Blocked:
    """A trigger whose first batch has these records."""

    def __init__(self, cluster, trigger, recorder):
        self.cluster, self.trigger, self.recorder = cluster, trigger, recorder

    async def shown(self):
        await trio.sleep(1)
        [trigger] = (await self.cluster._control_request("GET", "triggers", {}))["triggers"]
        return trigger["blocked"]

    async def post(self, verb, **body):
        return await self.cluster._control_request("POST", f"triggers/{verb}", {"trigger": "t", **body})

    def id_of(self, key):
        return next(each["eventID"] for each in self.recorder.events[0]["Records"] if ids([each]) == [key])


@asynccontextmanager
async def blocked(*keys, recorder=None, **settings):
    recorder = recorder or Recorder(lambda batch: any(each.startswith("bad") for each in batch))
    async with trinamo.testing.cluster(nodes=1) as cluster:
        await cluster.request("CreateTable", table())
        await put(cluster, *keys)
        trigger = await cluster.trigger("orders", recorder, name="t", **settings)
        await trio.sleep(1)
        yield Blocked(cluster, trigger, recorder)


async def test_a_failing_batch_names_no_record_until_a_bisection_finds_it(autojump_clock):
    notes = []

    async def on_failure(note):
        notes.append(note)

    async with blocked("a", "b", "bad1", "c", "bad2", "d", on_failure=on_failure) as it:
        [shard] = await it.shown()
        assert (shard["records"], shard["record"], shard["error"]) == (6, None, "ValueError: no")
        for key, before in ("bad1", ["a", "b"]), ("bad2", ["a", "b", "c"]):
            [shard] = (await it.post("bisect"))["blocked"]
            assert shard["record"]["Keys"] == {"id": {"S": key}}
            assert it.recorder.taken == before
            answer = await it.post("skip", record=shard["record"]["eventID"])
            assert (answer["skipped"]["dynamodb"]["NewImage"], answer["on_failure"]) == (
                {"id": {"S": key}},
                True,
            )
            await trio.sleep(1)
        await it.trigger.caught_up()
        assert it.recorder.taken == ["a", "b", "c", "d"]
        assert await it.shown() == []
        assert [ids(each.records) for each in it.trigger.discarded] == [["bad1"], ["bad2"]]
    assert [
        (each["requestContext"]["condition"], each["DDBStreamBatchInfo"]["batchSize"]) for each in notes
    ] == [("Skipped", 1)] * 2


@pytest.mark.parametrize("innocent", ["a", "c"])
async def test_a_skip_of_the_wrong_record_drops_nothing(autojump_clock, innocent):
    async with blocked("a", "bad", "c") as it:
        with pytest.raises(
            BadControlRequest, match=f"not skipped, because the record {it.id_of('bad')} is the one"
        ):
            await it.post("skip", record=it.id_of(innocent))
        await it.post("skip", record=it.id_of("bad"))
        await it.trigger.caught_up()
        assert it.recorder.taken == ["a", "c"]
        with pytest.raises(BadControlRequest, match=r"no record .* blocks the trigger t"):
            await it.post("skip", record=it.id_of("bad"))


async def test_a_record_that_the_repaired_function_can_process_is_not_skipped(autojump_clock):
    async with blocked("bad") as it:
        await trio.sleep(60)
        it.recorder._failing = lambda _: False
        with pytest.raises(BadControlRequest, match="was not skipped, because it no longer blocks"):
            await it.post("skip", record=it.id_of("bad"))
        assert (it.recorder.taken, it.trigger.discarded) == (["bad"], [])


class Reporter(Recorder):
    async def __call__(self, event):
        self.events.append(event)
        records = event["Records"]
        failed = [each for each in records if self._failing(ids([each, *records]))]
        return {
            "batchItemFailures": [{"itemIdentifier": each["dynamodb"]["SequenceNumber"]} for each in failed]
        }


@pytest.mark.parametrize(
    ("failing", "named"),
    [(lambda seen: seen[0] == "bad", {"id": {"S": "bad"}}), (lambda seen: "bad" in seen, None)],
)
async def test_a_reported_record_is_named_unless_the_function_reports_all(autojump_clock, failing, named):
    async with blocked("a", "bad", "c", recorder=Reporter(failing), report_failures=True) as it:
        [shard] = await it.shown()
        assert (shard["record"] and shard["record"]["Keys"]) == named
        await it.post("skip", record=it.id_of("bad"))
        await it.trigger.caught_up()
        assert (it.trigger.statistics.records, it.trigger.statistics.discarded) == (2, 1)


async def test_no_record_is_blamed_or_skipped_if_the_function_is_not_reached(autojump_clock):
    recorder = Recorder()

    async def unreachable(event, _):
        recorder.events.append(event)
        raise NotInvoked("no connection")

    async with trinamo.testing.cluster(nodes=1) as cluster:
        await cluster.request("CreateTable", table())
        await put(cluster, "a")
        trigger = cluster._cluster.triggers.add("orders", "f", mapping_of(), name="t", function=unreachable)
        it = Blocked(cluster, trigger, recorder)
        assert [(each["invoked"], each["record"]) for each in await it.shown()] == [(False, None)]
        with pytest.raises(BadControlRequest, match="the function cannot be reached: no connection"):
            await it.post("skip", record=it.id_of("a"))
        assert trigger.discarded == []


@pytest.mark.parametrize(
    ("verb", "body", "line"),
    [
        ("skip", {}, "record must be a string"),
        ("skip", {"record": 1}, "record must be a string"),
        ("bisect", {"record": "1"}, "takes trigger and account, not 'record'"),
        ("bisect", {"trigger": "u"}, "there is no trigger 'u'"),
        ("bisect", {"account": "1"}, "there is no trigger 't' in the account 1"),
        ("bisect", {}, "nothing blocks the trigger t"),
    ],
)
async def test_a_bad_request_gets_one_line(autojump_clock, verb, body, line):
    async with blocked("a") as it:
        with pytest.raises(BadControlRequest, match=line):
            await it.post(verb, **body)


async def test_a_skip_concerns_only_the_named_sandbox(autojump_clock):
    async def fail(keys):
        return "Error: no" if "bad" in keys else None

    async with opened() as (out, box, nursery):
        other = await out.sandbox()
        for each in box, other:
            name = (await Function(fail).add(each, nursery)).name
            await each.put("bad")
        await trio.sleep(1)
        with pytest.raises(BadControlRequest, match="2 accounts have a trigger notes-1: choose one"):
            await out.control("POST", "triggers/bisect", trigger=name)
        [shard] = (await out.control("POST", "triggers/bisect", trigger=name, account=box.id))["blocked"]
        skip = {"trigger": name, "record": shard["record"]["eventID"]}
        with pytest.raises(BadControlRequest, match="no record"):
            await out.control("POST", "triggers/skip", **skip, account=other.id)
        await out.control("POST", "triggers/skip", **skip, account=box.id)
        await box.do("catch-up")
        with pytest.raises(BadControlRequest, match="keeps failing"):
            await other.do("catch-up")


@pytest.mark.parametrize("seconds", [2, 50])
async def test_the_wait_of_a_sandbox_takes_a_timeout(autojump_clock, seconds):
    async def slow(_):
        await trio.sleep(100)

    async with opened() as (_, box, nursery):
        await Function(slow).add(box, nursery)
        await box.put("a")
        began = trio.current_time()
        with pytest.raises(
            BadControlRequest, match=f"within {seconds} s, because its function has not finished 1"
        ):
            await box.do("catch-up", timeout=seconds)
        assert trio.current_time() - began == pytest.approx(seconds, abs=0.5)
        await box.do("catch-up", timeout=200)


@pytest.mark.parametrize(
    ("keys", "settings", "cause"),
    [
        (
            ["bad\x1b"],
            {"retries": 99},
            r'the record \w+ \(INSERT \{"id":"bad\\u001b"\}\) fails: ValueError: no$',
        ),
        (["a", "bad"], {"retries": 99}, "a batch of 2 records fails: ValueError: no$"),
    ],
)
async def test_the_timeout_of_a_wait_names_what_blocks(autojump_clock, keys, settings, cause):
    async with blocked(*keys, **settings) as it:
        with pytest.raises(
            TimeoutError, match=f"^the trigger t has not caught up within 3 s, because {cause}"
        ):
            await it.trigger.caught_up(timeout=3)
        with pytest.raises(ValueError, match="timeout must be a number of seconds above 0, not '3'"):
            await it.trigger.caught_up("3")


@pytest.mark.slow
def test_the_waits_of_a_thread_and_of_asyncio_take_a_timeout():
    async def main():
        async with trinamo.testing.cluster(nodes=1) as cluster:
            await cluster.request("CreateTable", table())
            trigger = await cluster.trigger("orders", Recorder(bool), retries=9999)
            await trigger.caught_up(timeout=60)
            await put(cluster, "a")
            with pytest.raises(TimeoutError, match="has not caught up"):
                await trigger.caught_up(timeout=0.05)

    asyncio.run(main())
    with trinamo.testing.cluster_in_thread(nodes=1) as cluster:
        cluster.request("CreateTable", table())
        trigger = cluster.trigger("orders", Recorder(bool), retries=9999)
        cluster.request("PutItem", {"TableName": "orders", "Item": {"id": {"S": "a"}}})
        with pytest.raises(TimeoutError, match="has not caught up"):
            trigger.caught_up(timeout=0.05)
