"""Gives the tables and streams of any engine ARNs in AWS's form, so that policies, guards and prefixes can read them.

An engine's own ARNs and shard iterators are opaque. Alternator, for example, calls the table `orders`
`arn:scylla:alternator:alternator_orders:scylla:table/orders`.

1. An ARN that already has AWS's form is not changed, and neither is an iterator that begins with the ARN of its stream.
2. Any other ARN is replaced, using the TableName beside it. To translate it back, the engine is asked for the table or its
   streams. So the replacement stays valid when Trinamo restarts.
3. Any other iterator is wrapped: `STREAM_ARN|wrapped|SIGNATURE|ITERATOR`. Policies trust the ARN, so it is signed together
   with the iterator. After a restart the signature fails, and the iterator counts as expired.
"""

import base64
import hashlib
import hmac
import re
from typing import Final

import orjson

from trinamo.access.operations import Trait, operations_with, row_of
from trinamo.base import Tree
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.model.requests.arns import make_arn
from trinamo.model.requests.errors import ApiError, expired_iterator, validation
from trinamo.server.upstream.answers import NOT_FOUND, Send, tree_of
from trinamo.server.upstream.names import accesses_of, with_tables
from trinamo.world import system_random

STREAMS_MAX: Final = 10_000  # that are remembered; the engine is asked again for others

_AWS: Final = re.compile(r"arn:aws[a-z-]*:dynamodb:[^:/]*:[^:/]*:table/([a-zA-Z0-9_.-]+)(/stream/[^/|]+)?")
_LABEL: Final = re.compile(r"[0-9][0-9T:.-]{0,63}")
_WRAPPED: Final = "|wrapped|"
_MEMBERS: Final = ("TableName", "ResourceArn", "StreamArn", "ExclusiveStartStreamArn")
_IN_PARTS: Final = frozenset(name for name in operations_with(Trait.ITEMS) if row_of(name).member is None)
_KEYED_BY_TABLE: Final = ("BatchGetItem", "BatchWriteItem")  # one name would replace the other
_BY_TABLE: Final = ("Responses", "UnprocessedKeys", "UnprocessedItems")  # in the response to a batch
_OF_STREAMS: Final = ("ListStreams", "DescribeStream", "GetShardIterator")
_DESCRIPTIONS: Final = {
    "DescribeTable": "Table",
    **dict.fromkeys(("CreateTable", "UpdateTable", "DeleteTable"), "TableDescription"),
}


class Arns:
    """Performs operations with `send`, and translates their ARNs and shard iterators."""

    def __init__(self, send: Send, region: str) -> None:
        self._send = send
        self._head = make_arn("dynamodb", region, DEFAULT_ACCOUNT, "table/")
        self._key = system_random().getrandbits(256).to_bytes(32)
        self._streams: dict[str, str] = {}  # the engine's ARN by `NAME/stream/LABEL`
        self._is_foreign: bool | None = None  # None until the engine has described a table or a stream
        self.is_alternator = False
        """Whether a response has shown that the engine is ScyllaDB's Alternator."""

    def __repr__(self) -> str:
        return f"<Arns foreign={self._is_foreign} streams={len(self._streams)}>"

    async def send(self, operation: str, parameters: Tree) -> bytes:
        """This is a `Send`."""
        if operation == "GetRecords":
            return await self._get_records(parameters)
        if operation in _IN_PARTS and self._is_foreign is not False:
            return await self._send_parts(operation, parameters)
        request = parameters
        for member in _MEMBERS:
            if isinstance(arn := parameters.get(member), str) and (found := _AWS.fullmatch(arn)):
                request = request | {member: await self._theirs(member, found)}
        answer = await self._send(operation, request)
        if operation not in _DESCRIPTIONS and operation not in _OF_STREAMS:
            return answer
        tree = tree_of(answer)
        if operation in _DESCRIPTIONS:
            self._translate_table(tree.get(_DESCRIPTIONS[operation]) or {})
        elif operation == "ListStreams":
            self._translate_listing(tree)
        elif operation == "DescribeStream":
            self._translate_stream(tree.get("StreamDescription") or {})
        elif isinstance(iterator := tree.get("ShardIterator"), str):
            stream = str(parameters.get("StreamArn"))
            if not iterator.startswith(f"{stream}|") or _WRAPPED in iterator:
                tree["ShardIterator"] = self._wrap(stream, iterator)
        return answer if tree == tree_of(answer) else orjson.dumps(tree)

    # -- responses --------------------------------------------------------------------------------------------

    def _translate_table(self, table: Tree) -> None:
        name, arn = table.get("TableName"), table.get("TableArn")
        if not isinstance(name, str):
            return
        if isinstance(arn, str) and self._needs_translation(name, arn):
            table["TableArn"] = ours = self._head + name
            for kind in "GlobalSecondaryIndexes", "LocalSecondaryIndexes", "VectorIndexes":
                for index in table.get(kind) or ():
                    if "IndexArn" in index:
                        index["IndexArn"] = f"{ours}/index/{index.get('IndexName')}"
        self._translate_stream(table, "LatestStreamArn")

    def _translate_listing(self, page: Tree) -> None:
        last = page.get("LastEvaluatedStreamArn")
        for stream in page.get("Streams") or ():
            is_last = last is not None and stream.get("StreamArn") == last
            self._translate_stream(stream)
            if is_last:
                page["LastEvaluatedStreamArn"] = stream["StreamArn"]

    def _translate_stream(self, described: Tree, member: str = "StreamArn") -> None:
        name, arn = described.get("TableName"), described.get(member)
        if isinstance(name, str) and isinstance(arn, str) and self._needs_translation(name, arn):
            if len(self._streams) >= STREAMS_MAX:
                del self._streams[next(iter(self._streams))]
            resource = f"{name}/stream/{_label_of(arn)}"
            self._streams[resource] = arn
            described[member] = self._head + resource

    def _needs_translation(self, name: str, arn: str) -> bool:
        found = _AWS.fullmatch(arn)
        is_foreign = found is None or found[1] != name
        self._is_foreign = self._is_foreign or is_foreign
        self.is_alternator |= arn.startswith("arn:scylla:") or "_scylla_cdc_log/" in arn
        return is_foreign

    # -- requests ---------------------------------------------------------------------------------------------

    async def _send_parts(self, operation: str, parameters: Tree) -> bytes:
        """Send a batch, a transaction or a statement. An ARN in it must mean the same table as in the guard's DescribeTable."""
        given = dict.fromkeys(part.name for part in accesses_of(operation, parameters))
        names = {
            table: name
            for table in given
            if (found := _AWS.fullmatch(table)) and (name := await self._theirs("TableName", found)) != table
        }
        if not names:
            return await self._send(operation, parameters)
        if operation in _KEYED_BY_TABLE and len({names.get(name, name) for name in given}) < len(given):
            raise validation("Trinamo has not forwarded this request, since it names one table in two ways")
        request = with_tables(parameters, lambda table: names.get(table, table))
        tree, arns = tree_of(await self._send(operation, request)), {name: arn for arn, name in names.items()}
        for member in _BY_TABLE:
            if isinstance(tables := tree.get(member), dict):
                tree[member] = {arns.get(name, name): each for name, each in tables.items()}
        return orjson.dumps(tree)

    async def _theirs(self, member: str, arn: re.Match[str]) -> str:
        """Return what the engine understands in place of an ARN in AWS's form. Raises `ApiError`."""
        name, stream = arn[1], arn[2]
        if self._is_foreign is None and arn[0].startswith(self._head):  # it may be from before a restart
            await self._probe(name)
        if not self._is_foreign:
            return arn[0]
        if member == "TableName":
            return arn[0] if stream else name
        if stream:
            return await self._find_stream(name, name + stream) or arn[0]
        described = tree_of(await self._send("DescribeTable", {"TableName": name})).get("Table") or {}
        return str(described.get("TableArn", arn[0]))

    async def _probe(self, name: str) -> None:
        try:
            await self.send("DescribeTable", {"TableName": name})
        except ApiError as error:
            if error.status >= 500:  # otherwise the request itself has the right error
                raise

    async def _find_stream(self, name: str, resource: str) -> str | None:
        """Return the engine's ARN of a stream, None if that has AWS's form. Raises `ApiError`."""
        request: Tree = {"TableName": name}
        while resource not in self._streams:
            page = tree_of(await self._send("ListStreams", request))
            last = page.get("LastEvaluatedStreamArn")
            self._translate_listing(page)
            if resource in self._streams:
                break
            if any(str(each.get("StreamArn")).endswith(f"/{resource}") for each in page.get("Streams") or ()):
                return None
            if last in (None, request.get("ExclusiveStartStreamArn")):
                raise ApiError(NOT_FOUND, f"Requested resource not found: Stream: {self._head}{resource}")
            request["ExclusiveStartStreamArn"] = last
        return self._streams[resource]

    # -- iterators --------------------------------------------------------------------------------------------

    async def _get_records(self, parameters: Tree) -> bytes:
        given = parameters.get("ShardIterator")
        if not isinstance(given, str) or _WRAPPED not in given:
            return await self._send("GetRecords", parameters)
        stream, encoded = given.partition(_WRAPPED)[0], given.rpartition("|")[2]
        if not hmac.compare_digest(_bytes(self._signed(stream, encoded)), _bytes(given)):
            raise expired_iterator()
        iterator = base64.b64decode(encoded).decode()
        page = tree_of(await self._send("GetRecords", parameters | {"ShardIterator": iterator}))
        if isinstance(following := page.get("NextShardIterator"), str):
            page["NextShardIterator"] = self._wrap(stream, following)
        return orjson.dumps(page)

    def _wrap(self, stream: str, iterator: str) -> str:
        # In base64, since a prefix is taken out of all the text of a response.
        return self._signed(stream, base64.b64encode(iterator.encode()).decode())

    def _signed(self, stream: str, encoded: str) -> str:
        signature = hmac.new(self._key, _bytes(f"{stream}|{encoded}"), "sha256").hexdigest()[:32]
        return f"{stream}{_WRAPPED}{signature}|{encoded}"


def _bytes(text: str) -> bytes:
    return text.encode(errors="surrogatepass")


def _label_of(arn: str) -> str:
    """Return the label for a stream. It depends only on the ARN, since not every response has a StreamLabel."""
    end = arn.rpartition("/")[2]
    return end if _LABEL.fullmatch(end) else str(int.from_bytes(hashlib.sha256(_bytes(arn)).digest()[:8]))
