"""`GET /_trinamo/past` and `GET /_trinamo/changes`: a table with point-in-time recovery as it was, and when it has changed.

Both read the histories of the partitions, and copy nothing. Their parameters are the texts of a query string.
"""

import math
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from itertools import groupby
from operator import itemgetter
from typing import Any, Final

import orjson

from trinamo.base import OperatingError, Tree
from trinamo.base.nesting import load_json
from trinamo.cluster import TableRecord
from trinamo.cluster.past import HistoryBounds, Past, PastItem, moment_of, read_bounds
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest, Route, Scope, Signer
from trinamo.gateway.database import StoredItem, Table, Unread
from trinamo.model.backups.backup_errors import ambiguous_time
from trinamo.model.backups.backups import Window
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.keys import encode_key_parameter
from trinamo.model.tables.specs import TableAddress, table_address
from trinamo.model.values.items import decode_item
from trinamo.model.values.validation import read_attributes
from trinamo.node.node import Node
from trinamo.partition.messages.history import ReadChanges, ReadChangeTimes
from trinamo.partition.state.history import AFTER_VERSIONS
from trinamo.server.control.live_cluster import LiveCluster, live_node
from trinamo.server.control.majority import majority_node

ITEMS_WANTED: Final = 100  # a page ends with the slice that gives it so many items,
SIZE_WANTED: Final = 1 << 20  # or so many bytes,
SLICES_MAX: Final = 50  # or when so many slices were searched for differences
INTERVALS: Final = 200  # into which `changes` divides its period
NEAR_MAX: Final = 250  # changes that it lists exactly at the end, and on each side of `at`
BURST_MAX: Final = 2_000  # changes
BURST_GAP_US: Final = 1_000_000

Query = Mapping[str, str]
Authorize = Callable[[Signer, str, str, Tree], Awaitable[None]]
"""Raises `ApiError` if policies deny a signer an operation in a Region, with these parameters."""


def past_routes(cluster: LiveCluster, region: str, authorize: Authorize) -> list[Route]:
    async def guarded(
        show: Callable[[LiveCluster, str, Query], Awaitable[Tree]], request: ControlRequest
    ) -> Tree:
        """The signer must be allowed to read the same items as they are now."""
        query = request.parameters
        if request.signer is not None and "table" in query:
            operation, key = ("GetItem", {"Key": _key(query)}) if "key" in query else ("Scan", {})
            with _one_line():
                _address(live_node(cluster), region, query)
                await authorize(request.signer, region, operation, {"TableName": query["table"], **key})
        return await show(cluster, region, query)

    return [
        Route(
            "GET",
            "past",
            partial(guarded, _show_past),
            Scope.OWN_ACCOUNT,
            "reading the past",
            summary="Returns a table as it was at a given time.",
        ),
        Route(
            "GET",
            "changes",
            partial(guarded, _show_changes),
            Scope.OWN_ACCOUNT,
            "reading the past",
            summary="Returns the times when a table changed.",
        ),
    ]


async def _show_past(cluster: LiveCluster, region: str, query: Query) -> Tree:
    """Return a page of items, each as it was at a time and as it is. Raises `BadControlRequest`."""
    _check_names("past", query, "at", "key", "changed", "after")
    with _one_line():
        source = await _Source.find(await majority_node(cluster, will_write=False), region, query)
        at = _time(query, "at", source.window.latest)
        if not source.window.has(at):
            earliest, latest, _ = source.window
            raise BadControlRequest(
                f"the table can be read at times from {earliest} to {latest}, not at {at}"
            )
        only_changed = query.get("changed") == "true"
        past, (rest, end) = source.past(source.moment(at), only_changed=only_changed), source.key_range(query)
        items: list[dict[str, Any]] = []
        size = 0
        for _ in range(SLICES_MAX):
            rows, following = await past.read(rest, end)
            for row, now in zip(rows, await source.read_present(rows), strict=True):
                then, present = row.item and decode_item(row.item), now and decode_item(now.item)
                if then != present or (then and not only_changed):
                    items.append({"then": then, "now": present})
                    size += row.size + (now.size if now else 0)
            if following is None or len(items) >= ITEMS_WANTED or size >= SIZE_WANTED:
                break
            rest = following
    return {"at": at, "items": items, "next": following and following.hex()}


async def _show_changes(cluster: LiveCluster, region: str, query: Query) -> Tree:
    """Return the window of a table, and the times at which it or one item has changed. Raises `BadControlRequest`."""
    _check_names("changes", query, "since", "key", "at")
    with _one_line():
        source = await _Source.find(await majority_node(cluster, will_write=False), region, query)
        earliest, latest, _ = source.window
        since = min(max(earliest, _time(query, "since", earliest)), latest)
        begin_us, end_us = source.timestamps_since(since)
        key = source.key_range(query)[0] if "key" in query else b""
        near = partial(source.near_changes, key)
        count = NEAR_MAX if "at" in query else BURST_MAX
        last = await near(begin_us, end_us + 1, count, last=True)
        exact = last[:NEAR_MAX]
        if "at" in query:
            at_us = source.timestamps_since(min(max(since, _time(query, "at", latest)), latest))[0]
            exact += await near(begin_us, at_us, NEAR_MAX, last=True)
            exact += await near(at_us, end_us + 1, NEAR_MAX, last=False)
        times = [time for time, _ in exact] + ([] if key else await source.table_changes(begin_us, end_us))
    timeline = live_node(cluster).router.timeline
    shown: Tree = {
        "earliest": earliest,
        "latest": latest,
        "changes": sorted({timeline.wall_of(time) / 1e6 for time in times}),
        "last": timeline.wall_of(last[0][0]) / 1e6 if last else None,
    }
    if last and "at" not in query:
        start = timeline.wall_of(_burst_start(last)) / 1e6
        shown |= {"burst": start, "changes": sorted({*shown["changes"], start})}
    return shown


def _burst_start(changes: list[tuple[int, int]]) -> int:
    """Return when the last burst of these changes began. They are the newest first.

    A burst has no pause and changes no item twice, so undoing it loses no earlier version of an item.
    """
    start, seen = changes[0][0], set[int]()
    for time, group in groupby(changes, itemgetter(0)):
        keys = {key for _, key in group}
        if start - time >= BURST_GAP_US or keys & seen:
            break
        start = time
        seen |= keys
    return start


class _Source:
    """A table with point-in-time recovery. Its window reaches to now in both modes."""

    def __init__(
        self, node: Node, table: Table, record: TableRecord, window: Window, bounds: HistoryBounds
    ) -> None:
        self._bounds = bounds
        self._node = node
        self._table = table
        self._record = record
        self.window = window

    @classmethod
    async def find(cls, node: Node, region: str, query: Query) -> _Source:
        address = _address(node, region, query)
        window = (await node.database.backups.describe_recovery(address)).window
        table = await node.database.tables.get(address)
        routes = node.view.routes.get(table.table_id)
        if window is None or routes is None or routes.record.history_since_us is None:
            raise BadControlRequest(
                f"the table {address.name!r} does not have point-in-time recovery enabled"
            )
        now = math.ceil(node.world.clock.wall() * 1000) / 1000
        bounds = await read_bounds(node.router, routes.record)
        return cls(node, table, routes.record, window._replace(latest=max(window.latest, now)), bounds)

    def moment(self, time: float) -> int:
        """Return the timestamp for a time of the window. Raises `ApiError`."""
        moment_us = moment_of(self._record, self._bounds, self._node.router.timeline, time)
        if moment_us is None:
            raise ambiguous_time(self._record.spec.name, time)
        return moment_us

    def timestamps_since(self, time: float) -> tuple[int, int]:
        """Return the first and the last timestamp of the period from a time until now."""
        timeline = self._node.router.timeline
        first = timeline.first_at(round(time * 1e6), self._record.history_since_us or 0)
        return first, timeline.issue(max(first, self._bounds.latest_us))

    def past(self, moment_us: int, *, only_changed: bool = False) -> Past:
        node = self._node
        return Past(
            node.world.clock, node.router, node.view, self._record, moment_us, only_changed=only_changed
        )

    def key_range(self, query: Query) -> tuple[bytes, bytes]:
        """Return the range of one `key`, or of all keys from `after` on."""
        if "key" not in query:
            try:
                return bytes.fromhex(query.get("after", "")), b""
            except ValueError:
                raise BadControlRequest('after must be the value of "next" in an earlier response') from None
        read = read_attributes(_key(query))
        if read.error is not None:
            raise BadControlRequest(read.error.text)
        start = encode_key_parameter(self._table.spec.keys, read.tree)
        return start, start + AFTER_VERSIONS

    async def read_present(self, rows: list[PastItem]) -> list[StoredItem | None]:
        items, keys = self._node.database.items, [row.key for row in rows]
        found = await items.get_many(self._table, keys, consistent=True) if keys else ()
        return [
            await items.get(self._table, key, consistent=True) if isinstance(each, Unread) else each
            for key, each in zip(keys, found, strict=True)
        ]

    async def near_changes(
        self, key: bytes, begin_us: int, end_us: int, count: int, *, last: bool
    ) -> list[tuple[int, int]]:
        """Return the first changes of a period, or its `last` ones backward, as `ReadChanges` does for one partition."""
        begin_us = max(begin_us, (self._record.history_since_us or 0) + 1)
        rows: list[tuple[int, int]] = []
        # The versions of an item stay behind in a split, so each partition may have some.
        for route in self._record.partitions if begin_us < end_us else ():
            request = ReadChanges(route.epoch, key, begin_us, end_us, count, last)
            rows += (await self._node.router.call(route, request)).rows
        return sorted(rows, reverse=last)[:count]

    async def table_changes(self, begin_us: int, end_us: int) -> list[int]:
        """Return the time of the first change in each of `INTERVALS` intervals that has one."""
        step_us = (end_us - begin_us) // INTERVALS + 1
        first: dict[int, int] = {}
        for route in self._record.partitions:
            request = ReadChangeTimes(route.epoch, begin_us, step_us, INTERVALS)
            for time in (await self._node.router.call(route, request)).times:
                interval = (time - begin_us) // step_us
                first[interval] = min(time, first.get(interval, time))
        return list(first.values())


def _address(node: Node, region: str, query: Query) -> TableAddress:
    """Return the table of a query. If that has an `account`, the table must belong to it."""
    namespace, account = node.database.backups.namespace, query.get("account")
    address = table_address(query["table"], account or DEFAULT_ACCOUNT, region)
    if account is not None and namespace(account, region) != namespace(address.account, region):
        raise BadControlRequest("the table belongs to another account")
    return address


def _key(query: Query) -> Tree:
    try:
        key = load_json(query["key"])
    except orjson.JSONDecodeError:
        key = None
    if not isinstance(key, dict) or not all(isinstance(value, dict) for value in key.values()):
        raise BadControlRequest('the key must be in DynamoDB JSON, such as {"id": {"S": "text"}}')
    return key


def _check_names(route: str, query: Query, *optional: str) -> None:
    if "table" not in query or query.keys() - {"table", "account", *optional}:
        raise BadControlRequest(f"{route} takes ?table=orders, and optionally {', '.join(optional)}")


def _time(query: Query, name: str, default: float) -> float:
    try:
        time = float(query.get(name, default))
    except ValueError:
        time = math.nan
    if not math.isfinite(time):
        raise BadControlRequest(f"{name} must be seconds since 1970, not {query[name]!r}")
    return time


@contextmanager
def _one_line() -> Iterator[None]:
    try:
        yield
    except ApiError as error:
        raise BadControlRequest(
            error.message or (error.members or {}).get("Message") or error.code
        ) from error
    except OperatingError as error:
        raise BadControlRequest(f"the past cannot be read: {error}") from error
