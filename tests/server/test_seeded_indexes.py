"""A start and a reset end when the GSIs have the seeds."""

from pathlib import Path

import pytest
import trio

from dynamodb.support.backing_up import database
from server.test_initial_changes import gsis, index
from server.test_project_load import SEEDED, SEEDS, directory, seed  # noqa: F401
from supervisor.splits import HeldRequests
from trinamo.cli.serve.initial import read_init
from trinamo.partition.messages.indexes import ApplyIndexChanges
from trinamo.server.launch.preparation import prepare

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("directory")]


async def load(db):
    seed(**gsis(index("by-g", "g")))
    initial, _ = read_init([*map(Path, SEEDED)], (), (), (), shared=False)
    return await prepare(db.cluster, initial.tables, "http://127.0.0.1:1")


async def indexed(db):
    return await db.items("tab", IndexName="by-g", ConsistentRead=False)


@pytest.mark.parametrize("settings", [{}, {"mode": "realistic"}, {"shared": True}], ids=str)
async def test_the_load_ends_when_a_slow_gsi_has_the_seeds(autojump_clock, monkeypatch, settings):
    async with database(**settings) as db, trio.open_nursery() as nursery:
        held = HeldRequests(monkeypatch, ApplyIndexChanges)

        @nursery.start_soon
        async def release():
            await trio.sleep(15)
            held.release()

        assert await load(db) == []
        assert await indexed(db) == SEEDS


async def test_an_injected_lag_is_not_waited_for(autojump_clock):
    async with database() as db:
        db.cluster.faults.index_lag(lag_ms=50_000)
        assert await load(db) == []
        assert await indexed(db) == {}


async def test_the_wait_has_a_limit_and_keeps_the_items(autojump_clock, capsys, monkeypatch):
    async with database() as db:
        held = HeldRequests(monkeypatch, ApplyIndexChanges)
        [note] = await load(db)
        assert "after 60 seconds; those of table tab in us-east-1 may still lack initial items" in note
        assert note in capsys.readouterr().err
        held.release()
        assert await db.items("tab") == SEEDS
