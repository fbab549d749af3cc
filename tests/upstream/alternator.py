"""A stand-in for ScyllaDB's Alternator: a Trinamo behind a layer that adds Alternator's differences.

It follows Alternator's source and documentation (2026.4.0-dev), and was not compared with a running server. Its messages are
its own, since clients must go by the name of an error. It has no TLS, and its vector search is exact and has no filters.
"""

import math
import re
import threading
from contextlib import asynccontextmanager, contextmanager, suppress
from copy import deepcopy

import orjson
import trio

from cluster.clusters import running
from trinamo.model.requests.errors import ApiError
from trinamo.model.values.sizes import item_size
from upstream import alternator_vectors as vectors
from upstream.alternator_roles import authenticate, authorize
from upstream.alternator_streams import DELAY_S, Streams, invalid, not_found
from upstream.relay import Relay

WITH_CAPACITY = ("GetItem", "PutItem", "UpdateItem", "DeleteItem", "BatchGetItem", "BatchWriteItem")
IGNORED = (
    "DeletionProtectionEnabled",
    "TableClass",
    "OnDemandThroughput",
    "WarmThroughput",
    "ResourcePolicy",
)
INDEXES = {"GlobalSecondaryIndexes": 221, "LocalSecondaryIndexes": 220}  # the longest names, with the table's
OF_INDEX = ("IndexName", "KeySchema", "Projection", "IndexStatus")
TAG = re.compile(r"[A-Za-z0-9\s+=._:/-]*")
ISOLATION = "system:write_isolation"
OWN_TAGS = (ISOLATION, "system:initial_tablets")
FORBIDDING = ("f", "forbid", "forbid_rmw")
ALWAYS_LWT = ("a", "always", "always_use_lwt")
ISOLATIONS = (
    *FORBIDDING,
    *ALWAYS_LWT,
    "o",
    "only_rmw_uses_lwt",
    "u",
    "unsafe",
    "unsafe_rmw",
)
READING_UPDATE = re.compile(
    r"[.\[]|[=+(-]\s*[#\w]+\b(?!\s*\()|\(.*,\s*[#\w]+\s*\)|\b(ADD|DELETE)\s", re.IGNORECASE
)
"""Matches an UpdateExpression with a nested path, an attribute as an operand, ADD or DELETE."""
EXPIRY_S = 86_400
WRONG_INDEX_KEY = re.compile(r"Index Key (.+?) Expected: (\w) Actual: (\w+)")


def arn_of(name):
    return f"arn:scylla:alternator:alternator_{name}:scylla:table/{name}"


class Alternator(Relay):
    """`ask` performs an operation as Alternator does. Its time is that of Trio, so a test can use a virtual clock.

    With `roles`, a `Role` by its name, requests over HTTP need a signature and grants. A test may change all settings at any time.
    """

    def __init__(self, engine, url, delay_s=DELAY_S, shards=8, roles=None, write_isolation="always_use_lwt"):
        super().__init__(engine, url)
        self.ask = self._perform
        self.streams = Streams(delay_s, shards)
        self.roles, self.write_isolation = roles, write_isolation
        self.overloaded_for = 0  # so many further requests over HTTP are shed
        self._vectors = {}  # the vector indexes of each table
        self._expiry = {}  # the TTL attribute of each table
        self._writing = trio.Lock()

    async def _exchange(self, first_line, headers, body):
        method, path, _ = first_line.split()
        if (method, path) != ("POST", "/"):
            pages = {"/": f"healthy: {headers['host']}".encode(), "/localnodes": b'["127.0.0.1"]'}
            page = pages.get(path.partition("?")[0]) if method == "GET" else None
            return (404, b'{"message": "Not found", "code": 404}') if page is None else (200, page)
        operation = headers.get("x-amz-target", "").partition(".")[2]
        try:
            if self.overloaded_for > 0:
                self.overloaded_for -= 1
                raise ApiError("RequestLimitExceeded", "too many requests are in flight")
            if self.roles is not None:
                name = authenticate(self.roles, headers, body)
                authorize(name, self.roles[name], operation, orjson.loads(body), self.streams)
            if operation == "DescribeEndpoints":
                endpoint = {"Address": headers["host"], "CachePeriodInMinutes": 1440}
                return 200, orjson.dumps({"Endpoints": [endpoint]})
            return 200, orjson.dumps(await self._respond(operation, body))
        except ApiError as error:
            kind = f"com.amazonaws.dynamodb.v20120810#{error.code}"
            return error.status, orjson.dumps(
                {"__type": kind, "message": error.message, **(error.members or {})}
            )

    async def _inner(self, operation, request):
        """Ask the Trinamo. Its errors keep their names, and lose DynamoDB's wording."""
        try:
            return await self.engine.ask(operation, request)
        except ApiError as error:
            message = (error.message or error.code).upper()
            if found := WRONG_INDEX_KEY.search(error.message or ""):
                message = found.expand(
                    r"Type mismatch: expected type \2 for GSI or LSI key attribute \1, got type \3"
                )
            raise ApiError(error.code, message, status=error.status, members=error.members) from None

    async def _perform(self, operation, request):
        method = getattr(self, f"_{operation}", None) or getattr(self.streams, operation, None)
        if method is None:
            raise ApiError("UnknownOperationException", f"Unsupported operation {operation}")
        names = [request.get("TableName", ""), *request.get("RequestItems", ())]
        if any(":" in name or len(name) > 192 for name in names):
            raise invalid("TableName must be 3 to 192 letters, digits and _.-")
        asked = request.get("ReturnConsumedCapacity", "TOTAL")
        if operation in WITH_CAPACITY and asked == "INDEXES":
            raise invalid("INDEXES consumed capacity is not supported")
        if operation in WITH_CAPACITY and asked != "TOTAL":
            raise invalid(f"Unknown consumed capacity {asked}")
        response = await method(deepcopy(request))
        if isinstance(response.get("ConsumedCapacity"), dict):
            response["ConsumedCapacity"] = {"CapacityUnits": response["ConsumedCapacity"]["CapacityUnits"]}
        return response

    # -- tables

    async def _CreateTable(self, request):
        if request.get("SSESpecification", {}).get("Enabled"):
            raise invalid("SSESpecification not supported")
        _check_tags(request.get("Tags", ()))
        for kind, size_max in INDEXES.items():
            for index in request.get(kind, ()):
                _prepare_index(request["TableName"], index, size_max)
        stream = request.pop("StreamSpecification", None)
        searched = [vectors.described(each) for each in request.pop("VectorIndexes", ())]
        kept = {name: value for name, value in request.items() if name not in IGNORED}
        created = (await self._inner("CreateTable", kept))["TableDescription"]
        self._vectors[created["TableName"]] = searched
        self.streams.create(created, stream)
        return {"TableDescription": self._described(created)}

    async def _DescribeTable(self, request):
        return {"Table": self._described((await self._inner("DescribeTable", request))["Table"])}

    async def _UpdateTable(self, request):
        for member in "ProvisionedThroughput", "ReplicaUpdates", "SSESpecification":
            if member in request:
                raise invalid(f"{member} not supported")
        name, updates = request["TableName"], request.get("GlobalSecondaryIndexUpdates", [])
        if len(updates) > 1 or any("Update" in each for each in updates):
            raise invalid("one GSI can be created or deleted")
        await self._inner("DescribeTable", {"TableName": name})
        if updates:
            if "Create" in updates[0]:
                _prepare_index(name, updates[0]["Create"], INDEXES["GlobalSecondaryIndexes"])
            members = "TableName", "AttributeDefinitions", "GlobalSecondaryIndexUpdates"
            await self._inner("UpdateTable", {each: request[each] for each in members if each in request})
        for update in request.get("VectorIndexUpdates", ()):
            self._vectors[name] = vectors.updated(self._vectors[name], update)
        if "StreamSpecification" in request:
            self.streams.change(name, request["StreamSpecification"])
        return {"TableDescription": (await self._DescribeTable({"TableName": name}))["Table"]}

    async def _DeleteTable(self, request):
        deleted = self._described((await self._inner("DeleteTable", request))["TableDescription"])
        self.streams.delete(request["TableName"])
        self._expiry.pop(request["TableName"], None)
        return {"TableDescription": deleted}

    async def _ListTables(self, request):
        names, start, limit = self.streams.tables[::-1], request.get("ExclusiveStartTableName"), 100
        if start is not None:
            names = names[names.index(start) + 1 :] if start in names else []
        page = names[: request.get("Limit", limit)]
        return {"TableNames": page} | ({"LastEvaluatedTableName": page[-1]} if page != names else {})

    def _described(self, table):
        name = table["TableName"]
        kept = "TableName", "TableId", "TableStatus", "KeySchema", "AttributeDefinitions", "CreationDateTime"
        described = {each: table[each] for each in (*kept, "ProvisionedThroughput") if each in table}
        described |= {"TableArn": arn_of(name), "TableSizeBytes": 1 << 20}  # an estimate from files
        described["BillingModeSummary"] = table.get("BillingModeSummary", {"BillingMode": "PROVISIONED"})
        for kind in INDEXES.keys() & table.keys():
            described[kind] = [
                {each: index[each] for each in OF_INDEX if each in index}
                | {"IndexArn": f"{arn_of(name)}/index/{index['IndexName']}"}
                | ({"Backfilling": True} if index.get("IndexStatus") == "CREATING" else {})
                for index in table[kind]
            ]
        if self._vectors.get(name):
            described["VectorIndexes"] = self._vectors[name]
        return described | self.streams.described(name)

    async def _DescribeContinuousBackups(self, request):
        await self._inner("DescribeTable", request)
        recovery = {"PointInTimeRecoveryDescription": {"PointInTimeRecoveryStatus": "DISABLED"}}
        return {"ContinuousBackupsDescription": {"ContinuousBackupsStatus": "DISABLED", **recovery}}

    # -- tags and TTL

    async def _by_arn(self, operation, request):
        name = request["ResourceArn"].rpartition("/")[2]
        if request["ResourceArn"] != arn_of(name):
            raise not_found(f"ResourceArn {request['ResourceArn']}")
        arn = (await self._inner("DescribeTable", {"TableName": name}))["Table"]["TableArn"]
        return await self._inner(operation, request | {"ResourceArn": arn})

    async def _TagResource(self, request):
        _check_tags(request["Tags"])
        return await self._by_arn("TagResource", request)

    async def _UntagResource(self, request):
        return await self._by_arn("UntagResource", request)

    async def _ListTagsOfResource(self, request):
        return await self._by_arn("ListTagsOfResource", request)

    async def _UpdateTimeToLive(self, request):
        name, setting = request["TableName"], request["TimeToLiveSpecification"]
        await self._inner("DescribeTable", {"TableName": name})
        self._expiry[name] = setting["AttributeName"] if setting["Enabled"] else None
        return {"TimeToLiveSpecification": setting}

    async def _DescribeTimeToLive(self, request):
        await self._inner("DescribeTable", request)
        attribute = self._expiry.get(request["TableName"])
        on = {"TimeToLiveStatus": "ENABLED", "AttributeName": attribute}
        return {"TimeToLiveDescription": on if attribute else {"TimeToLiveStatus": "DISABLED"}}

    async def expire_daily(self):
        while True:
            await trio.sleep(EXPIRY_S)
            for name, attribute in list(self._expiry.items()):
                for item in (await self._inner("Scan", {"TableName": name}))["Items"]:
                    if float(item.get(attribute, {}).get("N", "inf")) <= self.engine.wall_clock.now():
                        await self._DeleteItem({"TableName": name, "Key": self.streams.key_of(name, item)})

    # -- items

    async def _GetItem(self, request):
        return await self._inner("GetItem", request)

    async def _BatchGetItem(self, request):
        return await self._inner("BatchGetItem", request)

    async def _Query(self, request):
        if "VectorSearch" not in request:
            return await self._inner("Query", request | {"ReturnConsumedCapacity": "NONE"})
        name = request["TableName"]
        items = (await self._inner("Scan", {"TableName": name}))["Items"]
        found = vectors.nearest(self._vectors[name], request, items)
        if request.get("Select") != "ALL_ATTRIBUTES":
            found = [self.streams.key_of(name, item) for item in found]
        return {"Items": found, "Count": len(found), "ScannedCount": len(found)}

    async def _Scan(self, request):
        """The partitions come in another order: the second half of them is first."""
        request["ReturnConsumedCapacity"] = "NONE"
        if "TotalSegments" in request:
            return await self._inner(
                "Scan", request | {"Segment": request["TotalSegments"] - 1 - request["Segment"]}
            )
        try:
            first = await self._inner("Scan", request | {"Segment": 1, "TotalSegments": 2})
        except ApiError:  # the start key is in the other half
            return await self._inner("Scan", request | {"Segment": 0, "TotalSegments": 2})
        if "LastEvaluatedKey" in first:
            return first
        request.pop("ExclusiveStartKey", None)
        if "Limit" in request:
            request["Limit"] -= first["ScannedCount"]
        rest = await self._inner("Scan", request | {"Segment": 0, "TotalSegments": 2})
        return rest | {name: first[name] + rest[name] for name in first}

    async def _write(self, operation, request, record=None):
        reads = _reads_its_item(request)
        if reads and await self._isolation_of(request["TableName"]) in FORBIDDING:
            raise invalid("the write isolation 'forbid_rmw' rejects a write that must read its item")
        size = item_size(request.get("Item", {}))
        response = await self._write_and_record(operation, request, record or self.streams.add)
        if (
            "ConsumedCapacity" in response and not reads and operation != "UpdateItem"
        ):  # the old item is unknown
            response["ConsumedCapacity"] = {"CapacityUnits": float(max(1, math.ceil(size / 1024)))}
        return response

    async def _isolation_of(self, name):
        tags = (await self._ListTagsOfResource({"ResourceArn": arn_of(name)}))["Tags"]
        return next((tag["Value"] for tag in tags if tag["Key"] == ISOLATION), self.write_isolation)

    async def _write_and_record(self, operation, request, record):
        name = request["TableName"]
        if not self.streams.is_enabled(name):
            return await self._inner(operation, request)
        async with self._writing:
            read = {
                "TableName": name,
                "Key": self.streams.key_of(name, request.get("Item") or request["Key"]),
            }
            old = await self._inner("GetItem", read)
            response = await self._inner(operation, request)
            new = await self._inner("GetItem", read)
            record(name, operation, read["Key"], old.get("Item"), new.get("Item"))
        return response

    async def _PutItem(self, request):
        return await self._write("PutItem", request)

    async def _UpdateItem(self, request):
        return await self._write("UpdateItem", request)

    async def _DeleteItem(self, request):
        return await self._write("DeleteItem", request)

    async def _BatchWriteItem(self, request):
        if sum(map(len, request["RequestItems"].values())) > 100:
            raise invalid("too many items in a batch")
        consumed = []
        for name, writes in request["RequestItems"].items():
            units = await self._write_batch(name, writes)
            consumed.append({"TableName": name, "CapacityUnits": units})
        return {"UnprocessedItems": {}} | (
            {"ConsumedCapacity": consumed} if "ReturnConsumedCapacity" in request else {}
        )

    async def _write_batch(self, name, writes):
        """Return the consumed units. The records of the writes are published together."""
        shares_numbers = await self._isolation_of(name) in ALWAYS_LWT
        singles = [
            (kind.replace("Request", "Item"), members) for write in writes for kind, members in write.items()
        ]
        if name in self.streams.tables:
            keys = {str(self.streams.key_of(name, each.get("Item") or each["Key"])) for _, each in singles}
            if len(keys) < len(singles):
                raise invalid("a batch has the same key twice")
        units, changes = 0, []
        try:
            for operation, members in singles:
                single = {"TableName": name, "ReturnConsumedCapacity": "TOTAL", **members}
                response = await self._write(operation, single, lambda *change: changes.append(change))
                units += response["ConsumedCapacity"]["CapacityUnits"]
        finally:
            self.streams.add_batch(changes, shares_numbers=shares_numbers)
        return units


def _reads_its_item(write):
    legacy = write.get("AttributeUpdates", {}).values()
    return bool(
        write.get("ConditionExpression")
        or write.get("Expected")
        or write.get("ReturnValues", "NONE") not in ("NONE", "UPDATED_NEW")
        or READING_UPDATE.search(write.get("UpdateExpression", ""))
        or any(each.get("Action", "PUT") != "PUT" and "Value" in each for each in legacy)
    )


def _check_tags(tags):
    for tag in tags:
        is_reserved = tag["Key"].startswith("system:") and tag["Key"] not in OWN_TAGS
        if is_reserved or not TAG.fullmatch(tag["Key"] + tag["Value"]):
            raise invalid("a tag has an invalid character or a reserved key")
        if tag["Key"] == ISOLATION and tag["Value"] not in ISOLATIONS:
            raise invalid(f"{tag['Value']} is no write isolation")


def _prepare_index(table, index, size_max):
    roles = [each["KeyType"] for each in index["KeySchema"]]
    if len(roles) > len(set(roles)) or len(table + index["IndexName"]) > size_max:
        raise invalid("the key or the name of an index is too long")
    index["Projection"] = {"ProjectionType": "ALL"}


@asynccontextmanager
async def alternator(**settings):
    """Yield an `Alternator` on loopback."""
    async with running(nodes=1, shared=True) as engine, trio.open_nursery() as nursery:
        [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
        stand_in = Alternator(engine, f"http://127.0.0.1:{listener.socket.getsockname()[1]}", **settings)
        await nursery.start(trio.serve_listeners, stand_in.serve, [listener])
        nursery.start_soon(stand_in.expire_daily)
        yield stand_in
        nursery.cancel_scope.cancel()


@contextmanager
def alternator_in_thread(**settings):
    """Yield an `Alternator` for other processes. `request` is its blocking `ask`. By default its streams have no delay."""
    ready, found = threading.Event(), []

    async def serve():
        try:
            async with alternator(**{"delay_s": 0, **settings}) as stand_in:
                found.extend([stand_in, trio.lowlevel.current_trio_token(), trio.Event()])
                ready.set()
                await found[2].wait()
        finally:
            ready.set()

    thread = threading.Thread(target=trio.run, args=(serve,))
    thread.start()
    ready.wait()
    stand_in, token, ended = found
    stand_in.request = lambda *words: trio.from_thread.run(stand_in.ask, *words, trio_token=token)
    try:
        yield stand_in
    finally:
        with suppress(trio.RunFinishedError):
            token.run_sync_soon(ended.set)
        thread.join()
