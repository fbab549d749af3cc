"""A cluster in virtual time, and short calls for the tests of backups and restores."""

from contextlib import asynccontextmanager

import orjson
import pytest
import trio

from supervisor.splits import contents, fill
from trinamo.gateway.http.protocol import DYNAMODB, ApiRequest
from trinamo.model.requests.errors import ApiError
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster

ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/"
TNF, VE = "TableNotFoundException", "ValidationException"
DAY_S = 86_400
ALL = {"ProjectionType": "ALL"}


def keys(*names):
    return [
        {"AttributeName": name, "KeyType": kind} for name, kind in zip(names, ("HASH", "RANGE"), strict=False)
    ]


def defined(*names):
    return [{"AttributeName": name, "AttributeType": "S"} for name in names]


def units(read, write):
    return {"ReadCapacityUnits": read, "WriteCapacityUnits": write}


class Db:
    """Calls an operation by its name: `await db.ListBackups(Limit=1)`."""

    def __init__(self, cluster, account="0" * 12, region="us-east-1"):
        self.cluster, self._caller = cluster, (account, region)

    def __getattr__(self, operation):
        async def call(**request):
            parameters = orjson.loads(orjson.dumps(request))
            answer = await self.cluster.handle(ApiRequest(operation, DYNAMODB, parameters, *self._caller))
            if isinstance(answer, ApiError):
                raise answer
            return orjson.loads(answer or b"{}")

        return call

    async def create(self, name="tab", **settings):
        table = {"KeySchema": keys("pk"), "AttributeDefinitions": defined("pk")}
        table |= {} if "ProvisionedThroughput" in settings else {"BillingMode": "PAY_PER_REQUEST"}
        await self.CreateTable(TableName=name, **table | settings)
        if self.cluster.config.mode == "realistic":
            await trio.sleep(2.5)
            await self.advance(3)  # until it can be backed up
        return await self.table(name)

    async def table(self, name):
        return (await self.DescribeTable(TableName=name))["Table"]

    async def put(self, *pks, g="old"):
        await fill(self.cluster, pks, g)

    async def items(self, name="copy", **scan):
        return dict(await contents(self.cluster, TableName=name, **scan))

    async def back_up(self, table="tab"):
        return (await self.CreateBackup(TableName=table, BackupName="first"))["BackupDetails"]["BackupArn"]

    async def described(self, arn):
        return (await self.DescribeBackup(BackupArn=arn))["BackupDescription"]

    async def listed(self, **request):
        return [each["BackupArn"] for each in (await self.ListBackups(**request))["BackupSummaries"]]

    async def recover(self, enabled=True, **more):
        setting = {"PointInTimeRecoveryEnabled": enabled, **more}
        answer = await self.UpdateContinuousBackups(TableName="tab", PointInTimeRecoverySpecification=setting)
        return answer["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]

    async def window(self):
        answer = await self.DescribeContinuousBackups(TableName="tab")
        found = answer["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]
        return found["EarliestRestorableDateTime"], found["LatestRestorableDateTime"]

    async def restore(self, arn, name="copy", **overrides):
        answer = await self.RestoreTableFromBackup(BackupArn=arn, TargetTableName=name, **overrides)
        return answer["TableDescription"]

    async def rewind(self, time=None, name="copy", **more):
        request = {"UseLatestRestorableTime": True} if time is None else {"RestoreDateTime": time}
        request |= {} if "SourceTableArn" in more else {"SourceTableName": "tab"}
        return (await self.RestoreTableToPointInTime(TargetTableName=name, **request | more))[
            "TableDescription"
        ]

    @property
    def now(self):
        return self.cluster.nodes[0].world.clock.wall()

    async def advance(self, seconds):
        await self.cluster.wall_clock.advance(seconds)


@asynccontextmanager
async def database(**settings):
    """Run a cluster with these fields of `Config`; by default it has one node."""
    cluster = Cluster(Config(**{"nodes": 1} | settings))
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        yield Db(cluster)
        nursery.cancel_scope.cancel()


async def refused(call):
    """Return the code and the text of a call's error."""
    with pytest.raises(ApiError) as caught:
        await call
    return caught.value.code, caught.value.message or caught.value.members["Message"]
