"""The login and the query of a trigger's URL reach neither a port nor the log."""

import pytest
import trio
from structlog.testing import capture_logs

from cluster.clusters import running
from testing.test_triggers import ids, table
from trinamo.server.triggers.checkpoints import CHECKPOINT_TABLE, Checkpoints
from trinamo.server.triggers.shard_reader import TriggerContext
from trinamo.server.triggers.triggers import Triggers, TriggerSpec, read_trigger, with_unique_names
from trinamo.triggers import BadMapping, mapping_of

SECRET = "Hq81xT0pLm"
URL = f"http://127.0.0.1:1/orders?code={SECRET}"


def triggers_of(cluster, checkpoints):
    return Triggers(
        TriggerContext(cluster.ask, cluster.clock, cluster.wall_clock.now, cluster.random, checkpoints)
    )


async def put(cluster, id_):
    await cluster.ask("PutItem", {"TableName": "orders", "Item": {"id": {"S": id_}}})


def test_a_url_with_a_login_is_refused_without_repeating_it():
    with pytest.raises(BadMapping, match="has a login") as raised:
        read_trigger(f"orders=http://hook:{SECRET}@127.0.0.1:1/")
    assert SECRET not in str(raised.value)


@pytest.mark.slow
async def test_names_and_errors_lack_the_query(autojump_clock):
    async with running(nodes=1) as cluster, trio.open_nursery() as nursery:
        await cluster.ask("CreateTable", table())
        await put(cluster, "a")
        triggers = triggers_of(cluster, Checkpoints(cluster.ask))
        with capture_logs() as events:
            nursery.start_soon(triggers.run, [TriggerSpec("orders", URL), TriggerSpec("orders", URL + "2")])
            await trio.sleep(5)
        shown = triggers.show()
        assert len({each["name"] for each in shown}) == 2
        assert all("127.0.0.1:1/orders" in each["last_error"] for each in shown)
        assert SECRET not in str([shown, events, await cluster.ask("Scan", {"TableName": CHECKPOINT_TABLE})])
        nursery.cancel_scope.cancel()


@pytest.mark.slow
async def test_checkpoints_that_were_stored_with_the_query_continue_without_it(autojump_clock):
    async def run(cluster, stored_name):
        """Run two triggers of the URL, and return what they have taken."""
        taken, checkpoints = [], Checkpoints(cluster.ask)

        async def function(event, _):
            taken.extend(ids(event["Records"]))

        given = [TriggerSpec("orders", URL, mapping_of(batch_size=size), name=stored_name) for size in (1, 2)]
        triggers = triggers_of(cluster, checkpoints)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(triggers.run)
            await trio.sleep(0.01)
            for spec in with_unique_names(given):
                checkpoints.declare(spec.effective_name, spec.mapping, spec.group, spec.unnumbered)
                triggers.add(
                    "orders", "old" if stored_name else URL, spec.mapping, name=spec.name, function=function
                )
            await triggers.catch_up()
            nursery.cancel_scope.cancel()
        return taken

    async with running(nodes=1) as cluster:
        await cluster.ask("CreateTable", table())
        await put(cluster, "a")
        assert await run(cluster, f"orders-{URL}") == ["a", "a"]
        await put(cluster, "b")
        assert await run(cluster, None) == ["b", "b"]
        assert SECRET not in str(await cluster.ask("Scan", {"TableName": CHECKPOINT_TABLE}))
