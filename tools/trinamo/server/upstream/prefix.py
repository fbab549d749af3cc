"""Keeps a run's tables under a prefix that its clients do not see. They see no other tables either.

The prefix is random, so it stands in an answer only where we have put it. It is taken out of all of the text, which covers ARNs
and messages. Each reset changes it: the streams and the idempotency tokens of deleted tables outlast them.
"""

import hashlib
import re
from typing import Any, Final, NamedTuple

import orjson

from trinamo.base import Tree
from trinamo.model.requests.errors import ApiError, validation
from trinamo.server.upstream.answers import NOT_FOUND, ForwardedError, Send, tree_of
from trinamo.server.upstream.names import ARN, with_tables

_NAME: Final = re.compile(r"[a-zA-Z0-9_.-]{3,255}")
_TOKEN_SIZE_MAX: Final = 36  # DynamoDB: of a ClientRequestToken
ALTERNATOR_NAME_SIZE_MAX: Final = 192  # of a table; no known engine has a lower limit
_PAGE_MAX: Final = 100
_RESTARTS_MAX: Final = 10  # of one listing


class _Listing(NamedTuple):
    """The members of an operation that lists resources. Without `key`, pages are continued by a token."""

    elements: str
    start: str = "NextToken"
    last: str = "NextToken"
    limit: str = "MaxResults"
    key: str | None = None


def _keyed(elements: str, key: str) -> _Listing:
    return _Listing(elements, f"ExclusiveStart{key}", f"LastEvaluated{key}", "Limit", key)


_LISTINGS: Final = {
    "ListTables": _keyed("TableNames", "TableName"),
    "ListGlobalTables": _keyed("GlobalTables", "GlobalTableName"),
    "ListStreams": _keyed("Streams", "StreamArn"),
    "ListBackups": _keyed("BackupSummaries", "BackupArn"),
    "ListExports": _Listing("ExportSummaries"),
    "ListImports": _Listing("ImportSummaryList", limit="PageSize"),
    "ListContributorInsights": _Listing("ContributorInsightsSummaries"),
    "ListBulkOperations": _Listing("BulkOperationsSummaryList"),
}


class Prefix:
    """Performs operations with `send`, on the tables whose names begin with `prefix`."""

    def __init__(self, send: Send, prefix: str) -> None:
        self._send = send
        self.prefix = prefix
        self._encoded = prefix.encode()
        self._bulk_operations: set[str] = set()  # by ARN; their summaries name no table

    def __repr__(self) -> str:
        return f"<Prefix {self.prefix}>"

    async def send(self, operation: str, parameters: Tree) -> bytes:
        """This is a `Send`."""
        request = self._request(operation, parameters)
        try:
            if operation in _LISTINGS:
                return await self._list(operation, request, _LISTINGS[operation])
            answer = await self._send(operation, request)
            if operation == "StartBulkPutItems":
                started = tree_of(answer).get("BulkOperationDescription") or {}
                self._bulk_operations.add(str(started.get("BulkOperationArn")))
            if (
                operation == "DescribeStream"
            ):  # the ids of shards are opaque, although some have the table's name
                return re.sub(rb'(ShardId"\s*:\s*"[^"]*")|' + re.escape(self._encoded), rb"\1", answer)
            return answer.replace(self._encoded, b"")
        except ApiError as error:
            name = request.get("TableName") or ""
            is_long = len(name) > ALTERNATOR_NAME_SIZE_MAX >= len(name) - len(self.prefix)
            if operation == "CreateTable" and error.code == "ValidationException" and is_long:
                note = f"Trinamo adds a prefix of {len(self.prefix)} characters to the table name"
                raise validation(f"{str(error.message).replace(self.prefix, '')} ({note})") from None
            if self._encoded not in error.body():
                raise
            raise ForwardedError(error.status, error.body().replace(self._encoded, b"")) from None

    def _request(self, operation: str, parameters: Tree) -> Tree:
        request = with_tables(parameters, self._name)
        for member in ("Policy", "ResourcePolicy"):
            if isinstance(policy := request.get(member), str):
                request[member] = ARN.sub(lambda arn: arn[1] + self.prefix + arn[2], policy)
        for member in ("ClientRequestToken", "ClientToken"):
            if isinstance(token := request.get(member), str) and 0 < len(token) <= _TOKEN_SIZE_MAX:
                request[member] = hashlib.sha256(self._encoded + token.encode()).hexdigest()[:_TOKEN_SIZE_MAX]
        return request

    def _name(self, table: str) -> str:
        if (arn := ARN.match(table)) is not None:
            return arn[1] + self.prefix + table[arn.start(2) :]
        return self.prefix + table if _NAME.fullmatch(table) else table  # an invalid name stays invalid

    async def _list(self, operation: str, request: Tree, listing: _Listing) -> bytes:
        """Read all pages and make our own, since the engine's end at tables of others, in an order of its own."""
        start, limit = request.get(listing.start), request.get(listing.limit)
        if isinstance(start, str) and (operation != "ListTables" or _NAME.fullmatch(start)):
            del request[listing.start]  # the engine has the error for an invalid one
        if type(limit) is int and 1 <= limit <= _PAGE_MAX:
            del request[listing.limit]
        else:
            limit = _PAGE_MAX  # the engine has the error for an invalid one
        for _ in range(_RESTARTS_MAX):
            if (found := await self._read_pages(operation, dict(request), listing)) is not None:
                return orjson.dumps(_page(found, listing, start, limit))
        raise ApiError("ServiceUnavailable", "the upstream's tables change too fast to be listed", status=503)

    async def _read_pages(self, operation: str, request: Tree, listing: _Listing) -> list[Any] | None:
        """Return the elements that have the prefix, None if the listing was cut short."""
        found: list[Any] = []
        while True:
            page = tree_of(await self._send(operation, request))
            if operation == "ListTables" and not page.get("TableNames") and await self._is_gone(request):
                return None
            own = filter(self._is_own, page.get(listing.elements) or ())
            found += (orjson.loads(orjson.dumps(each).replace(self._encoded, b"")) for each in own)
            last = page.get(listing.last)
            if last is None or last == request.get(listing.start):
                return found
            request[listing.start] = last

    def _is_own(self, element: Any) -> bool:
        if isinstance(element, dict) and element.get("BulkOperationArn") in self._bulk_operations:
            return True
        return self._encoded in orjson.dumps(element)

    async def _is_gone(self, request: Tree) -> bool:
        """Whether the table after which a page begins was deleted. Alternator then ends the listing."""
        if (name := request.get("ExclusiveStartTableName")) is None:
            return False
        try:
            await self._send("DescribeTable", {"TableName": name})
        except ApiError as error:
            return error.code == NOT_FOUND
        return False


def _page(elements: list[Any], listing: _Listing, start: object, limit: int) -> Tree:
    if listing.key is None:
        keyed = [(f"{position:010}", each) for position, each in enumerate(elements)]
    else:
        keyed = [(each if isinstance(each, str) else each[listing.key], each) for each in elements]
    rest = sorted((pair for pair in keyed if start is None or pair[0] > str(start)), key=lambda pair: pair[0])
    last = {listing.last: rest[limit - 1][0]} if len(rest) > limit else {}
    return {listing.elements: [each for _, each in rest[:limit]], **last}
