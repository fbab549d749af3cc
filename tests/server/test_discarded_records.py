"""The records that a trigger discards: how a wait reports them, where they are kept, and their replay."""

import pytest
import trio
from structlog.testing import capture_logs

import trinamo.testing
from server.test_blocked_triggers import blocked
from testing.test_triggers import Recorder, ids, put, table
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.triggers import discards
from trinamo.triggers import EventSourceMapping

SETTINGS = {"retries": 1, "bisect_on_error": True}


def discarded_ids(trigger):
    return [key for batch in trigger.discarded for key in ids(batch.records)]


async def test_a_wait_raises_the_error_of_discarded_records_once(autojump_clock):
    async with blocked("a", "bad1", "b", **SETTINGS) as it:
        with pytest.raises(ValueError, match=r'(?s)^no.*\{"id":"bad1"\}.*allow_discards=True'):
            await it.trigger.caught_up()
        await it.trigger.caught_up()
        await put(it.cluster, "bad2")
        await it.trigger.caught_up(allow_discards=True)
        await it.trigger.caught_up()
        assert (it.recorder.taken, discarded_ids(it.trigger)) == (["a", "b"], ["bad1", "bad2"])


async def test_the_warning_and_the_status_name_a_discarded_record(autojump_clock):
    with capture_logs() as logs:
        async with blocked("bad", **SETTINGS) as it:
            [shown] = (await it.cluster._control_request("GET", "triggers", {}))["triggers"]
            answer = await it.cluster._control_request("GET", "triggers/discarded", {"trigger": "t"})
    assert [each["keys"] for each in logs if each["event"] == "trigger discarded records"] == ['{"id":"bad"}']
    [last], [batch] = shown["last_discarded"], answer["discarded"]
    assert (shown["replayable"], last["Keys"], last["error"]) == (1, {"id": {"S": "bad"}}, "ValueError: no")
    assert (batch["records"], batch["condition"]) == (
        it.recorder.events[0]["Records"],
        "RetryAttemptsExhausted",
    )


async def test_a_replay_delivers_each_record_once_and_keeps_those_that_fail_again(autojump_clock):
    poison = {"a", "b", "c"}
    async with blocked(*"abc", recorder=Recorder(poison.intersection), retries=0) as it:
        poison -= {"a", "c"}
        assert await it.post("replay") == {"replayed": 2, "left": 1, "error": "ValueError: no"}
        with pytest.raises(ValueError, match=r"^no"):
            await it.trigger.replay()
        assert discarded_ids(it.trigger) == ["b"]
        poison.clear()
        assert [await it.trigger.replay(), await it.trigger.replay()] == [1, 0]
        assert (it.recorder.taken, it.trigger.discarded) == (["a", "c", "b"], [])
        assert it.recorder.events[-1]["Records"] == it.recorder.events[0]["Records"][1:2]
        it.trigger.stop()
        await trio.sleep(1)
        with pytest.raises(BadControlRequest, match=r"^the trigger t is not running$"):
            await it.post("replay")


async def test_replays_at_the_same_time_deliver_a_record_once(autojump_clock):
    poison = {"a"}
    async with blocked(*"abc", recorder=Recorder(poison.intersection), retries=0) as it:
        poison.clear()
        async with trio.open_nursery() as nursery:
            for _ in range(3):
                nursery.start_soon(it.trigger.replay)
        assert it.recorder.taken == ["a", "b", "c"]


@pytest.mark.parametrize(("bound", "value"), [("RECORDS_MAX", 2), ("SIZE_MAX", 2_500)])
async def test_only_the_newest_records_are_kept(autojump_clock, monkeypatch, bound, value):
    monkeypatch.setattr(discards, bound, value)
    with capture_logs() as logs:
        async with blocked("bad1", "bad2", "bad3", retries=0) as it:
            assert discarded_ids(it.trigger) == ["bad2", "bad3"]
    assert [each["keys"] for each in logs if "cannot be replayed" in each["event"]] == ['{"id":"bad1"}']


@pytest.mark.slow
async def test_discarded_records_outlast_a_restart_until_they_are_replayed(tmp_path):
    large = {"text": {"S": "\N{SNOWMAN}" * 130_000}}  # two such images need several items
    poison = {"a", "b"}
    recorder = Recorder(poison.intersection)
    async with trinamo.testing.cluster(nodes=1, data=tmp_path) as cluster:
        await cluster.request("CreateTable", table())
        await put(cluster, "a", "b", **large)
        await put(cluster, "a", **large, more={"N": "1"})
        trigger = await cluster.trigger("orders", recorder, name="t", retries=0)
        await trigger.caught_up(allow_discards=True)
        before = trigger.discarded
    for repaired, left in ("a", ["b"]), ("b", []), ("", []):
        async with trinamo.testing.cluster(nodes=1, data=tmp_path) as cluster:
            trigger = await cluster.trigger("orders", recorder, name="t", retries=0)
            await trigger.caught_up()
            assert trigger.discarded == before
            poison.discard(repaired)
            await cluster._control_request("POST", "triggers/replay", {"trigger": "t"})
            assert discarded_ids(trigger) == left
            before = trigger.discarded
    assert recorder.taken == ["a", "a", "b"]


@pytest.mark.slow
@pytest.mark.parametrize(("method", "verb"), [("GET", "discarded"), ("POST", "replay")])
async def test_the_first_request_after_a_start_finds_the_stored_records(tmp_path, method, verb):
    async with trinamo.testing.cluster(nodes=1, data=tmp_path) as cluster:
        await cluster.request("CreateTable", table())
        await put(cluster, "a")
        trigger = await cluster.trigger("orders", Recorder(lambda _: True), name="t", retries=0)
        await trigger.caught_up(allow_discards=True)
    async with trinamo.testing.cluster(nodes=1, data=tmp_path) as cluster:
        # Like a server's start, and unlike `cluster.trigger`, this does not wait for the trigger.
        cluster._cluster.triggers.add("orders", Recorder(), EventSourceMapping(), name="t")
        answer = await cluster._control_request(method, f"triggers/{verb}", {"trigger": "t"})
    assert len(answer["discarded"]) == 1 if verb == "discarded" else answer["replayed"] == 1


async def test_each_record_of_a_failing_batch_begins_with_short_pauses(autojump_clock):
    async with blocked(*(f"bad{number}" for number in range(10)), retries=3, bisect_on_error=True) as it:
        await it.trigger.caught_up(timeout=10, allow_discards=True)
        assert len(discarded_ids(it.trigger)) == 10


async def test_a_record_that_fails_in_a_replay_gets_its_new_error(autojump_clock):
    errors = iter(["old", "new of a", "new of b"])

    def fail(_):
        raise ValueError(next(errors))

    async with blocked("a", "b", recorder=Recorder(fail), retries=0) as it:
        await it.post("replay")
        assert [(ids(each.records), each.error) for each in it.trigger.discarded] == [
            (["a"], "ValueError: new of a"),
            (["b"], "ValueError: new of b"),
        ]


async def test_failures_that_the_mapping_ignores_get_one_warning(autojump_clock):
    async def reporting(event):
        return {"batchItemFailures": [{"itemIdentifier": event["Records"][0]["dynamodb"]["SequenceNumber"]}]}

    with capture_logs() as logs:
        async with blocked("a", "b", recorder=reporting, batch_size=1) as it:
            assert it.trigger.statistics.records == 2
    assert len([each for each in logs if "ReportBatchItemFailures" in each["event"]]) == 1
