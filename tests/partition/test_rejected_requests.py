"""A replica that cannot serve a request says so, and its error says correctly whether the request had an effect."""

import attrs
import pytest
import trio

from cluster.clusters import limit_sizes, node, until
from partition.test_replica import ABSENT, group, put, refused
from trinamo.actor import BATCH_SIZE_MAX, Envelope, Reply
from trinamo.base import NotLeader, OutcomeUnknown, ProposalDropped, WrongEpoch
from trinamo.partition.messages.indexes import ApplyIndexChanges
from trinamo.partition.messages.replication import JournalWrite
from trinamo.partition.messages.requests import Configure, Get, Read, Write
from trinamo.partition.messages.splits import EndRange
from trinamo.partition.messages.transactions import FinishTransaction, PrepareTransaction
from trinamo.partition.replica.bounds import Bounds
from trinamo.partition.state.settings import encode_settings
from trinamo.partition.state.stored import item_of
from trinamo.raft import Append, Entry, EntryKind


def deliver(replica, *requests):
    """Give a replica one batch of requests, and return their replies. No entry is committed within the batch."""
    replies = [Reply(replica.host.clock.monotonic() + 5) for _ in requests]
    with replica.host.outbox:
        replica.receive([Envelope(replica.host.node, *each) for each in zip(requests, replies, strict=True)])
    return replies


def allow_one_uncommitted_entry(leader):
    role = leader.core.role
    role._config = attrs.evolve(role._config, uncommitted_bytes_max=1)


async def call(one, request):
    return await node(one.cluster, "n1").router.call(one.route, request)


async def test_a_write_whose_second_entry_is_dropped_has_an_unknown_outcome(autojump_clock):
    """After `ProposalDropped` the router would send it again, and its first items would be written twice."""
    async with group() as one:
        limit_sizes(one.cluster, entry_bytes_max=1)
        allow_one_uncommitted_entry(one.replica("n1"))
        partial, dropped = deliver(
            one.replica("n1"), Write(1, (put(b"a"), put(b"b"))), Write(1, (put(b"c"),))
        )
        assert type(await refused(partial)) is OutcomeUnknown
        assert type(await refused(dropped)) is ProposalDropped
        await one.until_equal()
        assert set(one.rows("n1")) == {b"a"}


async def test_a_dropped_write_is_not_seen_by_later_conditions(autojump_clock):
    async with group() as one:
        leader = one.replica("n1")
        allow_one_uncommitted_entry(leader)
        with leader.host.outbox:
            [kept] = deliver(leader, Write(1, (put(b"a"),)))
            dropped, *_ = deliver(leader, *[Write(1, (put(b"b"),))] * BATCH_SIZE_MAX)  # fewer would wait
        assert type(await refused(dropped)) is ProposalDropped
        await kept.wait()
        again = await one.write(put(b"a", ABSENT), put(b"b", ABSENT))
        assert [result.condition_met for result in again.results] == [False, True]


async def test_a_read_is_rejected_if_its_key_moves_while_it_waits_for_a_quorum(autojump_clock):
    async with group() as one:
        leader = one.replica("n1")
        leader.core.role.rounds.end_lease()
        one.cluster.faults.delay_frames(ms=5)
        [ended] = deliver(leader, EndRange(1, b"m"))
        await trio.sleep(0.002)
        assert not leader.state.end, "the reads are admitted before the range ends"
        moved, kept = deliver(leader, Get(1, (b"z",)), Get(1, (b"a",)))
        assert (await ended.wait()).done
        assert type(await refused(moved)) is WrongEpoch
        assert (await kept.wait()).values == (None,)


@pytest.mark.slow
async def test_a_leader_that_transfers_its_leadership_rejects_writes_and_serves_reads(autojump_clock):
    async with group() as one:
        leader = one.replica("n1")
        one.cluster.faults.isolate("n2")
        leader.transfer("n2")
        write, read = deliver(leader, Write(1, (put(b"a"),)), Get(1, (b"a",)))
        error = await refused(write)
        assert (type(error), error.leader) == (NotLeader, None)
        assert (await read.wait()).values == (None,)
        await until(one.cluster, lambda: leader.core.accepts_proposals)  # the transfer times out
        await one.write(put(b"a"))


async def test_a_request_that_does_not_fit_into_the_queue_is_rejected(autojump_clock):
    async with group() as one:
        limit_sizes(one.cluster, work_max=0)
        leader = one.replica("n1")
        limit, leader.mailbox.limit = leader.mailbox.limit, 0
        first, second = deliver(leader, Write(1, (put(b"a"),)), Write(1, (put(b"b"),)))
        leader.mailbox.limit = limit
        assert (await refused(second)).retryable
        await first.wait()
        assert set(one.rows("n1")) == {b"a"}


async def test_a_write_for_a_journal_is_rejected_by_an_ordinary_table(autojump_clock):
    async with group() as one:
        [reply] = deliver(one.replica("n1"), JournalWrite(1, (put(b"a"),), "us-east-1"))
        assert type(await refused(reply)) is ProposalDropped
        assert one.rows("n1") == {}


@pytest.mark.slow
async def test_late_settings_do_not_replace_newer_ones(autojump_clock):
    async with group() as one:
        leader = one.replica("n1")
        newer = attrs.evolve(leader.state.settings, version=1000, expiry="new")
        older = attrs.evolve(newer, version=999, expiry="old")
        for reply in deliver(leader, *(Configure(1, encode_settings(each)) for each in (newer, older))):
            await reply.wait()
        assert leader.state.settings.expiry == "new"


@pytest.mark.slow
@pytest.mark.parametrize(("after", "up_to"), [(0, 9), (7, 9), (5, 5)], ids=["late", "early", "empty"])
async def test_index_changes_that_do_not_follow_the_last_ones_are_ignored(autojump_clock, after, up_to):
    async with group() as one:
        await call(one, ApplyIndexChanges(1, one.route.end, "p9", 0, 5, ((b"k", 1, b"first"),)))
        answer = await call(
            one, ApplyIndexChanges(1, one.route.end, "p9", after, up_to, ((b"k", 1, b"second"),))
        )
        assert (answer.position, item_of(one.rows("n1")[b"k"])) == (5, b"first")


async def test_a_response_ends_with_the_item_that_makes_it_too_large(autojump_clock):
    keys = (b"a", b"b", b"c")
    async with group() as one:
        await one.write(*(put(key, None, "x" * 1000) for key in keys))
        limit_sizes(one.cluster, answer_bytes_max=1500)
        found, page = await call(one, Get(1, keys)), await call(one, Read(1, b"", b"", 100, 1 << 20))
        assert list(found.values) == [one.rows("n1")[key] for key in keys[:2]]
        assert ([key for key, _ in page.rows], page.done) == ([b"a", b"b"], False)


@pytest.mark.slow
@pytest.mark.parametrize("commit", [False, True])
async def test_a_repeated_finish_leaves_the_lock_of_the_next_transaction(autojump_clock, commit):
    first, second = b"1" * 16, b"2" * 16
    async with group() as one:
        await call(one, PrepareTransaction(1, first, (put(b"a", text="first"),), b"x/1"))
        finish, write = FinishTransaction(1, first, commit), put(b"a", text="second")
        batch = finish, PrepareTransaction(1, second, (write,), b"x/2"), finish
        for reply in deliver(one.replica("n1"), *batch):
            await reply.wait()
        assert list(one.replica("n1").state.locks.transactions) == [second]
        await call(one, FinishTransaction(1, second, True))
        assert item_of(one.rows("n1")[b"a"]) == write.item


async def test_a_write_is_not_acknowledged_by_the_commit_of_the_entry_that_replaced_it(autojump_clock):
    """One message of the next leader both deposes this one and commits its own entry."""
    async with group(bounds=Bounds(apply_bytes_min=0)) as one:
        leader = one.replica("n1")
        one.cluster.faults.isolate("n1")
        core, before = leader.core, leader.core.last_index
        [reply] = deliver(leader, Write(1, (put(b"a"),)))
        assert core.last_index == before + 1
        other = Entry(before + 1, core.term + 1, EntryKind.NOOP, b"")
        core.step("n2", Append(other.term, before, core.term, other.index, (other,)), trio.current_time())
        leader.drain_ready()
        assert leader.state.applied.index == other.index
        assert type(await refused(reply)) is OutcomeUnknown
        assert one.rows("n1") == {}
