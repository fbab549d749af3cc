"""The streams of the stand-in for Alternator. A change becomes readable `delay_s` after it was made."""

import itertools
import time
import zlib

import attrs
import orjson
import trio

from trinamo.model.requests.errors import ApiError

DELAY_S = 10
SHARDS_A_PAGE = 3  # so that readers must follow LastEvaluatedShardId
KEPT_S = 86_400


def invalid(text):
    return ApiError("ValidationException", text)


def not_found(what):
    return ApiError("ResourceNotFoundException", f"{what} not found")


@attrs.define
class _Log:
    """The stream of a table. Its ARN stays the same when it is enabled again."""

    name: str
    id: str
    label: str
    key: list
    view: str | None = None
    enabled: bool = False
    records: list = attrs.Factory(list)  # the time, the shard and the record of each change

    @property
    def arn(self):
        table = f"alternator_{self.name}@{self.name}_scylla_cdc_log"
        return f"arn:aws:dynamodb:us-east-1:000000000000:table/{table}/stream/{self.label}"


class Streams:
    """Has the four operations as methods. A test may change `delay_s` at any time."""

    def __init__(self, delay_s, shards):
        self.delay_s = delay_s
        self.increased_compatibility = False
        self.shards = [f"H{number:04}" for number in range(shards)]  # the same for all tables
        self._logs = {}
        self._numbers = itertools.count(1)

    @property
    def tables(self):
        return sorted(self._logs)

    def create(self, table, setting):
        name, label = table["TableName"], f"2026-01-01T00:00:00.{next(self._numbers):06}"
        key = [each["AttributeName"] for each in table["KeySchema"]]
        self._logs[name] = _Log(name, table["TableId"], label, key)
        if setting:
            self.change(name, setting)

    def change(self, name, setting):
        log = self._logs[name]
        log.enabled = setting["StreamEnabled"]
        if log.enabled:
            log.view, log.records = setting["StreamViewType"], []

    def delete(self, name):
        del self._logs[name]

    def is_enabled(self, name):
        return name in self._logs and self._logs[name].enabled

    def key_of(self, name, item):
        return {each: item[each] for each in self._logs[name].key if each in item}

    def described(self, name):
        log = self._logs.get(name)
        if log is None or log.view is None:
            return {}
        setting = {"StreamEnabled": log.enabled, "StreamViewType": log.view}
        return {"StreamSpecification": setting, "LatestStreamArn": log.arn, "LatestStreamLabel": log.label}

    def add(self, name, operation, key, old, new, batch=None):
        """Record a write. By default, one that has changed nothing is recorded too, and a PutItem is always an INSERT.

        `batch` collects the sequence number of each partition of a BatchWriteItem, which its records share.
        """
        if self.increased_compatibility and old == new:
            return
        log, number = self._logs[name], next(self._numbers)
        partition = orjson.dumps(key[log.key[0]])
        shared = number if batch is None else batch.setdefault(partition, number)
        is_insert = old is None or (operation == "PutItem" and not self.increased_compatibility)
        kind = "REMOVE" if new is None else "INSERT" if is_insert else "MODIFY"
        change = {"Keys": key, "SequenceNumber": str(shared), "StreamViewType": log.view}
        change["ApproximateCreationDateTime"] = int(time.time())
        images = {"OldImage": old, "NewImage": new}
        change |= {name: image for name, image in images.items() if image and name[:3].upper() in log.view}
        record = {"eventID": str(number), "eventName": kind, "eventVersion": "1.1", "dynamodb": change}
        record |= {"eventSource": "scylladb:alternator", "awsRegion": "datacenter1"}
        shard = self.shards[zlib.crc32(partition) % len(self.shards)]
        log.records.append((trio.current_time(), shard, record))

    def add_batch(self, changes, *, shares_numbers):
        batch = {} if shares_numbers else None
        for change in changes:
            self.add(*change, batch)

    def table_of(self, iterator):
        return self._find("id", iterator[1:].partition(":")[0]).name

    def _find(self, member, value):
        for log in self._logs.values():
            if log.view is not None and getattr(log, member) == value:
                return log
        raise not_found(f"Stream {value}")

    def _published(self, log, shard):
        now = trio.current_time()
        return [
            each for at, of, each in log.records if of == shard and now - KEPT_S < at <= now - self.delay_s
        ]

    async def ListStreams(self, request):
        name = request.get("TableName")
        if name is not None and name not in self._logs:
            raise not_found(f"Table {name}")
        logs = [log for log in self._logs.values() if log.view and name in (None, log.name)]
        if start := request.get("ExclusiveStartStreamArn"):
            logs = logs[logs.index(self._find("arn", start)) + 1 :]
        page = logs[: request.get("Limit", 100)]
        listed = [{"StreamArn": log.arn, "TableName": log.name, "StreamLabel": log.label} for log in page]
        return {"Streams": listed} | ({"LastEvaluatedStreamArn": page[-1].arn} if page != logs else {})

    async def DescribeStream(self, request):
        log = self._find("arn", request["StreamArn"])
        rest = [each for each in self.shards if each > request.get("ExclusiveStartShardId", "")]
        numbers = {"StartingSequenceNumber": "0"} | (
            {} if log.enabled else {"EndingSequenceNumber": "9" * 30}
        )
        described = {"StreamArn": log.arn, "TableName": log.name, "StreamViewType": log.view}
        described["StreamStatus"] = "ENABLED" if log.enabled else "DISABLED"
        described["Shards"] = [
            {"ShardId": id_, "SequenceNumberRange": numbers} for id_ in rest[:SHARDS_A_PAGE]
        ]
        if len(rest) > SHARDS_A_PAGE:
            described["LastEvaluatedShardId"] = rest[SHARDS_A_PAGE - 1]
        return {"StreamDescription": described}

    async def GetShardIterator(self, request):
        log, shard, kind = (
            self._find("arn", request["StreamArn"]),
            request["ShardId"],
            request["ShardIteratorType"],
        )
        if kind == "LATEST":  # it is as far in the past as the delay
            after = max(map(_number, self._published(log, shard)), default=0)
        else:
            after = int(request.get("SequenceNumber", 0)) - (kind == "AT_SEQUENCE_NUMBER")
        return {"ShardIterator": f"I{log.id}:{shard}:{after}"}

    async def GetRecords(self, request):
        if not request["ShardIterator"].startswith("I"):
            raise invalid("Invalid shard iterator")
        id_, shard, after = request["ShardIterator"][1:].split(":")
        log = self._find("id", id_)
        found = [each for each in self._published(log, shard) if _number(each) > int(after)]
        found.sort(key=_number)
        after = _number(found[: request.get("Limit", 1000)][-1]) if found else int(after)
        found = [each for each in found if _number(each) <= after]  # a batch is never divided
        if not log.enabled and not any(of == shard and _number(each) > after for _, of, each in log.records):
            return {"Records": found}
        return {"Records": found, "NextShardIterator": f"I{id_}:{shard}:{after}"}


def _number(record):
    return int(record["dynamodb"]["SequenceNumber"])
