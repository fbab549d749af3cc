"""A cluster on simulated disks, and a client that remembers which of its writes were acknowledged."""

import itertools
import random
from contextlib import suppress
from pathlib import Path

import attrs
import orjson
import trio

from trinamo.model.requests.errors import ApiError
from trinamo.selfcheck.simulator.checks.quiescence import locked, unfinished
from trinamo.selfcheck.simulator.workloads.workload import declare
from trinamo.server.config import Config
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.knobs import Knobs
from trinamo.sim.names import BUCKET
from trinamo.sim.world.failpoints import FailpointPlan
from trinamo.sim.world.machine import Machine, SimulatedDisk
from trinamo.sim.world.network import Hub
from trinamo.sim.world.trace import Trace

US, EU = "us-east-1", "eu-west-1"
NODES = "n1", "n2", "n3"
DEFAULT_DURABILITY = Config(data=Path("data")).durability
OLD_KEYS = frozenset(f"old {number}" for number in range(20))
PATIENCE_S = 60


def index(name):
    return {
        "IndexName": name,
        "KeySchema": declare(name, "k")["KeySchema"],
        "Projection": {"ProjectionType": "ALL"},
    }


def item(key):
    return {"k": {"S": key}}


class SmallPages(FailpointPlan):
    """Makes each copy take several pages, so that the power can fail between them."""

    def rate(self, branch):
        return 0.0

    def page_size(self, site):
        return 8


class WorstLuck(random.Random):
    """Makes a disk lose all its unsynced writes, and not a random number of them."""

    def randrange(self, start, stop):
        return stop - 1


class Shop:
    """Has the table "orders", with a GSI and a stream. Transactions also write to the table "receipts"."""

    def __init__(self, seed, bounds):
        hub = Hub(random.Random(seed), Trace(), direct=True)
        hub.instant = True  # as between the nodes of one process
        self.pages = SmallPages(seed)
        traits = {"drift_max": 0.0, "wall_offset_max": 0.0, "failpoints": self.pages}
        machines = [
            attrs.evolve(
                Machine.built(node, seed, hub, durability=DEFAULT_DURABILITY, **traits),
                storage=SimulatedDisk(WorstLuck(f"{seed}/{node}"), DEFAULT_DURABILITY, hub.processors[node]),
            )
            for node in NODES
        ]
        self.cluster = SimulatedCluster(
            machines, Knobs(partitions=1, spread_leaders=False, shard_s=3600, bounds=bounds)
        )
        service = self.cluster.service
        service.node_config = attrs.evolve(
            service.node_config, keeps_spares=False
        )  # as with a data directory
        self.arn = self.snapshot = None
        self.acknowledged = set()
        self._numbers = itertools.count()

    async def ask(self, operation, region=US, **request):
        """Perform a request. A client that has ended with the power failure sends no more, and sees no error of it."""
        await trio.lowlevel.checkpoint_if_cancelled()
        try:
            response = await self.cluster.perform(self.cluster.gateways[0], operation, request, region)
        except ApiError:
            await trio.lowlevel.checkpoint_if_cancelled()
            raise
        return orjson.loads(response)

    async def create_tables(self):
        stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
        created = await self.ask(
            "CreateTable",
            **declare("orders", "k"),
            GlobalSecondaryIndexes=[index("first")],
            StreamSpecification=stream,
        )
        self.arn = created["TableDescription"]["TableArn"]
        await self.ask("CreateTable", **declare("receipts", "k"))
        puts = [{"PutRequest": {"Item": item(key)}} for key in sorted(OLD_KEYS)]
        await self.ask("BatchWriteItem", RequestItems={"orders": puts})

    async def write(self, count=3):
        """Send puts and transactions in turn."""
        for number in itertools.islice(self._numbers, count):
            with suppress(ApiError):
                if number % 2:
                    key = f"paid {number}"
                    puts = [
                        {"Put": {"TableName": name, "Item": item(key)}} for name in ("orders", "receipts")
                    ]
                    await self.ask("TransactWriteItems", TransactItems=puts)
                else:
                    key = f"new {number}"
                    await self.ask("PutItem", TableName="orders", Item=item(key))
                self.acknowledged.add(key)

    async def restore_backups(self, name="copy"):
        for backup in (await self.ask("ListBackups", BackupType="ALL"))["BackupSummaries"]:
            await self.ask("RestoreTableFromBackup", TargetTableName=name, BackupArn=backup["BackupArn"])

    async def import_exports(self, name="copy"):
        for export in (await self.ask("ListExports"))["ExportSummaries"]:
            folder = export["ExportArn"].rpartition("/")[2]
            await self.ask(
                "ImportTable",
                S3BucketSource={"S3Bucket": BUCKET, "S3KeyPrefix": f"AWSDynamoDB/{folder}/data/"},
                InputFormat="DYNAMODB_JSON",
                InputCompressionType="GZIP",
                TableCreationParameters=declare(name, "k") | {"GlobalSecondaryIndexes": [index("first")]},
            )

    async def settle(self):
        """Wait until the cluster has finished all that it has begun."""
        deadline = trio.current_time() + PATIENCE_S
        await trio.sleep(0.1)
        while work := self._unfinished_work():
            assert trio.current_time() < deadline, f"unfinished: {work}"
            await trio.sleep(0.1)

    def _unfinished_work(self):
        if self.cluster.is_rebalancing:
            return ["a node joins or leaves"]
        members = list(self.cluster.members())
        work = [*unfinished(self.cluster.catalog, members), *locked(members)]
        # Stamps and unused rows are removed much later, and no request sees them.
        return [each for each in work if "stamps" not in each and "keyspace" not in each]
