"""Writes read little: a put without a condition only the size of the item that it replaces, and a swap each key once."""

from trio.testing import MockClock

from cluster.clusters import replica, running
from trinamo.lsm.layout import Kind
from trinamo.partition.evaluation.evaluation import Evaluation
from trinamo.partition.evaluation.pending import PendingView
from trinamo.partition.evaluation.writes import compare_and_swap, write
from trinamo.partition.messages.requests import CompareAndSwap, ItemWrite, Write, WriteKind
from trinamo.partition.state.item_commands import DeleteItem, PutItem
from trinamo.partition.state.stored import encode_value


def view_with_items_of(size: int) -> PendingView:
    return PendingView(lambda kind, _key: encode_value(1, 1, size, b"{}") if kind == Kind.ITEM else None)


def test_the_size_of_an_item_follows_added_and_proposed_commands() -> None:
    pending = view_with_items_of(10)
    assert pending.size(Kind.ITEM, b"k") == 10
    for index, command, size in ((2, PutItem(b"k", 20, b"{}", 10), 20), (3, DeleteItem(b"k", 20), 0)):
        pending.add(command)
        assert pending.size(Kind.ITEM, b"k") == size
        pending.propose(index)
        assert pending.size(Kind.ITEM, b"k") == size


async def test_replacing_a_large_item_counts_as_more_work(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        leader = replica(cluster, "n1")

        def work(old_size: int) -> int:
            pending, decoder = view_with_items_of(old_size), leader.proposer.decoder
            evaluation = Evaluation(leader.state, pending, lambda _: None, lambda: 1, 1, None, decoder)
            write(Write(leader.record.epoch, (ItemWrite(WriteKind.PUT, b"k", b"{}", 2),)), evaluation)
            return evaluation.work

        assert work(300_000) > work(10)


async def test_a_swap_reads_a_compared_key_once(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        leader, reads = replica(cluster, "n1"), []

        def read(kind: Kind, key: bytes) -> bytes:
            reads.append(key)
            return encode_value(1, 1, 3, b"old")

        pending, decoder = PendingView(read), leader.proposer.decoder
        evaluation = Evaluation(leader.state, pending, lambda _: None, lambda: 1, 1, None, decoder)
        writes = (b"a", b"first"), (b"b", None), (b"a", b"second")
        compare_and_swap(CompareAndSwap(leader.record.epoch, ((b"a", b"old"),), writes), evaluation)
        assert reads == [b"a", b"b"]
        assert evaluation.commands == [
            PutItem(b"a", 5, b"first", 3),
            DeleteItem(b"b", 3),
            PutItem(b"a", 6, b"second", 5),
        ]
