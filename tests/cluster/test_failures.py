"""Claims about unexpected exceptions: each ends only the part in which it is raised, and that part starts again."""

from collections.abc import Sequence

import attrs
import pytest
import trio
from structlog.testing import capture_logs

from cluster.clusters import crash, node, running, spec, until
from trinamo.base import StorageError
from trinamo.model.streams.kinesis_records import KinesisRecord
from trinamo.model.tables.specs import TableAddress
from trinamo.partition import Host
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster
from trinamo.world import Clock

STREAM = "arn:aws:kinesis:us-east-1:000000000000:stream/orders"


class BrokenSink:
    """A client of Kinesis with a bug: for 30 s it cannot read the answers, and later every second one."""

    def __init__(self, clock: Clock) -> None:
        self.clock = clock
        self.works_at = clock.monotonic() + 30
        self.calls = 0
        self.records: list[KinesisRecord] = []

    async def problem(self, stream_arn: str) -> str | None:
        self._fail()
        return None

    async def put(self, stream_arn: str, records: Sequence[KinesisRecord]) -> Sequence[int]:
        self._fail()
        self.records += records
        return []

    def _fail(self) -> None:
        self.calls += 1
        if self.clock.monotonic() < self.works_at or self.calls % 2:
            raise KeyError("StreamDescriptionSummary")


@pytest.mark.slow
async def test_a_worker_that_fails_runs_again_and_other_tables_do_not_wait(autojump_clock: object) -> None:
    cluster = Cluster(Config())
    sinks: list[BrokenSink] = []

    def make(clock: Clock) -> BrokenSink:
        sinks.append(BrokenSink(clock))
        return sinks[-1]

    cluster.node_config = attrs.evolve(cluster.node_config, sink=make)
    with capture_logs() as logs:
        async with trio.open_nursery() as nursery:
            await nursery.start(cluster.run)
            tables = cluster.nodes[0].database.tables
            await tables.create(TableAddress("000000000000", "us-east-1", "orders"), spec("orders"))
            destination = {"TableName": "orders", "StreamArn": STREAM}
            nursery.start_soon(cluster.ask, "EnableKinesisStreamingDestination", destination)
            await trio.sleep(20)
            begin = trio.current_time()
            other = TableAddress("000000000000", "us-east-1", "other")
            await tables.create(other, spec("other"))
            await cluster.ask("PutItem", {"TableName": "other", "Item": {"pk": {"S": "a"}}})
            assert trio.current_time() < begin + 1
            await until(cluster, lambda: _enabled(cluster))
            await cluster.ask("PutItem", {"TableName": "orders", "Item": {"pk": {"S": "a"}}})
            await until(cluster, lambda: any(sink.records for sink in sinks))
            nursery.cancel_scope.cancel()
    failures = {(each["event"], each["loop"]) for each in logs if isinstance(each.get("exc_info"), KeyError)}
    assert failures == {("worker failed", "TableLifecycle"), ("worker failed", "KinesisDelivery")}


def _enabled(cluster: Cluster) -> bool:
    [record] = [each for each in cluster.nodes[0].view.tables.values() if each.spec.name == "orders"]
    return not record.destinations_are_changing


async def test_a_node_that_fails_is_started_again(
    autojump_clock: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with running() as cluster:
        failed = node(cluster, "n2")

        async def fail(*_: object) -> None:
            raise AssertionError("a bug")

        with capture_logs() as logs, monkeypatch.context() as patch:
            patch.setattr(Host, "_reopen_store", fail)
            failed.host.commit.fail(StorageError("the disk is away"))
            await until(cluster, lambda: not failed.alive)
            await until(cluster, lambda: len(cluster.nodes) == 3)
        assert "node failed" in {each["event"] for each in logs}
        await crash(cluster, "n2")
        await trio.sleep(20)
        assert len(cluster.nodes) == 2, "a node that a user has crashed stays down"
