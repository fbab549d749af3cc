"""Names how an existing table differs from its declaration, and with `--update-tables` changes it.

    wait for changes in progress → compare → send the first request that loses nothing → wait for it → compare again …

1. Each request follows from the present state, so a start that was interrupted needs no record to resume.
2. A change that loses items, stream records or history is never sent. The user gets its command.
3. A change that is rejected does not fail the start, because its remedy needs a running server.
4. A setting whose declared value is unknown stays as it is.
"""

from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from contextlib import suppress
from copy import deepcopy
from typing import Final

import attrs

from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.model.requests.errors import ApiError
from trinamo.model.settings.time_to_live import AGE_MAX_US
from trinamo.model.tables.specs import table_address
from trinamo.server.init.commands import Commands
from trinamo.server.init.declared_state import declared_replica_state, declared_spec, declared_state
from trinamo.server.init.differences import GSIS, Comparison, Difference
from trinamo.server.init.item_fit import ItemFit
from trinamo.server.init.loader import InitialLoader
from trinamo.server.init.stack_updates import rejections
from trinamo.server.init.state import TableState, read_state
from trinamo.server.init.tables import TABLE_ARN, InitialTable, Request
from trinamo.server.init.unknown import Setting

CHANGE_WAIT_S: Final = 60.0  # since the last sign of progress
POLL_MIN_S: Final = 0.02
POLL_MAX_S: Final = 0.5
PROGRESS_INTERVAL_S: Final = 2.0

_BUSY: Final = ("CREATING", "UPDATING", "DELETING")
_SETTINGS: Final = {
    "expiry": "TTL",
    "recovery_days": "PITR",
    "tags": "the tags",
    "policies": "the resource policy",
    "insights": "Contributor Insights",
    "scaling": "auto scaling",
}


@attrs.frozen
class Review:
    """An `InitialLoader.review` for the server at `url`. `now` is the time by which its items expire."""

    url: str
    now: Callable[[], float]
    updates: bool = False
    """Whether to change tables. Those of another endpoint are never changed."""
    needs_keys: bool = False
    """Whether the server checks signatures."""
    tell: Callable[[Iterable[str]], None] = attrs.field(kw_only=True)

    async def __call__(self, loader: InitialLoader, table: InitialTable) -> str | None:
        reviewed = _TableReview(self, loader, table)
        try:
            return await reviewed.run()
        except ApiError as error:
            self.tell([f"{reviewed.title()} could not be compared with {table.source}: {error}"])
            return "and was not compared with its template"


@attrs.frozen
class _Found:
    """A difference of the table or of one of its replicas."""

    region: str
    difference: Difference

    @property
    def key(self) -> tuple[str, str]:
        return self.region, str(self.difference)


@attrs.define
class _TableReview:
    review: Review
    loader: InitialLoader
    table: InitialTable
    states: dict[str, TableState] = attrs.Factory(dict)
    """By Region. A replica that is the same table, as with `--shared`, has none."""
    failures: dict[tuple[str, str], str] = attrs.Factory(dict)
    """Why a difference remains after its request, by `_Found.key`."""
    losses: dict[tuple[str, str], str] = attrs.Factory(dict)
    """What a request would destroy, as far as only the items show that."""
    kept: dict[str, list[str]] = attrs.Factory(dict)
    """By Region, the subjects that the last comparison skipped, because their declared values are unknown."""

    @property
    def home(self) -> str:
        return self.loader.region

    def title(self, region: str | None = None) -> str:
        account = "" if self.loader.account == DEFAULT_ACCOUNT else f" of account {self.loader.account}"
        return f"table {self.table.name} in {region or self.home}{account}"

    async def run(self) -> str | None:
        updates = self.review.updates and not self.loader.is_remote
        if updates:
            await self._wait_until_idle()
        changes, remaining = 0, await self._compare()
        self.review.tell(list(self._rejections(remaining)))
        if updates and remaining:
            changes = await self._update()
            remaining = await self._compare()
        needs_new_table = any(each.difference.step is None for each in remaining)
        problems = await self._import_problems() if needs_new_table and not self.loader.is_remote else []
        self.review.tell([*self._unread(), *self._unknown(), *self._report(remaining, problems)])
        if remaining:
            return f"and {'still ' * bool(changes)}differs from its template"
        return "and is updated" if changes else None

    # -- comparing --

    def _in(self, region: str) -> InitialLoader:
        return attrs.evolve(self.loader, region=region)

    async def _compare(self) -> list[_Found]:
        name = self.table.name
        state = await read_state(self.loader.ask, name, self.home)
        self.states, self.kept = {self.home: state}, {}
        # With --shared, the ARN may have another account and Region than the request.
        address = table_address(str(state.described.get(TABLE_ARN)), self.loader.account, self.home)
        address = address._replace(name=name)
        comparison = Comparison(self.table, state, declared_state(self.table, address), self.home)
        if self.loader.is_remote:  # it gets no replicas, and only AWS knows the key behind an alias
            if state.described.get("SSEDescription") and comparison.wanted.described.get("SSEDescription"):
                comparison.wanted.described["SSEDescription"] = state.described["SSEDescription"]
            return self._known(comparison, comparison.of_table())
        found = self._known(comparison, (*comparison.of_table(), *comparison.of_replica_list()))
        declared = {each.region: each for each in self.table.replicas.others}
        for region in state.replica_regions(self.home):
            own = await read_state(self._in(region).ask, name, region)
            if own.described.get("TableId") == state.described.get("TableId"):
                continue
            self.states[region] = own
            if region in declared:
                wanted = declared_replica_state(self.table, declared[region], address._replace(region=region))
                comparison = Comparison(self.table, own, wanted, region)
                found += self._known(comparison, comparison.of_replica(self.home))
        return found

    def _known(self, comparison: Comparison, differences: Iterable[Difference]) -> list[_Found]:
        known = []
        for each in differences:
            if comparison.is_unknown(each):
                self.kept.setdefault(comparison.region, []).append(each.subject)
            else:
                known.append(_Found(comparison.region, each))
        return known

    def _unknown(self) -> Iterator[str]:
        for region, subjects in self.kept.items():
            yield f"{self.title(region)} keeps the settings whose declared values are unknown: {', '.join(subjects)}"

    def _unread(self) -> Iterator[str]:
        """Yield a line for each setting that could not be read, unless it is not declared and the engine lacks it."""
        address = table_address(self.table.name, self.loader.account, self.home)
        wanted = declared_state(self.table, address)
        for region, state in self.states.items():
            for field, error in state.unread.items():
                if getattr(wanted, field) or not self.loader.is_remote:
                    yield f"{self.title(region)}: {_SETTINGS[field]} could not be compared: {error}"

    # -- changing --

    async def _update(self) -> int:
        """Apply all changes that lose nothing, and return their number."""
        sent: set[tuple[str, str]] = set()
        while (found := await self._next(await self._compare(), sent)) is not None:
            sent.add(found.key)
            self.review.tell([f"{self.title(found.region)}: {_action(found.difference)}"])
            if (failure := await self._apply(found)) is not None:
                self.failures[found.key] = failure
        return len(sent) - len(self.failures)

    async def _next(self, differences: list[_Found], sent: set[tuple[str, str]]) -> _Found | None:
        for found in differences:
            difference = found.difference
            if difference.step is None or difference.loss or found.key in sent or found.key in self.losses:
                continue
            starts_expiry = difference.setting is Setting.TTL and difference.found is None
            if starts_expiry and (count := await self._count_expired(difference.step[1])):
                self.losses[found.key] = f"deletes {count:,} expired item{'s' * (count != 1)}"
                continue
            return found
        return None

    async def _count_expired(self, enabling: Request) -> int:
        now = self.review.now()
        request: Request = {
            "Select": "COUNT",
            "FilterExpression": "#ttl BETWEEN :oldest AND :now",
            "ExpressionAttributeNames": {"#ttl": enabling["TimeToLiveSpecification"]["AttributeName"]},
            "ExpressionAttributeValues": {
                ":oldest": {"N": f"{now - AGE_MAX_US / 1e6:.0f}"},
                ":now": {"N": f"{now + CHANGE_WAIT_S:.0f}"},  # or about to expire, before the server is ready
            },
        }
        return sum([int(page["Count"]) async for page in self._scan(request)])

    async def _scan(self, members: Request) -> AsyncIterator[Request]:
        request = {"TableName": self.table.name, "ConsistentRead": True, **members}
        while True:
            page = await self.loader.ask("Scan", deepcopy(request))
            yield page
            if "LastEvaluatedKey" not in page:
                return
            request["ExclusiveStartKey"] = page["LastEvaluatedKey"]

    async def _apply(self, found: _Found) -> str | None:
        """Send the request for a difference, and wait until the difference is gone. Return the reason if it remains."""
        assert found.difference.step is not None
        operation, request = found.difference.step
        loader, failure = self._in(found.difference.region or found.region), None
        deadline = self.loader.clock.monotonic() + CHANGE_WAIT_S
        is_accepted = False
        while self.loader.clock.monotonic() < deadline:
            if not is_accepted:
                try:
                    await loader.ask(operation, deepcopy(request))
                    is_accepted, failure = True, "The change is still in progress."
                except ApiError as error:
                    failure = f"The change was rejected: {error}"
                    if not _is_transient(error):
                        break
            await self._wait_until_idle()
            if all(each.key != found.key for each in await self._compare()):
                return None
            await self._sleep(
                POLL_MAX_S
            )  # a description may be late, and a table may be busy although ACTIVE
        return failure

    async def _wait_until_idle(self) -> None:
        """Wait until the table and its replicas have no change in progress, and report backfills meanwhile."""
        clock, pause, seen = self.loader.clock, POLL_MIN_S, None
        told_at = progressed_at = clock.monotonic()
        while activities := await self._activities():
            now = clock.monotonic()
            if activities != seen:
                seen, progressed_at = activities, now
            if now >= progressed_at + CHANGE_WAIT_S:
                self.review.tell(f"{each}; this continues in the background" for each in activities)
                return
            if now >= told_at + PROGRESS_INTERVAL_S:
                told_at = now
                self.review.tell(activities)
            await self._sleep(pause)
            pause = min(2 * pause, POLL_MAX_S)

    async def _activities(self) -> list[str]:
        described = await self._describe(self.home)
        lines = [f"{self.title()}: {each}" for each in _activities(described)]
        for region in TableState(described).replica_regions(self.home):
            with suppress(ApiError):  # it is being created or deleted, which the list of replicas shows
                lines += [
                    f"{self.title(region)}: {each}" for each in _activities(await self._describe(region))
                ]
        return lines

    async def _describe(self, region: str) -> Request:
        described: Request = (await self._in(region).ask("DescribeTable", {"TableName": self.table.name}))[
            "Table"
        ]
        return described

    async def _sleep(self, seconds: float) -> None:
        await self.loader.clock.sleep_until(self.loader.clock.monotonic() + seconds)

    # -- reporting --

    def _rejections(self, found: list[_Found]) -> Iterator[str]:
        if (resource := self.table.stack_resource) is not None:
            for reason in rejections(resource, [each.difference for each in found]):
                yield f"{self.title()}: CloudFormation would reject this change as one deployment. {reason}"

    async def _import_problems(self) -> list[str]:
        """Return why the declared table could not hold all the items."""
        old_key = [each["AttributeName"] for each in self.states[self.home].described["KeySchema"]]
        fit = ItemFit(old_key, declared_spec(self.table))
        try:
            async for page in self._scan({}):
                for item in page["Items"]:
                    fit.add(item)
        except ApiError as error:
            return [f"The items could not be checked: {error}"]
        return list(fit.problems())

    def _report(self, remaining: list[_Found], problems: list[str]) -> Iterator[str]:
        commands = Commands(self.review.url, None if self.review.needs_keys else self.loader.account)
        for region in dict.fromkeys(each.region for each in remaining):
            yield f"{self.title(region)} differs from {self.table.source}:"
            for found in (each for each in remaining if each.region == region):
                yield f"  {found.difference}"
                if not self.loader.is_remote:
                    yield from (f"    {line}" for line in self._explanation(found, commands))
        if not remaining:
            return
        if self.loader.is_remote:
            yield "  --init never changes an existing table of an upstream."
            return
        differences = [each.difference for each in remaining]
        if not self.review.updates and any(each.step and not each.loss for each in differences):
            yield "  Add --update-tables to apply the changes that lose no data."
        if any(each.step is None for each in differences):
            yield from (f"  {line}" for line in commands.to_recreate(self.states, self.home, problems))

    def _explanation(self, found: _Found, commands: Commands) -> Iterator[str]:
        difference = found.difference
        if difference.step is None:
            yield "DynamoDB cannot change this in an existing table."
        elif loss := difference.loss or self.losses.get(found.key):
            yield f"--update-tables does not apply this, because it {loss}. To accept that, run this command and restart:"
            yield f"  {commands.of_step(difference.step, difference.region or found.region)}"
        elif found.key in self.failures:
            yield self.failures[found.key]


def _action(difference: Difference) -> str:
    if difference.found is None:
        return f"adding {difference.subject}"
    if difference.wanted is None:
        return f"removing {difference.subject}"
    return f"changing {difference.subject} from {difference.found} to {difference.wanted}"


def _is_transient(error: ApiError) -> bool:
    return error.status >= 500 or error.code in ("ResourceInUseException", "ThrottlingException")


def _activities(described: Request) -> Iterator[str]:
    """Yield what is in progress in a table."""
    for index in (*described.get(GSIS, ()), *described.get("VectorIndexes", ())):
        name, status = index["IndexName"], index.get("IndexStatus")
        if index.get("Backfilling"):
            # An item without the index's key gets no entry, so the count may end below that of the table.
            yield f"backfilling the index {name}: {index['ItemCount']:,} of up to {described['ItemCount']:,} items"
        elif status in _BUSY:
            yield f"the index {name} is {status}"
    for replica in described.get("Replicas", ()):
        if replica.get("ReplicaStatus") in _BUSY:
            yield f"the replica in {replica['RegionName']} is {replica['ReplicaStatus']}"
    parts = described.get("SSEDescription", {}), described.get("WarmThroughput", {})
    if described.get("TableStatus") in _BUSY or any(each.get("Status") in _BUSY for each in parts):
        yield "the table is being updated"
