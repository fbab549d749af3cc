"""A trigger of the command line keeps its checkpoints when the triggers around it change."""

from functools import partial

import attrs
import pytest
import trio
from structlog.testing import capture_logs

from cluster.clusters import running
from testing.test_triggers import ids, table
from trinamo.server.triggers.checkpoints import CHECKPOINT_TABLE, Checkpoints
from trinamo.server.triggers.shard_reader import TriggerContext
from trinamo.server.triggers.stored_names import earliest
from trinamo.server.triggers.triggers import Triggers, TriggerSpec, with_unique_names
from trinamo.triggers import mapping_of


class Starts:
    """Starts triggers of one function again and again. A trigger is a letter, and gets the items whose ids begin with it."""

    def __init__(self, cluster):
        self.cluster = cluster

    async def put(self, *given):
        for each in given:
            await self.cluster.ask("PutItem", {"TableName": "orders", "Item": {"id": {"S": each}}})

    async def run(self, *letters, as_before=False, meanwhile=None, failing="", **settings):
        taken, cluster = [], self.cluster

        async def function(event):
            if any(each.startswith(tuple(failing)) for each in ids(event["Records"])):
                raise RuntimeError("not now")
            taken.extend(ids(event["Records"]))

        def spec(each):
            pattern = {"dynamodb": {"Keys": {"id": {"S": [{"prefix": letter} for letter in each]}}}}
            return TriggerSpec("orders", function, mapping_of(filters=[pattern], **settings))

        specs = list(with_unique_names(list(with_unique_names([spec(each) for each in letters]))))
        checkpoints = Checkpoints(cluster.ask)
        triggers = Triggers(
            TriggerContext(cluster.ask, cluster.clock, cluster.wall_clock.now, cluster.random, checkpoints)
        )
        async with trio.open_nursery() as nursery:
            nursery.start_soon(triggers.run, [] if as_before else specs)
            await trio.sleep(0.01)
            for each in specs if as_before else ():  # earlier releases stored only the numbered names
                triggers.add("orders", function, each.mapping, name=each.effective_name)
            await triggers.catch_up()
            if meanwhile:
                await meanwhile()
                await triggers.catch_up()
            nursery.cancel_scope.cancel()
        return " ".join(sorted(taken))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("changed", "settings", "taken"),
    [
        pytest.param(["c", "a", "b"], {}, "a2 b2 c1 c2", id="added before"),
        pytest.param(["c", "a", "b"], {"batch_size": 5}, "a2 b2 c1 c2", id="with other settings"),
        pytest.param(["ac", "b"], {}, "a2 b2 c2", id="edited"),
    ],
)
@pytest.mark.parametrize("as_before", [False, True])
async def test_a_trigger_keeps_its_position(autojump_clock, changed, settings, taken, as_before):
    async with running(nodes=1) as cluster:
        await cluster.ask("CreateTable", table())
        starts = Starts(cluster)
        await starts.put("a1", "b1", "c1")
        assert await starts.run("a", "b", as_before=as_before) == "a1 b1"
        assert await starts.run("a", "b") == ""
        await starts.put("a2", "b2", "c2")
        assert await starts.run(*changed, **settings) == taken
        assert await starts.run(*reversed(changed), **settings) == ""


async def test_the_position_of_a_removed_trigger_waits_for_that_trigger(autojump_clock):
    async with running(nodes=1) as cluster:
        await cluster.ask("CreateTable", table())
        starts = Starts(cluster)
        await starts.put("a1", "b1", "c1")
        await starts.run("a", "b")
        await starts.put("a2", "b2")
        assert await starts.run("b") == "b2"
        assert await starts.run("b", "c") == "c1"
        assert await starts.run("c", "b", "a") == "a2"


@pytest.mark.slow
async def test_the_names_are_stored_again_after_their_table_was_deleted(autojump_clock):
    async with running(nodes=1) as cluster:
        await cluster.ask("CreateTable", table())
        starts = Starts(cluster)

        async def delete():
            await cluster.ask("DeleteTable", {"TableName": CHECKPOINT_TABLE})
            await starts.put("a1", "b1")

        await starts.run("a")
        assert await starts.run("b", "a", meanwhile=delete) == "a1 b1"
        assert await starts.run("b", "a") == ""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("changed", "position", "taken"),
    [
        pytest.param("b", "TRIM_HORIZON", "b2", id="removed before"),
        pytest.param("cab", "TRIM_HORIZON", "a1 a2 b1 b2 c1", id="added before"),
        pytest.param("cab", "LATEST", "b2", id="added before, at LATEST"),
    ],
)
async def test_no_record_is_skipped_if_triggers_change_together_with_the_release(
    autojump_clock, changed, position, taken
):
    async with running(nodes=1) as cluster:
        await cluster.ask("CreateTable", table())
        starts = Starts(cluster)
        run = partial(starts.run, starting_position=position)
        assert await run("a", "b", as_before=True, meanwhile=partial(starts.put, "a1", "b1", "c1")) == "a1 b1"
        await starts.put("a2", "b2")
        assert await run("a", "b", as_before=True, failing="b") == "a2"
        with capture_logs() as logs:
            again = (await run(*changed)).split()
        assert set(taken.split()) <= set(again) <= {*taken.split(), "a2", "c1"}
        assert sum("records again" in each["event"] for each in logs) == 1
        assert await run(*reversed(changed)) == ""


@pytest.mark.slow
@pytest.mark.parametrize(("failing", "warnings"), [("", 0), ("b", 1)])
async def test_a_warning_says_if_the_order_decides_between_different_positions(
    autojump_clock, failing, warnings
):
    async with running(nodes=1) as cluster:
        await cluster.ask("CreateTable", table())
        starts = Starts(cluster)
        await starts.put("c1")
        await starts.run("a", "b", as_before=True)
        await starts.put(*(f"{each}2" for each in failing))
        await starts.run("a", "b", as_before=True, failing=failing)
        with capture_logs() as logs:
            await starts.run("b", "a")
            await starts.run("b", "a")
        assert sum("in the order of their flags" in each["event"] for each in logs) == warnings


def test_the_earliest_checkpoints_skip_nothing_for_any_of_their_triggers():
    ahead, behind = {"start orders": "finished", "one": "finished", "two": "07"}, {"one": "03"}
    assert earliest([ahead, behind, {}], starts_at_latest=True) == {"start orders": "finished", "one": "03"}
    assert "one" not in earliest([ahead, behind, {}], starts_at_latest=False)


async def test_a_disabled_trigger_of_an_earlier_release_does_not_count_as_added(autojump_clock):
    async with running(nodes=1) as cluster:
        await cluster.ask("CreateTable", table())
        await Checkpoints(cluster.ask).write("count", "one", "03")
        checkpoints = Checkpoints(cluster.ask)
        for name, enabled in ("count", True), ("count-2", False):
            checkpoints.declare(name, attrs.evolve(mapping_of(), enabled=enabled), "count", "count")
        assert await checkpoints.read("count", "one") == "03"
