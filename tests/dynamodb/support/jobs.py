"""Clusters with buckets in memory, in virtual time, and the requests and files of exports and imports."""

import gzip
import json
from contextlib import asynccontextmanager

import pytest
import trio

from cluster.clusters import LIMIT_S, running
from trinamo.model.requests.errors import ApiError
from trinamo.s3.memory import MemoryStore

ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/"
KEYS = {
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
    "AttributeDefinitions": [
        {"AttributeName": "pk", "AttributeType": "S"},
        {"AttributeName": "sk", "AttributeType": "N"},
    ],
    "BillingMode": "PAY_PER_REQUEST",
}
INDEXED = {
    "AttributeDefinitions": [*KEYS["AttributeDefinitions"], {"AttributeName": "g", "AttributeType": "B"}],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "by-g",
            "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
}
EVERY_TYPE = {
    "pk": {"S": 'all "ü"\n\x01\U0001f600\\'},
    "sk": {"N": "600"},
    "null": {"NULL": True},
    "$1 x": {"B": "AP8="},
    "no": {"BOOL": False},
    "ss": {"SS": ["", "a"]},
    "ns": {"NS": ["-0.00000001", "0", "103", "1" + "0" * 125]},
    "bs": {"BS": ["AA==", "AQ=="]},
    "deep": {"M": {"l": {"L": [{"N": "1.5"}, {"L": []}, {"M": {}}, {"B": ""}]}}},
}
_DESCRIBED = {"export": ("Export", "Export"), "import": ("Import", "ImportTable")}


class Jobs:
    """A cluster, and the objects of its only bucket."""

    def __init__(self, cluster, store):
        self.cluster = cluster
        self.ask = cluster.ask
        self.store = store
        self.objects = store.buckets["bucket"]

    async def refusal(self, operation, request):
        with pytest.raises(ApiError) as caught:
            await self.ask(operation, request)
        return caught.value.code, caught.value.message

    async def create(self, items=(), *, recovery=True, name="tab", **settings):
        await self.ask("CreateTable", {"TableName": name, **KEYS, **settings})
        await trio.sleep(5)
        if recovery:
            enabled = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
            await self.ask("UpdateContinuousBackups", {"TableName": name, **enabled})
        await self.put(*items, table=name)

    async def put(self, *items, table="tab"):
        for first in range(0, len(items), 25):
            puts = [{"PutRequest": {"Item": item}} for item in items[first : first + 25]]
            assert not (await self.ask("BatchWriteItem", {"RequestItems": {table: puts}}))["UnprocessedItems"]

    async def scan(self, table="tab", **more):
        page = await self.ask("Scan", {"TableName": table, **more})
        assert "LastEvaluatedKey" not in page
        return in_order(page["Items"])

    async def moment(self, then_s=1):
        """Return a time after all writes so far, and let more pass."""
        await self.cluster.wall_clock.advance(1)
        now = round(self.cluster.nodes[0].world.clock.wall(), 3)
        await self.cluster.wall_clock.advance(then_s)
        return now

    async def begin_export(self, **request):
        return (await self.ask("ExportTableToPointInTime", export_request(**request)))["ExportDescription"]

    async def begin_import(self, **request):
        return (await self.ask("ImportTable", import_request(**request)))["ImportTableDescription"]

    async def export(self, **request):
        return await self.ended((await self.begin_export(**request))["ExportArn"])

    async def import_(self, **request):
        return await self.ended((await self.begin_import(**request))["ImportArn"])

    async def describe(self, arn):
        name, member = _DESCRIBED.get(arn.split("/")[-2], ("BulkOperation", "BulkOperation"))
        return (await self.ask(f"Describe{name}", {f"{name}Arn": arn}))[f"{member}Description"]

    async def ended(self, arn):
        with trio.fail_after(LIMIT_S):
            while "EndTime" not in (described := await self.describe(arn)):  # noqa: ASYNC110
                await trio.sleep(0.1)
        return described

    def summary(self, described):
        return json.loads(self.objects[described["ExportManifest"]])

    def files(self, described):
        listed = self.objects[self.summary(described)["manifestFilesS3Key"]]
        return [json.loads(line) for line in listed.splitlines()]

    def lines(self, described):
        contents = (self.objects[file["dataFileS3Key"]] for file in self.files(described))
        return [line for content in contents for line in gzip.decompress(content).splitlines()]

    def exported(self, described):
        return in_order(json.loads(line)["Item"] for line in self.lines(described))


@asynccontextmanager
async def with_bucket(store=None, nodes=1, **settings):
    store = store or MemoryStore("bucket")
    async with running(nodes=nodes, s3=store, **settings) as cluster:
        yield Jobs(cluster, store)


def export_request(**more):
    return {"TableArn": f"{ARN}tab", "S3Bucket": "bucket", **more}


def import_request(prefix="", name="new", table=None, **more):
    return {
        "S3BucketSource": {"S3Bucket": "bucket", "S3KeyPrefix": prefix},
        "InputFormat": "DYNAMODB_JSON",
        "TableCreationParameters": {"TableName": name, **KEYS, **(table or {})},
        **more,
    }


def data_folder(described):
    return described["ExportManifest"].replace("manifest-summary.json", "data/")


def item(number, pk=None, **strings):
    texts = {name: {"S": text} for name, text in strings.items()}
    return {"pk": {"S": pk or f"k{number}"}, "sk": {"N": str(number)}, **texts}


def items(count, **strings):
    return [item(number, **strings) for number in range(count)]


def in_order(found):
    return sorted(found, key=lambda each: (int(each["sk"]["N"]), each["pk"]["S"]))


def json_lines(found):
    return b"".join(json.dumps({"Item": each}).encode() + b"\n" for each in found)
