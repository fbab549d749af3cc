"""Short calls for the tests of `/_trinamo/runs`."""

from contextlib import asynccontextmanager

from dynamodb.support.backing_up import database, defined, keys
from server.test_sandboxes import Client
from trinamo.server.service.control_api import routes_of

STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}}


def table(name="tab", key="pk", **more):
    definition = {"KeySchema": keys(key), "AttributeDefinitions": defined(key)}
    return {"TableName": name, "BillingMode": "PAY_PER_REQUEST", **definition, **more}


def item(pk, value):
    return {"pk": {"S": pk}, "v": {"S": value}}


class User(Client):
    def at(self, key=None, region=None):
        return User(self.cluster, key or self.key, region or self.region)

    async def create(self, name="tab", **more):
        await self.CreateTable(**table(name, **more))

    async def write(self, name="tab", **values):
        """Put an item for each keyword, or delete it if its value is None."""
        for pk, value in values.items():
            if value is None:
                await self.DeleteItem(TableName=name, Key={"pk": {"S": pk}})
            else:
                await self.PutItem(TableName=name, Item=item(pk, value))

    async def items(self, name="tab", **more):
        found = (await self.Scan(TableName=name, **more))["Items"]
        return {each["pk"]["S"]: each["v"]["S"] for each in found}

    async def tables(self):
        return {name: await self.items(name) for name in (await self.ListTables())["TableNames"]}

    async def described(self, member, name="tab"):
        return (await self.DescribeTable(TableName=name))["Table"].get(member)

    async def records(self, name="tab"):
        """Return the key, the old value and the new value of each record. Only those of one key have an order."""
        stream, found = {"StreamArn": await self.described("LatestStreamArn", name)}, []
        for shard in (await self.DescribeStream(**stream))["StreamDescription"]["Shards"]:
            start = stream | {"ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
            iterator = (await self.GetShardIterator(**start))["ShardIterator"]
            found += [each["dynamodb"] for each in (await self.GetRecords(ShardIterator=iterator))["Records"]]
        return sorted(map(_summary, found), key=lambda record: record[0])


def _summary(record):
    old, new = (record.get(image, {}).get("v", {}).get("S") for image in ("OldImage", "NewImage"))
    return record["Keys"]["pk"]["S"], old, new


class Run:
    """A test run. `latest` is the checkpoint at which the tables last were."""

    def __init__(self, perform, id_):
        self.perform, self.id, self.latest = perform, id_, 0

    @classmethod
    async def begin(cls, perform, **body):
        return cls(perform, (await perform("POST", "runs", body))["id"])

    async def send(self, step, **body):
        return await self.perform("POST", f"runs/{self.id}/{step}", body)

    async def take(self, **body):
        self.latest = (await self.send("checkpoints", after=self.latest, **body))["checkpoint"]
        return self.latest

    async def back(self, checkpoint=None, *, reset=True, **body):
        self.latest = self.latest if checkpoint is None else checkpoint
        return await self.send("return", checkpoint=self.latest, reset=reset, **body)

    async def apply(self, changes_of, base):
        """Return to `base` with the changes that led to another checkpoint."""
        applied = await self.send("checkpoints", after=base, changes_of=changes_of)
        await self.back(applied["checkpoint"])
        return self.latest


@asynccontextmanager
async def running(**settings):
    """Yield a user and a run, in a cluster with these fields of `Config`."""
    async with database(**settings) as db:
        yield User(db.cluster), await Run.begin(routes_of(db.cluster).perform)


async def in_sandbox(user, run, *initial, **body):
    """Return the user and the run of a new sandbox with these initial tables."""
    user.cluster.sandboxes.initial_tables = initial
    box = await user.sandbox(**body)
    return User(box.cluster, box.key, id_=box.id), await Run.begin(run.perform, key=box.key)
