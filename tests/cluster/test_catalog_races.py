"""No change of the catalog or of a job list is lost when another one commits first, or when a read needs several pages."""

import attrs
import pytest

from cluster.clusters import HERE, node, running, until
from cluster.interleaving import Interleaving, is_a
from supervisor.splits import create, key_of, names, record
from trinamo.cluster import JobLedger
from trinamo.cluster.catalog import Catalog, CatalogChange
from trinamo.cluster.records import COUNTERS_KEY, SYSTEM_PARTITION
from trinamo.cluster.view import CatalogView
from trinamo.model.backups.jobs import Job
from trinamo.model.requests.errors import ApiError
from trinamo.partition.messages.requests import CompareAndSwap, Read
from trinamo.partition.reads.reads import Reads

OWNER = HERE.account, HERE.region
swaps = is_a(CompareAndSwap)


def job(name):
    return Job(name, 0.0, None, "", "{}")


def adding(name):
    return lambda jobs: (*jobs, job(name))


async def listed(ledger, owner=OWNER):
    return [each.arn for each in await ledger.read(*owner)]


def with_empty_view(one):
    """Return a catalog that has read nothing, and gets no messages about changes."""
    return Catalog(one.system, one.router, CatalogView(one.view.topology), one.catalog.placement)


def protected(table):
    return attrs.evolve(table, spec=attrs.evolve(table.spec, deletion_protection=True))


# -- the catalog ----------------------------------------------------------------------------------------------


async def test_a_change_that_loses_its_swap_is_decided_again_from_the_new_catalog(
    autojump_clock, monkeypatch
):
    async with running() as cluster:
        with Interleaving(monkeypatch) as steps:
            steps.before(swaps, lambda: node(cluster, "n2").catalog.advance_clock(2))
            assert await node(cluster, "n1").catalog.advance_clock(3) == 5_000_000
        reader = with_empty_view(node(cluster, "n3"))
        await reader.refresh()
        assert reader.view.clock_offset_s == 5


async def test_a_change_is_not_decided_from_an_old_view(autojump_clock):
    async with running() as cluster:
        behind = with_empty_view(node(cluster, "n2"))
        await behind.refresh()
        await create(cluster)
        await behind.remove(lambda table: table.address == HERE)
        await until(cluster, lambda: HERE not in node(cluster, "n1").view.tables)


async def test_an_update_does_not_bring_back_a_table_that_is_removed_first(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster)
        catalog = node(cluster, "n1").catalog
        with Interleaving(monkeypatch) as steps:
            steps.before(swaps, node(cluster, "n2").catalog.reset)
            await catalog.update(record(cluster).table_id, protected)
        await catalog.refresh()
        assert all(
            each.is_spare and not each.spec.deletion_protection for each in catalog.view.tables.values()
        )


async def test_a_replacement_of_a_record_does_not_undo_a_change_that_commits_first(
    autojump_clock, monkeypatch
):
    async with running() as cluster:
        await create(cluster)
        old = record(cluster)
        with Interleaving(monkeypatch) as steps:
            steps.before(swaps, lambda: node(cluster, "n2").catalog.update(old.table_id, protected))
            await node(cluster, "n1").catalog.replace(old, attrs.evolve(old, created_at=1.0))
        assert (record(cluster).spec.deletion_protection, record(cluster).created_at) == (
            True,
            old.created_at,
        )


@pytest.mark.slow
async def test_a_split_is_rejected_if_another_one_of_its_partition_begins_first(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster)
        table_id, (first, second) = record(cluster).table_id, map(key_of, names(2))
        with Interleaving(monkeypatch) as steps:
            steps.before(swaps, lambda: node(cluster, "n2").catalog.begin_split(table_id, first))
            with pytest.raises(ApiError, match="split"):
                await node(cluster, "n1").catalog.begin_split(table_id, second)
        await until(cluster, lambda: not record(cluster).splits)
        assert [each.start for each in record(cluster).partitions] == [b"", first]


async def test_two_splits_at_one_key_make_one_partition(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster)
        table_id, made = record(cluster).table_id, []

        async def split(name):
            made.append(await node(cluster, name).catalog.begin_split(table_id, key_of("k")))

        with Interleaving(monkeypatch) as steps:
            steps.before(swaps, lambda: split("n2"))
            await split("n1")
        await until(cluster, lambda: not record(cluster).splits)
        assert made == [each.partition for each in record(cluster).partitions[1:]] * 2


async def test_a_split_of_a_missing_table_or_index_is_rejected(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster)
        catalog, table_id = node(cluster, "n1").catalog, record(cluster).table_id
        with pytest.raises(ApiError, match="not found"):
            await catalog.begin_split(table_id, key_of("k"), "no-such-index")
        with Interleaving(monkeypatch) as steps:
            steps.before(swaps, node(cluster, "n2").catalog.reset)
            with pytest.raises(ApiError, match="not found"):
                await catalog.begin_split(table_id, key_of("k"))
        assert not await catalog.end_split(table_id, "any", again=True)
        assert all(each.is_spare and not each.splits for each in catalog.view.tables.values())


async def test_a_partition_that_has_changed_since_it_was_read_is_not_replaced(autojump_clock):
    async with running() as cluster:
        await create(cluster)
        one = node(cluster, "n1")
        version, replaced = one.view.version, {}
        for current in (record(cluster).partitions[0], one.view.topology.system):
            old = attrs.evolve(current, epoch=current.epoch - 1)
            replaced[current.partition] = old, attrs.evolve(old, replicas=old.replicas[::-1])
        assert SYSTEM_PARTITION in replaced
        await one.catalog.replace_partitions(replaced)
        assert one.view.version == version


@pytest.mark.slow
async def test_a_catalog_of_several_pages_is_read_again_if_it_changes_between_them(
    autojump_clock, monkeypatch
):
    async with running() as cluster:
        for name in ("aaa", "bbb", "ccc"):
            await create(cluster, name)
        monkeypatch.setattr(Reads, "rows_max", lambda *_: 2)
        writer, reader = node(cluster, "n1").catalog, with_empty_view(node(cluster, "n2"))

        def is_later_page(request):
            return isinstance(request, Read) and request.start > COUNTERS_KEY

        with Interleaving(monkeypatch) as steps:
            steps.before(is_later_page, lambda: writer.remove(lambda table: table.spec.name != "bbb"))
            await reader.refresh()
        assert (reader.view.version, list(reader.view.tables)) == (
            writer.view.version,
            [HERE._replace(name="bbb")],
        )


@pytest.mark.slow
@pytest.mark.parametrize("rows", [1, 2, 4])
async def test_a_catalog_of_several_pages_is_read_completely(autojump_clock, monkeypatch, rows):
    async with running(nodes=1) as cluster:
        for name in ("tab", "tab1", "tab2"):
            await create(cluster, name)
        monkeypatch.setattr(Reads, "rows_max", lambda *_: rows)
        reader = with_empty_view(cluster.nodes[0])
        await reader.refresh()
        assert [address.name for address in reader.view.tables] == ["tab", "tab1", "tab2"]


# -- job lists ------------------------------------------------------------------------------------------------


async def test_two_changes_of_a_job_list_are_both_kept(autojump_clock, monkeypatch):
    async with running(nodes=1) as cluster:
        ledger = JobLedger(cluster.nodes[0].router)
        with Interleaving(monkeypatch) as steps:
            steps.before(swaps, lambda: ledger.change(*OWNER, adding("first")))
            returned = await ledger.change(*OWNER, adding("second"))
        assert [each.arn for each in returned] == await listed(ledger) == ["first", "second"]


@pytest.mark.parametrize("changed", ["the list", "the catalog"])
async def test_a_job_and_its_change_of_the_catalog_commit_once_after_a_lost_swap(
    autojump_clock, monkeypatch, changed
):
    def decide(counters, _tables, jobs):
        return CatalogChange([], [], 0, counters.clock_offset_us + 1_000_000), adding("second")(jobs)

    async with running(nodes=1) as cluster:
        one = cluster.nodes[0]
        ledger = JobLedger(one.router)

        async def commit_first():
            if changed == "the list":
                await ledger.change(*OWNER, adding("first"))
            else:
                await one.catalog.advance_clock(2)

        with Interleaving(monkeypatch) as steps:
            steps.before(swaps, commit_first)
            returned = await ledger.commit(one.catalog, *OWNER, decide)
        expected = (["first", "second"], 1) if changed == "the list" else (["second"], 3)
        assert (await listed(ledger), one.view.clock_offset_s) == expected
        assert [each.arn for each in returned] == expected[0]


async def test_a_job_list_that_changes_while_it_is_cleared_is_still_removed(autojump_clock, monkeypatch):
    async with running(nodes=1) as cluster:
        ledger = JobLedger(cluster.nodes[0].router)
        await ledger.change(*OWNER, adding("first"))
        with Interleaving(monkeypatch) as steps:
            steps.before(swaps, lambda: ledger.change(*OWNER, adding("second")))
            await ledger.clear(None, None)
        assert await listed(ledger) == []


async def test_the_job_lists_of_a_region_are_cleared_on_every_page(autojump_clock, monkeypatch):
    owners = [(digit * 12, region) for digit in "123" for region in ("eu-west-1", "us-east-1", "us-west-2")]
    async with running(nodes=1) as cluster:
        ledger = JobLedger(cluster.nodes[0].router)
        for owner in owners:
            await ledger.change(*owner, adding("job"))
        monkeypatch.setattr(Reads, "rows_max", lambda *_: 2)
        await ledger.clear(None, "us-west-2")
        left = [owner for owner in owners if await listed(ledger, owner)]
        assert left == [owner for owner in owners if owner[1] != "us-west-2"]
