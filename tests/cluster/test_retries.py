"""What a node does when a request to another node is rejected or gets no response in time."""

import pytest
import trio

from cluster.clusters import node, running
from partition.test_replica import group, put
from supervisor.splits import HeldRequests, add_index, contents, create, key_of, record
from trinamo.base import LinkDown, OutcomeUnknown, StorageFull
from trinamo.cluster import Router, filling
from trinamo.cluster.catalog import CATALOG_FOLLOWER
from trinamo.cluster.router import LEADERLESS_MAX_S, PARTITIONED_MAX_S, Unroutable
from trinamo.model.values.items import encode_item
from trinamo.partition.messages.indexes import ApplyIndexChanges
from trinamo.partition.messages.requests import Get, Write
from trinamo.partition.messages.transactions import ExecuteTransaction
from trinamo.partition.reads import feed_progress
from trinamo.partition.reads.feed_progress import INDEX_WAIT_MAX_S


def fail_attempts(monkeypatch, chosen, errors):
    """Let the next attempts to send one request fail with these errors. Returns the nodes that are asked."""
    ask, errors, asked = Router._ask, iter(errors), []

    async def ask_or_fail(router, target, route, request, *actor):
        if request is chosen:
            asked.append(target)
            if (error := next(errors, None)) is not None:
                raise error
        return await ask(router, target, route, request, *actor)

    monkeypatch.setattr(Router, "_ask", ask_or_fail)
    return asked


def always(error):
    while True:
        yield error


# -- the router -----------------------------------------------------------------------------------------------


async def test_a_write_whose_response_is_lost_is_not_sent_again(autojump_clock, monkeypatch):
    async with group() as one:
        request = Write(1, (put(b"a"),))
        asked = fail_attempts(monkeypatch, request, [OutcomeUnknown("lost")])
        with pytest.raises(OutcomeUnknown):
            await node(one.cluster, "n2").router.call(one.route, request)
        assert (len(asked), one.rows("n1")) == (1, {})


@pytest.mark.slow
async def test_a_rejected_retry_does_not_hide_that_the_first_attempt_may_have_written(
    autojump_clock, monkeypatch
):
    async with group() as one:
        request = ExecuteTransaction(1, b"t" * 16, (put(b"a"),))
        fail_attempts(monkeypatch, request, [OutcomeUnknown("lost"), StorageFull("n1")])
        with pytest.raises(OutcomeUnknown):
            await node(one.cluster, "n2").router.call(one.route, request)


@pytest.mark.slow
@pytest.mark.parametrize(("isolated", "limit_s"), [(False, LEADERLESS_MAX_S), (True, PARTITIONED_MAX_S)])
async def test_a_read_that_no_replica_answers_fails_at_its_limit(
    autojump_clock, monkeypatch, isolated, limit_s
):
    async with group() as one:
        if isolated:
            one.cluster.faults.isolate("n2")
            await trio.sleep(3)
        request, began = Get(1, (b"a",)), trio.current_time()
        asked = fail_attempts(monkeypatch, request, always(OutcomeUnknown("lost")))
        with pytest.raises(Unroutable):
            await node(one.cluster, "n2").router.call(one.route, request)
        assert trio.current_time() - began == pytest.approx(limit_s, abs=0.1)
        assert set(asked) == ({"n2"} if isolated else {"n1", "n2", "n3"}), "only silent nodes are avoided"


@pytest.mark.slow
@pytest.mark.parametrize("failing", [2, 3])
async def test_an_eventually_consistent_read_tries_every_replica_and_then_waits_for_the_leader(
    autojump_clock, monkeypatch, failing
):
    async with group() as one:
        await one.write(put(b"a"))
        await one.until_equal()
        request = Get(1, (b"a",), False)
        asked = fail_attempts(monkeypatch, request, [LinkDown("down")] * failing)
        found = await node(one.cluster, "n2").router.call_any(one.route, request)
        assert found.values == (one.rows("n1")[b"a"],)
        assert (sorted(asked[:3]), asked[3:]) == (["n1", "n2", "n3"], ["n1"] * (failing - 2))


# -- announcements of catalog versions ------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(("full_s", "waited_s"), [(0.12, 0.15), (2, 1)], ids=["it accepts", "time is up"])
async def test_a_version_is_announced_again_to_a_node_that_rejects_it(autojump_clock, full_s, waited_s):
    async with running() as cluster, trio.open_nursery() as nursery:
        sender, receiver = node(cluster, "n2"), node(cluster, "n3")
        mailbox = receiver.system._actors[CATALOG_FOLLOWER].mailbox
        limit, mailbox.limit = mailbox.limit, 0
        await sender.catalog.advance_clock(1)

        async def make_room():
            await trio.sleep(full_s)
            mailbox.limit = limit

        nursery.start_soon(make_room)
        began = cluster.clock.monotonic()
        await sender.catalog.announce(began + 1, once=False)
        assert cluster.clock.monotonic() - began == pytest.approx(waited_s, abs=0.02)
        assert receiver.view.is_behind or receiver.view.version == sender.view.version


# -- filling a table ------------------------------------------------------------------------------------------


async def test_filling_waits_for_a_lagging_gsi_longer_than_one_request_does(autojump_clock, monkeypatch):
    def row(pk):
        return key_of(pk), 10, encode_item({"pk": {"S": pk}, "g": {"S": "filled"}})

    async with running(nodes=1) as cluster:
        await create(cluster)
        await add_index(cluster)
        await trio.sleep(1)
        monkeypatch.setattr(feed_progress, "BACKLOG_ENTRIES_MAX", 0)
        held, done = HeldRequests(monkeypatch, ApplyIndexChanges), []
        router, table = cluster.nodes[0].router, record(cluster)
        assert await filling.fill(cluster.clock, router, table, [row("a")])

        async def fill():
            done.append(await filling.fill(cluster.clock, router, table, [row("b")]))

        async def wait():
            done.append(await filling.wait_for_index(router, table.partitions[0], table.indexes[0].index_id))

        async with trio.open_nursery() as nursery:
            nursery.start_soon(fill)
            nursery.start_soon(wait)
            await trio.sleep(2.5 * INDEX_WAIT_MAX_S)
            assert (done, await contents(cluster)) == ([], [("a", "filled")])
            held.release()
        assert await contents(cluster, IndexName="by-g") == [("a", "filled"), ("b", "filled")]
