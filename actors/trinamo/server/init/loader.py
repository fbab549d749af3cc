"""Creates initial tables and items: those of `--init`, before the cluster is ready, and those of a test's mark.

1. A table that already exists is not changed and gets no items, to keep the user's changes since
   the first start. So if a start is killed while it writes items, the remaining ones are never written.
2. Tables and items are written with the operations of the API, and have the same errors. They are never throttled.
"""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from copy import deepcopy
from typing import Any, Final

import attrs
import orjson

from trinamo.base.text import printable
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.limits import BATCH_WRITES_MAX
from trinamo.model.requests.operations import AUTO_SCALING, service_of
from trinamo.server.init.declarations.settings import LATEST_STREAM
from trinamo.server.init.initial_data import InitialTable, tell
from trinamo.world import Clock

Perform = Callable[[ApiRequest], Awaitable[bytes | ApiError]]
"""Performs a request: `trinamo.server.service.cluster.Cluster.handle`."""

TABLE_WAIT_S: Final = 30.0  # the maximum time for a table to become ACTIVE, and for its unprocessed items
POLL_INTERVAL_S: Final = 0.02

_EXISTS: Final = "ResourceInUseException"
_UNKNOWN: Final = "UnknownOperationException"


@attrs.frozen(eq=False)
class InitialLoader:
    """Creates initial tables in the default account. `region` is that of tables which name none."""

    perform: Perform
    clock: Clock
    region: str

    async def load(self, tables: Sequence[InitialTable]) -> list[str]:
        """Create all tables with their items, and return a line about each. Raises `ValueError` with one line."""
        regions: dict[tuple[str, str], list[str]] = {}
        for table in tables:
            region = table.region or self.region
            try:
                created = await attrs.evolve(self, region=region)._load(table)
            except ApiError as error:
                reason = " ".join(str(error).split())
                raise ValueError(printable(f"{table.source}: table {table.name}: {reason}")) from error
            count = len(table.items)
            items = f" with {count:,} item{'s' * (count != 1)}" if count else ""
            words = (
                (f"created table {table.name}", items)
                if created
                else (f"table {table.name} exists", ", and is not changed")
            )
            regions.setdefault(words, []).append(region)
        return [f"{before} in {' and in '.join(each)}{after}" for (before, after), each in regions.items()]

    async def _load(self, table: InitialTable) -> bool:
        if not await self._create(table):
            return False
        await self._fill(table)
        for operation, request in table.updates:
            parameters = deepcopy(request)
            if parameters.get("ResourceArn") == LATEST_STREAM:
                described = await self._ask("DescribeTable", {"TableName": table.name})
                parameters["ResourceArn"] = described["Table"].get(LATEST_STREAM)
            try:
                await self._ask(operation, parameters)
            except ApiError as error:
                if error.code != _UNKNOWN or service_of(operation) != AUTO_SCALING:
                    raise
                tell(
                    [
                        f"{table.source}: the server has no auto scaling; that of table {table.name} is left out"
                    ]
                )
                break  # only auto scaling follows
        return True

    async def _create(self, table: InitialTable) -> bool:
        """Create a table and wait until it is ACTIVE. Return False if it already existed."""
        try:
            await self._ask("CreateTable", deepcopy(table.creation))
        except ApiError as error:
            if error.code == _EXISTS:
                return False
            raise
        deadline = self.clock.monotonic() + TABLE_WAIT_S
        while not await self._is_active(table.name):
            await self._pause(deadline, table, "does not become ACTIVE")
        return True

    async def _is_active(self, name: str) -> bool:
        try:
            described = await self._ask("DescribeTable", {"TableName": name})
        except ApiError as error:
            if error.code != "ResourceNotFoundException":
                raise
            return False  # DynamoDB itself, as an upstream, may not describe a new table at once
        return bool(described["Table"]["TableStatus"] == "ACTIVE")

    async def _fill(self, table: InitialTable) -> None:
        for writes in _batches(table.items):
            deadline = self.clock.monotonic() + TABLE_WAIT_S
            while writes := await self._write(table.name, writes):
                await self._pause(deadline, table, "does not take its items")

    async def _write(self, name: str, writes: list[dict[str, Any]]) -> list[dict[str, Any]]:
        """Write items, and return the writes that were not processed."""
        answer = await self._ask("BatchWriteItem", {"RequestItems": {name: writes}})
        left: list[dict[str, Any]] = answer.get("UnprocessedItems", {}).get(name, [])
        return left

    async def _pause(self, deadline: float, table: InitialTable, failure: str) -> None:
        now = self.clock.monotonic()
        if now >= deadline:
            raise ValueError(f"{table.source}: table {table.name} {failure}")
        await self.clock.sleep_until(now + POLL_INTERVAL_S)

    async def _ask(self, operation: str, parameters: dict[str, Any]) -> dict[str, Any]:
        request = ApiRequest(
            operation, service_of(operation), parameters, DEFAULT_ACCOUNT, self.region, background=True
        )
        answer = await self.perform(request)
        if isinstance(answer, ApiError):
            raise answer
        tree: dict[str, Any] = orjson.loads(answer) if answer else {}  # TagResource answers with no body
        return tree


def _batches(items: Sequence[dict[str, Any]]) -> Iterator[list[dict[str, Any]]]:
    """Yield writes with copies of the items: BatchWriteItem empties them, and several tables may have the same ones."""
    for start in range(0, len(items), BATCH_WRITES_MAX):
        yield [{"PutRequest": {"Item": dict(item)}} for item in items[start : start + BATCH_WRITES_MAX]]
