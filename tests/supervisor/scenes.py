"""The table on which a worker is tested: its past, and what must hold for it after any work."""

import trio

from cluster.clusters import HERE, LIMIT_S, until
from dynamodb.support.jobs import Jobs, in_order, item
from supervisor.splits import add_index, record, splits_end
from supervisor.unfinished_work import Client, is_of_client
from trinamo.model.tables.specs import TableStatus

TAB = {"TableName": "tab"}
EU = "eu-west-1"


async def eventually(read, expected):
    deadline = trio.current_time() + LIMIT_S
    while (found := await read()) != expected and trio.current_time() < deadline:  # noqa: ASYNC110
        await trio.sleep(0.25)
    assert found == expected


async def all_active(jobs):
    def holds():
        tables = jobs.cluster.nodes[0].view.tables.values()
        return all(each.status is TableStatus.ACTIVE for table in tables for each in (table, *table.indexes))

    await until(jobs.cluster, holds)


class Scene(Jobs):
    """A cluster with the table "tab", and a client that has its own items there."""

    def __init__(self, jobs, nursery, monkeypatch):
        super().__init__(jobs.cluster, jobs.store)
        self.nursery, self.monkeypatch = nursery, monkeypatch
        self.client = Client(jobs.cluster)
        self.is_writing = False

    async def put(self, *items, **more):
        self.is_writing = True
        await super().put(*items, **more)
        self.is_writing = False

    async def scan_all(self, table="tab", region=None, **more):
        page = await self.ask("Scan", {"TableName": table, **more}, region)
        assert "LastEvaluatedKey" not in page
        return in_order(page["Items"])

    async def scan(self, table="tab", **more):
        """Return the items of the scenario, without those of the client."""
        return [each for each in await self.scan_all(table, **more) if not is_of_client(each)]

    async def update(self, **changes):
        await self.ask("UpdateTable", TAB | changes)
        await all_active(self)

    async def set_recovery(self, *, enabled):
        recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": enabled}}
        await self.ask("UpdateContinuousBackups", TAB | recovery)
        await until(self.cluster, lambda: not record(self.cluster).history_is_pending)

    async def set_ttl(self, attribute, *, enabled):
        ttl = {"TimeToLiveSpecification": {"Enabled": enabled, "AttributeName": attribute}}
        await self.ask("UpdateTimeToLive", TAB | ttl)

    async def delete(self, *items):
        deletes = [{"DeleteRequest": {"Key": {"pk": each["pk"], "sk": each["sk"]}}} for each in items]
        assert not (await self.ask("BatchWriteItem", {"RequestItems": {"tab": deletes}}))["UnprocessedItems"]

    async def create_with_past(self, items):
        """Create a table that was split, has deleted items, and has had a GSI, a replica, a stream, PITR, TTL and a backup.

        Items change while these features are on and afterward, so any data that a feature leaves behind is wrong.
        """
        cluster, deleted = self.cluster, [item(1000 + number, g="deleted") for number in range(12)]
        await self.create(deleted)
        await self.set_ttl("ended", enabled=True)
        await add_index(cluster)
        await all_active(self)
        await self.update(ReplicaUpdates=[{"Create": {"RegionName": EU}}])
        await self.put(*(each | {"g": {"S": "former"}} for each in items[:12]))
        backup = (await self.ask("CreateBackup", TAB | {"BackupName": "former"}))["BackupDetails"]
        await all_active(self)
        await self.delete(*deleted[:4], *items[:4])
        await cluster.nodes[0].catalog.begin_split(record(cluster).table_id, b"\xa0" + bytes(15))
        await splits_end(cluster)
        await self.delete(*deleted[4:8])
        # Each feature has seen these items, in each partition, but does not see their deletion.
        deleted += [item(2000, f"gone{number}", g="deleted") for number in range(20)]
        await self.put(*deleted[12:])
        await self.moment(3600)  # TTL can be changed once an hour
        await self.set_ttl("ended", enabled=False)
        await self.moment(3600)
        await self.ask("DeleteBackup", {"BackupArn": backup["BackupArn"]})
        await self.update(ReplicaUpdates=[{"Delete": {"RegionName": EU}}])
        await self.update(GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by-g"}}])
        await self.update(StreamSpecification={"StreamEnabled": False})
        await self.set_recovery(enabled=False)
        await self.delete(*deleted[8:])
        await self.put(*items)
        cluster.nodes[0].catalog.placement._partitions = 4  # as after a restart with --partitions 4

    async def check(self):
        """The table has the client's writes and no locks. Its count, its GSIs and its replicas agree with it."""
        await self.client.stop()
        tables = self.cluster.nodes[0].view.tables
        if HERE not in tables:
            return
        copies = [
            {"region": each.region}
            for each in tables
            if each.region != HERE.region and tables[each].is_visible
        ]
        copies += [{"IndexName": each.name} for each in tables[HERE].indexes]

        async def differing():
            return [each for each in copies if await self.scan_all(**each) != await self.scan_all()]

        await eventually(differing, [])
        found = await self.scan_all()
        self.client.check_present(found)
        assert (await self.ask("DescribeTable", TAB))["Table"]["ItemCount"] == len(found)
        assert not any(each.state.locks for each in self.cluster.nodes[0].host.replicas.values())
