"""One run of a backfill: it reads a page of each segment, plans all of their items, and then updates them in parallel."""

import functools
import inspect
import logging
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any, Final

import anyio
import attrs

from trinamo.client.backfill.described import DescribedTable
from trinamo.client.backfill.edits import Editor, Refused
from trinamo.client.backfill.plans import Plan, Planner
from trinamo.client.backfill.report import Backfill, BackfillIncomplete, BackfillItem
from trinamo.client.calls.caller import Caller, with_retries
from trinamo.client.calls.pace import STALL_S, THROTTLED_MAX_S, Backoff, Pace
from trinamo.client.codec.plain import from_item
from trinamo.client.environment import Rng
from trinamo.client.errors import (
    ConditionalCheckFailed,
    ItemCollectionTooLarge,
    OutcomeUnknown,
    Throttled,
    TransactionConflict,
    ValidationError,
    name_tables,
)
from trinamo.client.results import Portion, Reading, Results, check_bounds
from trinamo.client.retries import Attempts, Policy
from trinamo.model.requests.errors import ApiError
from trinamo.model.values.items import Item

LANES: Final = 32  # concurrent updates
EXAMPLES_MAX: Final = 3
FAILURES_MAX: Final = 100
_CONFLICTS: Final = Policy(tries_max=40, pause_s=0.005, pause_s_max=1.0)  # about 15 s for one item


@attrs.frozen(kw_only=True)
class Options:
    """The arguments that tables and entities share. Raises `ValueError` and `TypeError`."""

    changes: Any
    dry_run: bool
    rate: float | None
    segments: int
    on_progress: Callable[[Backfill], object] | None

    def __attrs_post_init__(self) -> None:
        check_bounds(None, None, self.segments)
        if self.rate is not None and not self.rate > 0:
            raise ValueError(f"a rate must be above 0, not {self.rate}")
        if inspect.iscoroutinefunction(self.changes) or inspect.iscoroutinefunction(self.on_progress):
            raise TypeError("a backfill calls plain functions: write def, not async def")


async def backfill(
    client: Caller, scan: Mapping[str, Any], editor: Callable[[Collection[str]], Editor], options: Options
) -> Backfill:
    """Change the items that the request `scan` finds. `editor` gets the attributes of the primary key."""
    response = await client.call("DescribeTable", {"TableName": scan["TableName"]})
    table = DescribedTable(response["Table"])
    try:
        result = await _Run(client, scan, table, Planner(table, editor(table.key), scan), options).run()
    except Refused as refused:
        raise ValueError(f"{str(refused).rstrip(';.')}. Nothing was written") from None
    if result.failures and not options.dry_run:
        incomplete = BackfillIncomplete(result)
        name_tables(incomplete, [scan["TableName"]])
        raise incomplete
    return result


class _Run:
    def __init__(
        self,
        client: Caller,
        scan: Mapping[str, Any],
        table: DescribedTable,
        planner: Planner,
        options: Options,
    ) -> None:
        self._client = with_retries(client, _RaisingThrottles(**attrs.asdict(client.retries)))
        self._environment = environment = client.environment
        self._scan = scan
        self._table = table
        self._planner = planner
        self._options = options
        self._read_pace, self._write_pace = Pace(environment, options.rate), Pace(environment, options.rate)
        self._read_backoff = Backoff(environment, self._tell_of_stall)
        self._write_backoff = Backoff(environment, self._tell_of_stall)
        self._has_told_of_stall = False
        self._result = Backfill(options.dry_run)
        self._has_written = False

    async def run(self) -> Backfill:
        options, result = self._options, self._result
        reading: Reading[Item] = Reading(
            fetch=self._fetch, make=dict, segments=options.segments, page_size=self._read_pace.page_items
        )
        async for page in Results(reading, reading, None).pages():
            plans = list(filter(None, map(self._plan, page.items)))
            if options.dry_run:
                for plan in plans:
                    result.write_units += self._table.write_units(plan.old, plan.new)
                    self._count(plan)
            elif plans:
                self._has_written = True
                await self._update_all(iter(plans), min(LANES, len(plans)))
            result.scanned += page.scanned
            if options.on_progress is not None:
                options.on_progress(attrs.evolve(result))
        return result

    async def _fetch(self, at: Item | None, segment: int, limit: int | None, _wanted: int | None) -> Portion:
        request = {**self._scan, "Limit": limit, "Segment": segment, "TotalSegments": self._options.segments}
        page = await self._read("Scan", request | ({"ExclusiveStartKey": at} if at else {}))
        return Portion(page["Items"], page.get("LastEvaluatedKey", True), page["Count"], page["ScannedCount"])

    def _plan(self, item: Item) -> Plan | None:
        try:
            return self._planner.plan(item)
        except Exception as error:  # the program's function may raise anything
            if isinstance(error, Refused) and not self._has_written:
                raise
            self._fail(item, _reason(error))
            return None

    async def _update_all(self, plans: Iterator[Plan], lanes: int) -> None:
        errors: list[Exception] = []

        async def update_some() -> None:
            try:
                for plan in plans:
                    await self._update(plan)
            except Exception as error:  # noqa: BLE001 - raised below: users expect one error, not a group
                errors.append(error)
                tasks.cancel_scope.cancel()

        async with anyio.create_task_group() as tasks:
            for _ in range(lanes):
                tasks.start_soon(update_some)
        if errors:
            raise errors[0]

    async def _update(self, plan: Plan) -> None:
        in_doubt: Plan | None = None
        tries = 0
        while True:
            try:
                response = await self._write(plan)
            except (ValidationError, ItemCollectionTooLarge, TransactionConflict) as error:
                return self._fail(plan.key, error.message)
            except ConditionalCheckFailed:
                reason = "other writes kept changing the attributes that the change needs"
            except OutcomeUnknown as error:
                in_doubt, reason = plan, str(error)
            else:
                return self._check_unseen(plan, response.get("Attributes", plan.old))
            tries += 1
            if (pause := _CONFLICTS.pause(tries, self._environment.rng)) is None:
                return self._fail(plan.key, reason)
            await self._environment.sleep(pause)
            item = (await self._read("GetItem", {"Key": plan.key, "ConsistentRead": True})).get("Item")
            failed = self._result.failed
            if item is None or (again := self._plan(item)) is None:
                if in_doubt is not None and item is not None and failed == self._result.failed:
                    self._result.write_units += self._table.write_units(in_doubt.old, in_doubt.new)
                    self._count(in_doubt)
                return None
            plan = again

    def _check_unseen(self, plan: Plan, replaced: Item) -> None:
        """Count an update, and list it if it has missed a write that its condition could not cover."""
        if replaced != plan.old:
            try:
                right = self._planner.plan(replaced)
            except Exception:  # noqa: BLE001 - the program's function may raise anything
                right = None
            if right is None or right.written != plan.written:
                missed = [
                    name for name in {**plan.old, **replaced} if plan.old.get(name) != replaced.get(name)
                ]
                reason = (
                    f"it was changed without regard to a new value of {', '.join(missed)}: check this item"
                )
                self._result.doubtful += 1
                self._list(plan.key, reason)
        self._count(plan)

    async def _read(self, operation: str, request: Mapping[str, Any]) -> dict[str, Any]:
        response, units = await self._send(self._read_backoff, operation, request)
        self._result.read_units += units
        await self._read_pace.take(units or 1)
        return response

    async def _write(self, plan: Plan) -> dict[str, Any]:
        await self._write_pace.take(1)
        response, units = await self._send(self._write_backoff, "UpdateItem", plan.request())
        self._result.write_units += units
        return response

    async def _send(
        self, backoff: Backoff, operation: str, request: Mapping[str, Any]
    ) -> tuple[dict[str, Any], float]:
        request = {**request, "TableName": self._scan["TableName"], "ReturnConsumedCapacity": "TOTAL"}
        response = await backoff.send(functools.partial(self._client.call, operation, request))
        return response, response.get("ConsumedCapacity", {}).get("CapacityUnits", 0.0)

    def _tell_of_stall(self) -> None:
        if not self._has_told_of_stall:
            self._has_told_of_stall = True
            logging.getLogger("trinamo.client").warning(
                "the backfill of %s is throttled, and has made no progress for %.0f seconds;"
                " it keeps trying for up to %.0f minutes",
                self._scan["TableName"],
                STALL_S,
                THROTTLED_MAX_S / 60,
            )

    def _count(self, plan: Plan) -> None:
        self._result.changed += 1
        if len(self._result.examples) < EXAMPLES_MAX:
            self._result.examples += (plan.example(),)

    def _fail(self, item: Item, reason: str) -> None:
        self._result.failed += 1
        self._list(item, reason)

    def _list(self, item: Item, reason: str) -> None:
        if len(self._result.failures) < FAILURES_MAX:
            self._result.failures += (BackfillItem(from_item(self._table.key_of(item)), error=reason),)


def _reason(error: Exception) -> str:
    if isinstance(error, ApiError):
        return error.message or error.code
    return str(error) if isinstance(error, ValueError) else f"{type(error).__name__}: {error}"


class _RaisingThrottles(Policy):
    """Leaves throttled requests to `Backoff`. The client would retry each on its own, and the others would go on."""

    def begin(self, operation: str, parameters: Mapping[str, Any]) -> Attempts:
        return _Attempts(self, operation, parameters)


class _Attempts(Attempts):
    def failed(self, failure: Exception, rng: Rng, now: float = 0.0) -> float:
        if isinstance(
            failure, Throttled
        ):  # no earlier attempt is in doubt, because the update has a condition
            raise failure
        return super().failed(failure, rng, now)
