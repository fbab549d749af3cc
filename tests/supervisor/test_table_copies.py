"""Backups and restores have the items of one moment, whatever happens meanwhile (docs/design/backups.md)."""

import attrs
import pytest
import trio

from cluster.clusters import HERE, crash, running, until
from cluster.interleaving import Interleaving, is_a
from supervisor.splits import HeldRequests, begin_split, contents, create, fill, names, record, splits_end
from supervisor.test_splitting import led
from trinamo.cluster.backups import begin_backup, begin_restore
from trinamo.cluster.catalog import CatalogChange
from trinamo.cluster.past import Past, PastIsGone
from trinamo.model.tables.specs import TableStatus
from trinamo.model.values.items import decode_item
from trinamo.partition.messages.history import Fill
from trinamo.partition.messages.transactions import FinishTransaction
from trinamo.supervisor.tables.table_copies import copy_items
from trinamo.supervisor.tables.table_lifecycle import TableLifecycle

DAY_S = 86_400


async def recover(cluster, enabled=True, **more):
    setting = {"PointInTimeRecoveryEnabled": enabled, **more}
    await cluster.ask(
        "UpdateContinuousBackups", {"TableName": "tab", "PointInTimeRecoverySpecification": setting}
    )


async def moment(cluster):
    """Return a time after all writes so far, and before the next one."""
    await cluster.wall_clock.advance(1)
    now = cluster.nodes[0].world.clock.wall()
    await cluster.wall_clock.advance(1)
    return now


def past(cluster, at):
    one = cluster.nodes[0]
    return Past(one.world.clock, one.router, one.view, record(cluster), round(at * 1e6))


async def state_at(cluster, at):
    items, reader, rest = [], past(cluster, at), b""
    while rest is not None:
        rows, rest = await reader.read(rest)
        items += [decode_item(row.item) for row in rows if row.item]
    return sorted((item["pk"]["S"], item["g"]["S"]) for item in items)


async def delete(cluster, pks):
    for pk in pks:
        await cluster.ask("DeleteItem", {"TableName": "tab", "Key": {"pk": {"S": pk}}})


async def back_up(cluster):
    one = cluster.nodes[0]
    change = await one.catalog.change(
        lambda counters, tables: begin_backup(one.catalog.placement, counters, tables[HERE], "first", 1.0)
    )
    await until(cluster, lambda: not record(cluster).history_is_pending)
    return change.tables[0].address


async def restore(cluster, source, at=None):
    one, target = cluster.nodes[0], HERE._replace(name="copy")

    def decide(counters, tables):
        spec = attrs.evolve(tables[source].spec, name="copy", recovery=None)
        return begin_restore(one.catalog.placement, counters, tables[source], target, spec, at, 1.0)

    await until(cluster, lambda: is_active(cluster, source))
    await one.catalog.change(decide)
    await until(cluster, lambda: is_active(cluster, target))
    return await contents(cluster, TableName="copy")


def is_active(cluster, address):
    found = cluster.nodes[0].view.tables.get(address)
    return found is not None and found.status is TableStatus.ACTIVE


@pytest.mark.slow
async def test_every_moment_can_be_read_across_splits(autojump_clock):
    async with running(partitions=2) as cluster:
        await create(cluster)
        pks, seen = names(260), {}
        await fill(cluster, pks[::2])
        await recover(cluster)
        for step, at in enumerate((200, 230, 30, 215)):
            seen[await moment(cluster)] = await contents(cluster)
            await fill(cluster, pks[step::3], g=f"step {step}")
            for again in range(12):
                await fill(cluster, [pks[220]], g=f"hot {step} {again}")
            await delete(cluster, pks[step::29])
            seen[await moment(cluster)] = await contents(cluster)
            await begin_split(cluster, pks[at])
            await splits_end(cluster)
        for at, wanted in seen.items():
            assert await state_at(cluster, at) == wanted
        first = min(seen)
        assert await restore(cluster, HERE, first) == seen[first]


@pytest.mark.slow
async def test_a_transaction_is_whole_at_a_moment_between_its_two_finishes(autojump_clock, monkeypatch):
    async with running(partitions=2) as cluster, trio.open_nursery() as nursery:
        await create(cluster)
        low, *_, high = names(20)
        await recover(cluster)
        late = record(cluster).partitions[1].partition
        held = HeldRequests(monkeypatch, FinishTransaction, lambda route, _: route.partition == late)
        puts = [
            {"Put": {"TableName": "tab", "Item": {"pk": {"S": pk}, "g": {"S": "t"}}}} for pk in (low, high)
        ]
        before = await moment(cluster)
        nursery.start_soon(cluster.ask, "TransactWriteItems", {"TransactItems": puts})
        await until(cluster, lambda: held.seen)
        await trio.sleep(0.1)
        between = await moment(cluster)

        async def release_soon():
            await trio.sleep(0.5)
            held.release()

        nursery.start_soon(release_soon)
        assert await state_at(cluster, between) == sorted([(low, "t"), (high, "t")])
        assert await state_at(cluster, before) == []


@pytest.mark.slow
async def test_a_backup_lacks_later_writes_and_outlives_a_crash_and_its_table(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster)
        pks = names(250)
        await fill(cluster, pks)
        held = HeldRequests(monkeypatch, Fill, lambda _, request: len(request.rows) < 100)
        backup = await back_up(cluster)
        await fill(cluster, pks[-40:], g="later")
        await delete(cluster, pks[-45:-40])
        await until(cluster, lambda: held.seen)
        await cluster.ask("DeleteTable", {"TableName": "tab"})
        await crash(cluster, "n1")
        held.release()
        assert await restore(cluster, backup) == sorted((pk, "old") for pk in pks)
        tables = cluster.nodes[0].view.tables
        assert tables[backup].backup.items == len(pks)
        await until(cluster, lambda: len(cluster.nodes[0].view.tables) == 2)


@pytest.mark.slow
async def test_a_late_request_of_a_copy_overwrites_nothing(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster)
        await fill(cluster, ["k"])
        held = HeldRequests(monkeypatch, Fill, lambda _, request: request.rows)
        held.release()
        await restore(cluster, await back_up(cluster))
        await fill(cluster, ["k"], g="new", table="copy")
        assert (await cluster.nodes[0].router.call(*held.seen[-1])).complete
        assert await contents(cluster, TableName="copy") == [("k", "new")]


@pytest.mark.slow
async def test_a_deleted_table_with_recovery_leaves_a_backup_for_35_days(autojump_clock):
    async with running() as cluster:
        await create(cluster)
        await recover(cluster)
        await fill(cluster, ["k"])
        await cluster.ask("DeleteTable", {"TableName": "tab"})
        (backup,) = [each for each in cluster.nodes[0].view.tables.values() if each.backup]
        assert backup.backup.name == "tab$DeletedTableBackup"
        assert await restore(cluster, backup.address) == [("k", "old")]
        await cluster.wall_clock.advance(35 * DAY_S)
        assert [address.name for address in cluster.nodes[0].view.tables] == ["copy"]


@pytest.mark.slow
async def test_versions_go_when_the_window_has_moved_and_when_recovery_ends(autojump_clock):
    async with running() as cluster:
        await create(cluster)
        await recover(cluster, RecoveryPeriodInDays=1)
        early = await moment(cluster)
        await fill(cluster, names(450))
        await cluster.wall_clock.advance(DAY_S)
        late = await moment(cluster)
        await fill(cluster, ["k"])
        history = (await led(cluster, record(cluster).partitions[0])).state.history
        assert await state_at(cluster, early) == []
        await cluster.wall_clock.advance(3600)
        assert len(list(history.oldest())) == 1
        assert len(await state_at(cluster, late)) == 450
        with pytest.raises(PastIsGone):
            await state_at(cluster, early)
        await recover(cluster, False)
        await until(cluster, lambda: not history.totals.size)
        assert not list(history.versions(b"", b""))


@pytest.mark.slow
async def test_histories_that_are_too_large_lose_their_oldest_versions(autojump_clock):
    async with running() as cluster:
        for one in cluster.nodes:
            for child in one.supervisor.children.values():
                child.context = attrs.evolve(child.context, history_bytes_max=50_000)
        await create(cluster)
        await recover(cluster)
        for step in range(10):
            last = await moment(cluster)
            await fill(cluster, names(20), g=str(step), padding=1000)
        await trio.sleep(2)
        assert (
            20_000 < (await led(cluster, record(cluster).partitions[0])).state.history.totals.size <= 50_000
        )
        assert {g for _, g in await state_at(cluster, last)} == {"8"}


@pytest.mark.slow
async def test_a_table_that_is_kept_for_its_backup_displaces_no_stream(autojump_clock, monkeypatch):
    monkeypatch.setattr("trinamo.cluster.backups.RETIRED_MAX", 1)
    async with running() as cluster:
        stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
        await create(cluster, "streamed", StreamSpecification=stream)
        await create(cluster)
        await recover(cluster)
        view = cluster.nodes[0].view
        await cluster.ask("DeleteTable", {"TableName": "streamed"})
        await until(cluster, lambda: any(each.is_retired for each in view.tables.values()))
        await cluster.ask("DeleteTable", {"TableName": "tab"})
        await until(cluster, lambda: HERE not in view.tables)
        assert [each.spec.name for each in view.tables.values() if each.streams] == ["streamed"]


@pytest.mark.parametrize("replaced", [False, True])
async def test_a_late_worker_does_not_remove_a_restored_table_or_its_successor(
    autojump_clock, monkeypatch, replaced
):
    async with running(nodes=1) as cluster:
        await create(cluster)
        await fill(cluster, ["k"])
        backup, one, filling = await back_up(cluster), cluster.nodes[0], []

        async def remember():
            filling.append(one.view.tables[HERE._replace(name="copy")])

        await until(cluster, lambda: is_active(cluster, backup))
        with Interleaving(monkeypatch) as steps:
            steps.before(is_a(Fill), remember)
            await restore(cluster, backup)
        if replaced:
            await cluster.ask("DeleteTable", {"TableName": "copy"})
            await create(cluster, "copy")
            await fill(cluster, ["k"], table="copy")
        with trio.fail_after(10):
            await copy_items(one.supervisor.child(TableLifecycle).context, *filling)
        assert await contents(cluster, TableName="copy") == [("k", "old")]


async def test_a_backup_whose_source_is_removed_is_given_up(autojump_clock):
    async with running(nodes=1) as cluster:
        await create(cluster)
        one = cluster.nodes[0]

        def without_source(counters, tables):
            backup = begin_backup(one.catalog.placement, counters, tables[HERE], "first", 1.0)
            return CatalogChange(backup.tables[:1], [tables[HERE].catalog_key], *backup[2:])

        await one.catalog.change(without_source)
        assert [bool(each.backup) for each in one.view.tables.values()] == [True]
        await until(cluster, lambda: not one.view.tables)
