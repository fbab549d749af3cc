"""A follower gets its snapshot although a transfer is rejected, unreadable, or not installed at first."""

from functools import partial

import attrs
import pytest
import trio

from cluster.clusters import node, replica, restart, until
from partition.test_snapshot_transfer import lagging
from trinamo.base import StorageError
from trinamo.lsm import ReplicaSnapshot, SnapshotInstall
from trinamo.lsm.layout import KEYSPACE_END, U64, keyspace_prefix
from trinamo.partition.messages.peers import SnapshotAck, SnapshotChunk
from trinamo.partition.replica.snapshot_transfer import (
    INSTALLED,
    RESEND_S,
    SILENCE_MAX_S,
)
from trinamo.world import Family

pytestmark = pytest.mark.slow

ITEMS = 20


async def catch_up(cluster, partition):
    """Restart n3, and return when it has all items and no rows of an abandoned transfer."""
    await restart(cluster, "n3")
    one = node(cluster, "n3")
    replicas = one.host.replicas
    await until(
        cluster, lambda: partition in replicas and replicas[partition].state.applied.counts[:1] == (ITEMS,)
    )
    await trio.sleep(2)
    assert_no_unused_rows(one.store)


def assert_no_unused_rows(store):
    rows = store.engine.scan(Family.DATA, keyspace_prefix(0), keyspace_prefix(KEYSPACE_END))
    assert {U64.unpack_from(key)[0] for key, _ in rows} <= {each.keyspace for each in store.records()}


def sent_chunks(monkeypatch, cluster, alter=lambda chunk: chunk):
    """Return the numbers of the chunks that n1 sends. `alter` returns what arrives instead, None for nothing."""
    host, numbers = node(cluster, "n1").host, []
    tell = host.tell

    def tell_altered(peer, partition, message):
        if isinstance(message, SnapshotChunk):
            numbers.append(message.number)
            message = alter(message)
        if message is not None:
            tell(peer, partition, message)

    monkeypatch.setattr(host, "tell", tell_altered)
    return numbers


@pytest.mark.parametrize(
    ("owner", "method", "call"), [(ReplicaSnapshot, "next_chunk", 5), (SnapshotInstall, "finish", 1)]
)
async def test_a_transfer_begins_again_after_a_storage_error(
    autojump_clock, monkeypatch, owner, method, call
):
    real, calls = getattr(owner, method), []

    def fail_once(*arguments):
        calls.append(None)
        if len(calls) == call:
            raise StorageError("the disk failed")
        return real(*arguments)

    async with lagging(ITEMS) as (cluster, partition):
        monkeypatch.setattr(owner, method, fail_once)
        numbers = sent_chunks(monkeypatch, cluster)
        await catch_up(cluster, partition)
        assert numbers.count(0) == 2


async def test_a_chunk_of_an_older_term_is_rejected_and_ends_its_transfer(autojump_clock, monkeypatch):
    async with lagging(ITEMS) as (cluster, partition):

        def outdate_once(chunk):
            return attrs.evolve(chunk, leader_term=0) if numbers == [0, 1] else chunk

        numbers, began = sent_chunks(monkeypatch, cluster, outdate_once), trio.current_time()
        await catch_up(cluster, partition)
        assert numbers.count(0) == 2
        assert trio.current_time() < began + SILENCE_MAX_S


async def test_a_transfer_that_the_follower_never_gets_times_out_and_begins_again(
    autojump_clock, monkeypatch
):
    async with lagging(ITEMS) as (cluster, partition):

        def lose_first_transfer(chunk):
            return None if chunk.number > 2 and numbers.count(0) == 1 else chunk

        numbers = sent_chunks(monkeypatch, cluster, lose_first_transfer)
        await catch_up(cluster, partition)
        first = numbers[: numbers.index(0, 1)]
        assert first.count(3) == pytest.approx(SILENCE_MAX_S / RESEND_S, abs=1)


async def test_a_slow_installation_does_not_time_out(autojump_clock, monkeypatch):
    finish = SnapshotInstall.finish

    async def finish_slowly(*arguments):
        await trio.sleep(2 * SILENCE_MAX_S)
        await finish(*arguments)

    async with lagging(ITEMS) as (cluster, partition):
        monkeypatch.setattr(SnapshotInstall, "finish", finish_slowly)
        numbers, sender = (
            sent_chunks(monkeypatch, cluster),
            replica(cluster, "n1", partition)._snapshot_sender,
        )
        async with trio.open_nursery() as nursery:
            nursery.start_soon(catch_up, cluster, partition)
            await trio.sleep(1.8 * SILENCE_MAX_S)
            assert sender.active
        assert numbers.count(0) == 1


async def test_a_late_acknowledgement_of_another_snapshot_does_not_end_a_transfer(
    autojump_clock, monkeypatch
):
    async with lagging(ITEMS) as (cluster, partition):

        def acknowledge_another(chunk):
            if chunk.number == 3:
                late = SnapshotAck(partition, chunk.index - 1, INSTALLED, True)
                node(cluster, "n3").host.tell("n1", partition, late)
            return chunk

        numbers = sent_chunks(monkeypatch, cluster, acknowledge_another)
        await catch_up(cluster, partition)
        assert numbers == list(range(len(numbers)))


@pytest.mark.parametrize("field", ["number", "index"])
async def test_a_last_chunk_that_does_not_follow_the_others_is_not_installed(
    autojump_clock, monkeypatch, field
):
    async with lagging(ITEMS) as (cluster, partition):

        def replace_once(chunk):
            if numbers != [0, 1, 2, 3]:
                return chunk
            return attrs.evolve(chunk, last=True, **{field: getattr(chunk, field) + 1})

        numbers = sent_chunks(monkeypatch, cluster, replace_once)
        await catch_up(cluster, partition)
        assert numbers.count(3) == 2
        assert len(list(replica(cluster, "n3", partition).state.scan_items(b""))) == ITEMS


async def test_a_snapshot_does_not_bring_back_a_replica_that_was_dismissed(autojump_clock, monkeypatch):
    finish, rejected = SnapshotInstall.finish, trio.Event()

    async def finish_after_deletion(*arguments):
        with trio.CancelScope(shield=True):
            await cluster.ask("DeleteTable", {"TableName": "tab"})
            await until(cluster, lambda: node(cluster, "n3").store.find_record(partition) is None)
        with pytest.raises(StorageError, match="was dismissed") as caught, trio.CancelScope(shield=True):
            await finish(*arguments)
        rejected.set()
        raise caught.value

    async with lagging(ITEMS) as (cluster, partition):
        monkeypatch.setattr(SnapshotInstall, "finish", finish_after_deletion)
        await restart(cluster, "n3")
        await until(cluster, rejected.is_set)
        await trio.sleep(1)
        assert node(cluster, "n3").store.find_record(partition) is None


async def test_a_replica_that_is_dismissed_while_its_snapshot_is_synced_leaves_no_rows(
    autojump_clock, monkeypatch
):
    switch, dismissed = SnapshotInstall._switch, trio.Event()

    def switch_and_dismiss(install, batch, record):
        switch(install, batch, record)
        if record.partition == partition:
            commit = node(cluster, "n3").host.commit
            monkeypatch.setattr(commit, "_fsync", True)
            monkeypatch.setattr(commit, "_sync_waiting", partial(sync_after_dismissal, commit._sync_waiting))

    async def sync_after_dismissal(sync):
        if not dismissed.is_set():
            await cluster.ask("DeleteTable", {"TableName": "tab"})
            await until(cluster, lambda: partition not in node(cluster, "n3").host.replicas)
            dismissed.set()
        await sync()

    async with lagging(ITEMS) as (cluster, partition):
        monkeypatch.setattr(SnapshotInstall, "_switch", switch_and_dismiss)
        await restart(cluster, "n3")
        await until(cluster, dismissed.is_set)
        await trio.sleep(10)
        assert_no_unused_rows(node(cluster, "n3").store)
