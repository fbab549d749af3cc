"""Triggers in sandboxes: their functions get the records of one test, and nothing is left to the next."""

import json
from contextlib import asynccontextmanager

import pytest
import trio

from cli.serve.test_triggers import listening
from dynamodb.support.backing_up import ARN
from server.test_sandboxes import NAMESPACES, TABLE, Client, item, outside
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.triggers.call_hold import RUNNING_WAIT_MAX_S
from trinamo.server.triggers.triggers import TriggerSpec


def keys_of(event):
    return [each["dynamodb"]["Keys"]["pk"]["S"] for each in event["Records"]]


class Function:
    """Fetches the events of a trigger, and records their keys. `act` may return an error."""

    def __init__(self, act=None):
        self.act, self.taken, self.ended = act, [], trio.Event()

    async def add(self, box, nursery, **members):
        self.name = (await box.do("triggers", **{"Table": "notes"} | members))["name"]
        nursery.start_soon(self._poll, box)
        return self

    async def _poll(self, box):
        ended = {}
        while (found := await box.do(f"triggers/{self.name}/next", **ended)).get("running"):
            ended = {}
            if "event" in found:
                self.taken += keys_of(found["event"])
                error = self.act and await self.act(keys_of(found["event"]))
                ended = {"request_id": found["request_id"], "error": error}
        self.ended.set()


@asynccontextmanager
async def opened(**settings):
    async with outside(**settings) as out, trio.open_nursery() as nursery:
        yield out, await out.sandbox(), nursery
        nursery.cancel_scope.cancel()


def echo(box, delay_s=0.0):
    """Return an `act` that writes "a!" for "a", and "a!!" for that."""

    async def act(keys):
        await trio.sleep(delay_s)
        for each in keys:
            if not each.endswith("!!"):
                await box.put(f"{each}!")

    return act


async def shown(out):
    return [(each["name"], each["account"]) for each in (await out.control("GET", "triggers"))["triggers"]]


@pytest.mark.slow
@pytest.mark.parametrize("settings", [*NAMESPACES, {"nodes": 3, "mode": "realistic"}], ids=str)
async def test_a_function_gets_the_later_changes_of_its_sandbox_and_of_its_own_writes(
    autojump_clock, settings
):
    async with opened(**settings) as (out, box, nursery):
        other = await out.sandbox()
        await box.put("early")
        function = await Function(echo(box)).add(box, nursery, Table=f"{ARN}notes")
        for client, key in (out, "server"), (other, "other"), (box, "a"):
            await client.put(key)
        await box.do("catch-up")
        assert function.taken == ["a", "a!", "a!!"]
        assert await shown(out) == [("notes-1", box.id)]


async def test_a_wait_covers_the_writes_of_a_call_that_began_in_an_earlier_round(autojump_clock):
    def relay(key, before_s, after_s):
        async def act(keys):
            if key in keys:
                await trio.sleep(before_s)
                await box.put(f"{key}!")
                await trio.sleep(after_s)

        return act

    def only(key):
        return {"Filters": [{"Pattern": json.dumps({"dynamodb": {"Keys": {"pk": {"S": [key]}}}})}]}

    async with opened() as (_, box, nursery):
        last = await Function().add(
            box, nursery, FilterCriteria=only("a!!"), MaximumBatchingWindowInSeconds=5
        )
        await Function(relay("a!", 4, 0)).add(box, nursery, FilterCriteria=only("a!"))
        await Function(relay("a", 1, 2)).add(box, nursery, FilterCriteria=only("a"))
        await box.put("a")
        await box.do("catch-up")
        assert last.taken == ["a!!"]


@pytest.mark.slow
async def test_a_trigger_belongs_to_the_checkpoint_after_it_and_sees_no_record_twice(autojump_clock):
    async with opened() as (out, box, nursery):
        of_suite = await Function(echo(box, 1)).add(box, nursery)
        await box.put("setup")
        await box.do("checkpoint")
        of_test = await Function().add(box, nursery)
        for key in "ab":
            of_suite.taken.clear()
            await box.put(key)
            await box.do("catch-up")
            assert of_suite.taken == [key, f"{key}!", f"{key}!!"]
            await box.do("reset")
            assert await box.notes() == ["initial", "setup", "setup!", "setup!!"]
        assert of_test.taken == ["a", "a!", "a!!"]
        assert of_test.ended.is_set()
        await box.do("reset", checkpoint=0)
        await of_suite.ended.wait()
        assert await shown(out) == []


@pytest.mark.slow
async def test_a_reset_waits_for_a_call_in_progress_and_drops_the_other_records(autojump_clock):
    async with opened() as (_, box, nursery):
        function = await Function(echo(box, RUNNING_WAIT_MAX_S / 2)).add(box, nursery, BatchSize=1)
        await box.do("checkpoint")
        for key in "abc":
            await box.put(key)
        await trio.sleep(1)
        await box.do("reset")
        await trio.sleep(30)
        assert (len(function.taken), await box.notes()) == (1, ["initial"])


@pytest.mark.slow
async def test_a_reset_that_keeps_the_tables_lets_the_functions_finish(autojump_clock):
    async with opened() as (_, box, nursery):
        function = await Function(echo(box, 1)).add(box, nursery)
        await box.put("a")
        await box.do("reset", keep=True)
        assert await box.notes() == ["a", "a!", "a!!", "initial"]
        await box.control("DELETE", f"sandboxes/{box.id}/triggers/{function.name}")
        await function.ended.wait()
        assert function.taken == ["a", "a!", "a!!"]


@pytest.mark.slow
async def test_a_sandbox_with_a_trigger_expires_and_leaves_nothing(autojump_clock):
    async with opened() as (out, _, nursery):
        box = await out.sandbox(ttl=2)
        function = await Function().add(box, nursery)
        await trio.sleep(10)
        assert function.ended.is_set()
        assert await shown(out) == []
        assert box.id not in await out.accounts()


@pytest.mark.slow
async def test_a_wait_names_the_error_of_a_function_and_ends_for_an_endless_one(autojump_clock):
    async def fail(_):
        return "TypeError: no total"

    async def loop(keys):
        await trio.sleep(3)
        await box.put(f"{keys[0]}+")

    async with opened() as (_, box, nursery):
        for act, line in (
            (fail, "notes-1 keeps failing: TypeError: no total"),
            (loop, "keep writing to its own"),
        ):
            await Function(act).add(box, nursery)
            await box.put("a")
            with pytest.raises(BadControlRequest, match=line):
                await box.do("catch-up")
            await box.do("reset")
            await box.do("catch-up")


async def test_a_discard_fails_one_wait_or_else_is_in_the_report(autojump_clock):
    async def fail(_):
        return "no total"

    async with opened() as (_, box, nursery):
        await Function(fail).add(box, nursery, MaximumRetryAttempts=1)
        await box.do("checkpoint")
        line = 'the trigger notes-1 has discarded the records of {"pk":"a"}: no total'
        await box.put("a")
        with pytest.raises(BadControlRequest, match=line):
            await box.do("catch-up")
        await box.put("b")
        await box.do("catch-up", allow_discards=True)
        await box.do("catch-up")
        assert "function_failures" not in await box.do("reset")
        await box.put("a")
        assert (await box.do("reset", keep=True))["function_failures"] == [line]
        assert "function_failures" not in await box.do("reset")


@pytest.mark.slow
async def test_the_triggers_of_the_server_serve_only_the_sandboxes_that_ask():
    with listening() as endpoint:
        async with outside(triggers=(TriggerSpec("notes", endpoint.url),)) as out:
            plain, box = await out.sandbox(), await out.sandbox(triggers=True, region="eu-west-1")
            box.region = "eu-west-1"
            await plain.put("plain")
            for key in "ab":
                await box.do("reset")
                await box.put(key)
                await box.do("catch-up")
            own = [each for each in endpoint.events if keys_of(each) != ["initial"]]
            assert [keys_of(each) for each in own] == [["a"], ["b"]]
            assert own[0]["trinamoSandbox"]["id"] == box.id
            function = Client(out.cluster, own[0]["trinamoSandbox"]["AccessKeyId"], "eu-west-1")
            await function.PutItem(TableName="notes", Item=item("back"))
            assert await box.notes() == ["b", "back", "initial"]


async def test_bad_triggers_get_one_line(autojump_clock):
    async with opened() as (out, box, _):
        await box.CreateTable(**TABLE | {"TableName": "silent", "StreamSpecification": None})
        for members, line in [
            ({}, "needs a Table"),
            ({"Table": "silent"}, "silent has no stream"),
            ({"Table": "a b"}, "is not the name of a table"),
            ({"Table": f"{ARN}notes".replace("0" * 12, "1" * 12)}, "belongs to another account"),
            ({"Table": "notes", "Function": "handler"}, "Function must be an HTTP URL"),
            ({"Table": "notes", "BatchSize": 0}, "batch size must be between"),
            ({"Table": "notes", "StartingPosition": "TRIM_HORIZON"}, "always LATEST"),
        ]:
            with pytest.raises(BadControlRequest, match=line):
                await box.do("triggers", **members)
        with pytest.raises(BadControlRequest, match="no triggers to copy"):
            await out.sandbox(triggers=True)
        assert await shown(out) == []
