"""A read of a table's past is exact or fails, also if the table is split or loses its history between two requests."""

from contextlib import asynccontextmanager

import pytest

from cluster.clusters import running
from cluster.interleaving import Interleaving, is_a
from supervisor.splits import begin_split, contents, create, fill, names, splits_end
from supervisor.test_table_copies import delete, moment, recover, state_at
from trinamo.cluster.past import PastIsGone
from trinamo.partition.messages.history import RaiseClock, ReadPast
from trinamo.partition.reads import past
from trinamo.partition.reads.reads import Reads

pytestmark = pytest.mark.slow

PKS = names(12)


@asynccontextmanager
async def changed_since():
    """Yield a cluster, a moment, and the items at that moment. Some of them were replaced or deleted since."""
    async with running(nodes=1) as cluster:
        await create(cluster)
        await recover(cluster)
        await fill(cluster, PKS[1:])
        at, items = await moment(cluster), await contents(cluster)
        await fill(cluster, PKS[::3], g="new")
        await delete(cluster, PKS[::4])
        yield cluster, at, items


async def split(cluster):
    await begin_split(cluster, PKS[6])
    await splits_end(cluster)


@pytest.mark.parametrize("kind", [RaiseClock, ReadPast])
async def test_a_request_that_a_split_overtakes_is_sent_to_both_partitions(autojump_clock, monkeypatch, kind):
    async with changed_since() as (cluster, at, items):
        with Interleaving(monkeypatch) as steps:
            steps.before(is_a(kind), lambda: split(cluster))
            steps.around(lambda request: isinstance(request, kind) and not request.end, lambda send: send())
            assert await state_at(cluster, at) == items


@pytest.mark.parametrize("limit", ["rows", "bytes"])
async def test_pages_of_a_partition_and_of_its_parent_add_up_to_the_past(autojump_clock, monkeypatch, limit):
    async with changed_since() as (cluster, at, items):
        await split(cluster)
        await fill(cluster, PKS[7::2], g="newer")
        if limit == "rows":
            monkeypatch.setattr(Reads, "rows_max", lambda *_: 1)
        else:
            monkeypatch.setattr(past, "SIZE_MAX", 1)
        assert await state_at(cluster, at) == items


@pytest.mark.parametrize("ending", ["reset", "disabled"])
async def test_a_page_is_not_returned_if_the_history_ends_while_it_is_read(
    autojump_clock, monkeypatch, ending
):
    async with changed_since() as (cluster, at, _):

        async def end_history(send):
            page = await send()
            await (cluster.reset() if ending == "reset" else recover(cluster, enabled=False))
            return page

        with Interleaving(monkeypatch) as steps:
            steps.around(is_a(ReadPast), end_history)
            with pytest.raises(PastIsGone):
                await state_at(cluster, at)
