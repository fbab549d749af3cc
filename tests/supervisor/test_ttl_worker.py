"""Expired items are deleted exactly once, across failovers, and no other items are."""

import time
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Any

import attrs
import pytest
import trio
from trio.testing import MockClock, wait_all_tasks_blocked

from cluster.clusters import HERE, KEYS, leads, node, replica, running, spec, until
from trinamo.cluster import PartitionRecord, TableRecord
from trinamo.lsm.layout import Kind
from trinamo.model.settings.time_to_live import with_time_to_live
from trinamo.model.tables.keys import KeyAttribute
from trinamo.model.tables.specs import IndexSpec, Projection, TableSpec
from trinamo.model.values.items import Item, decode_item, encode_item
from trinamo.model.values.sizes import item_size
from trinamo.partition.evaluation import expiry, registry
from trinamo.partition.evaluation.evaluation import Evaluation
from trinamo.partition.messages.expiry import DeleteExpired, DeleteExpiredResult
from trinamo.partition.messages.feed import ReadFeed
from trinamo.partition.messages.requests import ExpressionText, ItemWrite, Write, WriteKind, WriteResults
from trinamo.partition.messages.transactions import PrepareTransaction
from trinamo.partition.reads import feed_progress as consumers
from trinamo.partition.state.feed import EXPIRED, USER, Change, decode_change
from trinamo.server.config import Mode
from trinamo.server.service.cluster import Cluster
from trinamo.supervisor.tables import expiry_budget, ttl_worker
from trinamo.wire import Message

pytestmark = pytest.mark.slow

G = KeyAttribute("g", "S")
BY_G = IndexSpec("by-g", (G,), (), Projection("ALL"))
DAY_S = 86_400
WITHIN_GRACE_S = -0.01  # such an item has expired, and the worker does not delete it yet


@attrs.frozen
class ExpiringTable:
    """A table with one partition whose items expire. It has a global index, so there is a change feed."""

    cluster: Cluster
    route: PartitionRecord

    @property
    def record(self) -> TableRecord:
        return self.cluster.nodes[0].view.tables[HERE]

    async def write(self, *writes: ItemWrite) -> WriteResults:
        return await self.cluster.nodes[0].router.call(self.route, Write(1, writes))

    async def expire(self, *keys: bytes) -> DeleteExpiredResult:
        return await self.cluster.nodes[0].router.call(self.route, DeleteExpired(1, keys))

    async def change(self, attribute: str, *, enabled: bool) -> None:
        def altered(found: TableSpec, now: float) -> TableSpec:
            return with_time_to_live(found, attribute, enabled=enabled, now=now, interval_s=0)

        await self.cluster.nodes[0].database.tables.change_settings(HERE, altered)

    def held(self, name: str = "n1") -> dict[bytes, Item]:
        keyspace = node(self.cluster, name).store.keyspace(self.route.partition)
        prefix = len(keyspace.prefix(Kind.ITEM))
        return {key[prefix:]: decode_item(value[21:]) for key, value in keyspace.scan(Kind.ITEM)}

    async def until_gone(self, *keys: bytes) -> None:
        """Wait until the leader of the partition has none of these keys."""

        def gone() -> bool:
            held = self.held_by_leader()
            return held is not None and not set(held).intersection(keys)

        await until(self.cluster, gone)

    def held_by_leader(self) -> dict[bytes, Item] | None:
        partition = self.route.partition
        leaders = [one.id for one in self.cluster.nodes if leads(self.cluster, one.id, partition)]
        return self.held(leaders[0]) if leaders else None

    async def changes(self) -> list[Change]:
        """Return all changes in the feed."""
        found: list[Change] = []
        start = (0, 0)
        while True:
            ask = ReadFeed(1, *start, 100, 1 << 20)
            rows = await self.cluster.nodes[0].router.call(self.route, ask)
            found += [decode_change(record) for _, _, record in rows.rows]
            if not rows.rows:
                return found
            start = rows.rest

    async def deletions(self) -> list[tuple[bytes, int]]:
        return [(change.key, change.reason) for change in await self.changes() if change.new is None]


@asynccontextmanager
async def expiring_table(mode: Mode = "settled") -> AsyncIterator[ExpiringTable]:
    async with running(mode=mode) as cluster:
        database = node(cluster, "n1").database
        indexed = attrs.evolve(spec(), attributes=(*KEYS.attributes, G), global_indexes=(BY_G,))
        await database.tables.create(HERE, indexed)
        await until(cluster, lambda: _active(cluster))
        one = ExpiringTable(cluster, node(cluster, "n1").view.tables[HERE].partitions[0])
        await one.change("at", enabled=True)
        await until(cluster, lambda: one.record.expiry == "at")
        yield one


def _active(cluster: Cluster) -> bool:
    record = node(cluster, "n1").view.tables.get(HERE)
    return record is not None and record.status == "ACTIVE"


@pytest.fixture(autouse=True)
def _feeds_are_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep the whole feed, so that tests can read all of it."""
    monkeypatch.setattr(
        "trinamo.partition.evaluation.feed_commands.first_needed_entry", lambda _settings, _position: 0
    )


def put(key: bytes, in_s: float | None, **more: Any) -> ItemWrite:
    item: Item = {"pk": {"S": key.decode()}, **more}
    if in_s is not None:
        item["at"] = {"N": str(int(time.time() + in_s))}
    return ItemWrite(WriteKind.PUT, key, encode_item(item), item_size(item))


def delete(key: bytes) -> ItemWrite:
    return ItemWrite(WriteKind.DELETE, key, b"", 0)


def extend(key: bytes, in_s: float) -> ItemWrite:
    values: Item = {":at": {"N": str(int(time.time() + in_s))}}
    update = ExpressionText("SET #at = :at", {"#at": "at"}, encode_item(values))
    return ItemWrite(WriteKind.UPDATE, key, encode_item({"pk": {"S": key.decode()}}), 0, update=update)


def many(count: int, in_s: float) -> list[ItemWrite]:
    return [put(f"{number:04}".encode(), in_s, g={"S": str(number % 7)}) for number in range(count)]


async def test_an_expired_item_is_deleted_once_and_the_feed_says_why(autojump_clock: MockClock) -> None:
    async with expiring_table() as one:
        await one.write(*many(20, DAY_S), put(b"other", 3 * DAY_S), put(b"none", None))
        await one.write(delete(b"0003"))
        await one.cluster.wall_clock.advance(2 * DAY_S)
        assert set(one.held()) == {b"other", b"none"}
        users = [(b"0003", USER)]
        service = [(f"{number:04}".encode(), EXPIRED) for number in range(20) if number != 3]
        deletions = await one.deletions()
        assert (deletions[0], sorted(deletions[1:])) == (users[0], service)


async def test_the_leader_checks_expiry_against_uncommitted_writes(autojump_clock: MockClock) -> None:
    async with expiring_table() as one:
        leader = node(one.cluster, "n1")
        await one.write(*(put(key, WITHIN_GRACE_S) for key in (b"rescued", b"written", b"due")))
        deadline = leader.world.clock.monotonic() + 5

        def ask(message: Any) -> Any:
            return leader.system.ask(leader.id, one.route.partition, message, deadline)

        writes = ask(Write(1, (extend(b"rescued", 99), put(b"written", 99))))
        expired = ask(DeleteExpired(1, (b"rescued", b"written", b"due")))
        late = ask(Write(1, (extend(b"due", 99),)))
        assert (await expired.wait()).kept == (b"rescued", b"written")
        await writes.wait()
        await late.wait()
        assert set(one.held()) == {b"rescued", b"written", b"due"}
        assert [(change.key, change.reason) for change in (await one.changes())[-2:]] == [
            (b"due", EXPIRED),
            (b"due", USER),
        ]


async def test_a_later_deletion_by_a_user_is_not_taken_for_an_expiry(autojump_clock: MockClock) -> None:
    async with expiring_table() as one:
        leader = node(one.cluster, "n1")
        await one.write(put(b"a", WITHIN_GRACE_S))
        deadline = leader.world.clock.monotonic() + 5
        messages = DeleteExpired(1, (b"a",)), Write(1, (put(b"a", 99), delete(b"a")))
        asked = [leader.system.ask(leader.id, one.route.partition, message, deadline) for message in messages]
        for reply in asked:
            await reply.wait()
        assert await one.deletions() == [(b"a", EXPIRED), (b"a", USER)]


async def test_an_item_is_deleted_by_an_entry_later_than_its_expiry(autojump_clock: MockClock) -> None:
    async with expiring_table() as one:
        await one.write(*many(50, 1), *many(50, 2), *many(50, 0))
        await one.cluster.wall_clock.advance(10)
        for change in await one.changes():
            if change.reason == EXPIRED:
                assert change.old is not None
                assert int(decode_item(change.old)["at"]["N"]) * 1_000_000 < change.clock


async def test_the_items_of_one_second_are_deleted_in_small_steps(autojump_clock: MockClock) -> None:
    async with expiring_table() as one:
        writes = many(100, DAY_S)
        await one.write(*writes)
        await node(one.cluster, "n1").catalog.advance_clock(2 * DAY_S)
        await one.until_gone(*(write.key for write in writes))
        by_entry = Counter(change.clock for change in await one.changes() if change.new is None)
        assert (by_entry.total(), max(by_entry.values())) == (100, ttl_worker.SMALL_STEP)


async def test_the_next_leader_continues_deleting(
    monkeypatch: pytest.MonkeyPatch, autojump_clock: MockClock
) -> None:
    monkeypatch.setattr(ttl_worker, "LARGE_STEP", 3)
    async with expiring_table() as one:
        writes = many(300, DAY_S)
        for start in range(0, len(writes), 50):
            await one.write(*writes[start : start + 50])
        await one.write(put(b"stays", 9 * DAY_S))
        one.cluster.faults.delay_frames(ms=5)
        await node(one.cluster, "n1").catalog.advance_clock(2 * DAY_S)
        await until(one.cluster, lambda: 50 < len(one.held()) < 250)
        await one.cluster.faults.crash("n1")
        await one.until_gone(*(write.key for write in writes))
        await one.cluster.faults.restart("n1")
        await until(one.cluster, lambda: leads(one.cluster, "n1", one.route.partition))
        assert set(one.held()) == {b"stays"}
        deletions = await one.deletions()
        assert sorted(deletions) == [(write.key, EXPIRED) for write in writes]


async def test_advancing_the_clock_waits_for_a_leader(autojump_clock: MockClock) -> None:
    async with expiring_table() as one:
        await one.write(*many(10, DAY_S))
        await one.cluster.faults.crash("n1")
        await one.cluster.wall_clock.advance(2 * DAY_S)
        assert one.held_by_leader() == {}


async def test_no_item_expires_once_time_to_live_is_disabled(autojump_clock: MockClock) -> None:
    async with expiring_table() as one:
        await one.write(put(b"a", WITHIN_GRACE_S))
        await one.change("at", enabled=False)
        assert one.record.expiry is None
        assert (await one.expire(b"a")).kept == (b"a",)
        await one.cluster.wall_clock.advance(DAY_S)
        assert set(one.held()) == {b"a"}


async def test_only_the_leader_looks_for_expired_items(
    autojump_clock: MockClock,
) -> None:
    async with expiring_table() as one:
        expiring = [
            name for name in ("n1", "n2", "n3") if replica(one.cluster, name, one.route.partition).expiries
        ]
        assert expiring == []  # no expiry is known yet, and an empty `ExpiryQueue` is false
        await one.write(put(b"a", 99))
        watching = {
            name: replica(one.cluster, name, one.route.partition).expiries is not None
            for name in ("n1", "n2", "n3")
        }
        assert watching == {"n1": True, "n2": False, "n3": False}
        await one.change("at", enabled=False)
        await until(one.cluster, lambda: replica(one.cluster, "n1", one.route.partition).expiries is None)


async def test_a_global_index_that_is_behind_delays_deletions(
    monkeypatch: pytest.MonkeyPatch, autojump_clock: MockClock
) -> None:
    monkeypatch.setattr(consumers, "BACKLOG_ENTRIES_MAX", 2)
    async with expiring_table() as one:
        await one.write(*many(10, DAY_S))
        fault = one.cluster.faults.index_lag(lag_ms=60_000)
        for number in range(4):
            await one.write(put(b"more", DAY_S, x={"N": str(number)}))
        await node(one.cluster, "n1").catalog.advance_clock(2 * DAY_S)
        await one.cluster.clock.sleep_until(one.cluster.clock.monotonic() + 9)
        assert len(one.held()) == 11
        assert (await one.expire(b"0000")).lagging_index is not None
        one.cluster.faults.remove(fault.id)
        await one.until_gone(*one.held())


async def test_in_realistic_mode_expired_items_are_deleted_minutes_later(autojump_clock: MockClock) -> None:
    async with expiring_table("realistic") as one:
        writes = many(50, DAY_S)
        await one.write(*writes)
        await one.cluster.wall_clock.advance(DAY_S + ttl_worker.LATE_MIN_S / 2)
        await one.cluster.clock.sleep_until(one.cluster.clock.monotonic() + 5)
        assert len(one.held()) == 50
        await one.cluster.wall_clock.advance((ttl_worker.LATE_MAX_S - ttl_worker.LATE_MIN_S) / 2)
        await until(one.cluster, lambda: 5 < len(one.held()) < 45)
        await one.cluster.wall_clock.advance(ttl_worker.LATE_MAX_S)
        await one.until_gone(*(write.key for write in writes))


async def test_an_expired_item_that_a_transaction_has_locked_is_deleted_later(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    attempts = 0

    def delete_expired(request: DeleteExpired, evaluation: Evaluation) -> Message:
        nonlocal attempts
        attempts += 1
        assert attempts < 20, "the worker asks again and again"
        return expiry.delete_expired(request, evaluation)

    monkeypatch.setitem(registry.EVALUATORS, DeleteExpired, delete_expired)
    async with expiring_table() as one:
        check = ItemWrite(WriteKind.CHECK, b"a", b"", 0)
        prepare = PrepareTransaction(1, b"t" * 16, (check,), b"x no record")
        await one.write(put(b"a", 5))
        assert (await one.cluster.nodes[0].router.call(one.route, prepare)).accepted
        await one.cluster.wall_clock.advance(10)
        assert one.held_by_leader() != {}
        await until(one.cluster, lambda: not replica(one.cluster, "n1", one.route.partition).state.locks)
        await one.cluster.wall_clock.advance(10)
        await one.until_gone(b"a")


async def test_a_new_leader_that_applies_the_time_to_live_late_looks_for_expired_items(
    autojump_clock: MockClock,
) -> None:
    async with expiring_table() as one:
        cluster, partition = one.cluster, one.route.partition
        await one.change("at", enabled=False)
        await until(cluster, lambda: replica(cluster, "n2", partition).state.settings.expiry is None)
        await one.change("at", enabled=True)
        await wait_all_tasks_blocked()
        assert replica(cluster, "n2", partition).state.settings.expiry is None
        cluster.faults.delay_frames(ms=5)
        replica(cluster, "n1", partition).transfer(node(cluster, "n2").id)
        await until(cluster, lambda: leads(cluster, "n2", partition))
        await trio.sleep(0.3)
        assert replica(cluster, "n2", partition).expiries is not None


async def test_items_that_did_not_fit_into_the_queue_expire_too(monkeypatch, autojump_clock):
    monkeypatch.setattr(ttl_worker, "ExpiryQueue", partial(expiry.ExpiryQueue, known_max=3))
    async with expiring_table() as one:
        keys = [b"%d" % number for number in range(8)]
        await one.write(*(put(key, DAY_S + int(key)) for key in keys), put(b"kept", 3 * DAY_S))
        await until(one.cluster, lambda: replica(one.cluster, "n1", one.route.partition).expiries.horizon)
        await node(one.cluster, "n1").catalog.advance_clock(2 * DAY_S)
        await one.until_gone(*keys)
        assert set(one.held()) == {b"kept"}


async def test_the_queues_of_a_node_share_one_bound_and_all_items_expire(monkeypatch, autojump_clock):
    monkeypatch.setattr(expiry_budget, "NODE_KNOWN_MAX", 20)
    async with running(partitions=8) as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        await cluster.nodes[0].database.tables.get(HERE)
        ttl = {"Enabled": True, "AttributeName": "at"}
        await cluster.ask("UpdateTimeToLive", {"TableName": "tab", "TimeToLiveSpecification": ttl})
        later = int(cluster.clock.wall() + DAY_S)
        for number in range(80):
            item = {"pk": {"S": str(number)}, "at": {"N": str(later + number)}}
            await cluster.ask("PutItem", {"TableName": "tab", "Item": item})
        await trio.sleep(1)
        known = [len(each.expiries or ()) for each in node(cluster, "n1").host.replicas.values()]
        assert 8 <= sum(known) <= 20
        await node(cluster, "n1").catalog.advance_clock(2 * DAY_S)
        await trio.sleep(ttl_worker.CLOCK_CHECK_S + 5)
        assert (await cluster.ask("Scan", {"TableName": "tab"}))["Count"] == 0
