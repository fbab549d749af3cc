"""The backup workload: clients write and transact, while operators copy the table and compare each copy with the history.

    back up     CreateBackup, which is restored later
    restore     to the present, to a moment of the window, or once more to an earlier moment
    export      such a moment, and import it into a new table
    add up      an export of the present, and the incremental export from its time
    switch      point-in-time recovery off or on
    delete      the table, which leaves a backup if it has recovery; the clients go on with a new one
    split, jump of the clock

1. A copy has the items of its moment (`trinamo.selfcheck.simulator.workloads.tables.backup_history`), and its index matches it.
2. A copy that was accepted becomes ACTIVE, unless versions were lost to the bound of the histories or a jump of a day,
   or its export or import has failed after repeated crashes.
3. Nothing but its user changes a restored table.
4. A full export and its increment add up to a full export of the increment's end.
"""

import math
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, ClassVar, Final

import attrs
import trio

from trinamo.base import NodeId
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.model.tables.specs import TableAddress
from trinamo.selfcheck.simulator.checks.errors import CONFLICT, NOT_FOUND
from trinamo.selfcheck.simulator.workloads.requests import (
    PATIENCES_S,
    POLL_S,
    Done,
    Outcome,
    Refused,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.tables.backup_history import Contents, Span, Write, WriteHistory
from trinamo.selfcheck.simulator.workloads.tables.export_files import add_exports
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare
from trinamo.sim.names import BUCKET
from trinamo.supervisor.jobs.job_workers import CRASHED

REGISTERS: Final = 6
JOURNALS: Final = 8  # that are in use at a time
WRITES_OF_JOURNALS: Final = 100  # then others are used, so that items stay small
OPERATORS: Final = 2
CLIENT_THINKS: Final = 2.5  # between two writes: transactions cost much processor time
OPERATOR_THINKS: Final = 5  # between two steps
COPIES_MAX: Final = 3  # at a time
OPERATIONS_OF_COPY: Final = 50  # a copy counts as so many requests: its groups cost as much
JUMPS_MAX: Final = 3
INCREMENTS_MAX: Final = 3  # each needs a jump too
PERIOD_S: Final = 15 * 60  # DynamoDB: the shortest period of an incremental export
NO_BACKUPS_S: Final = 2.0  # most of the time in which realistic mode refuses to back up a new table
SPLIT_MAX_S: Final = 1.0
FINISHED_WITHIN_S: Final = 45.0
_INDEX: Final = {
    "IndexName": "last",
    "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}
_IN_USE: Final = Refused("ResourceInUseException")
_NOT_FOUND: Final = Refused("ResourceNotFoundException")

Step = Callable[[], Awaitable["Step | None"]]
"""Goes on with a copy. Returns what is left to do."""


@attrs.define(eq=False)
class _Source:
    """A table that clients write."""

    name: str
    history: WriteHistory = attrs.Factory(WriteHistory)
    recovers: bool = False
    is_in_doubt: bool = False
    """Whether a switch of recovery may still take effect."""
    switches: int = 0
    moments: list[float] = attrs.Factory(list)


@attrs.define(eq=False)
class _Copy:
    """A backup, a restore or an export, and the table that it ends in."""

    name: str
    source: _Source
    moment: Span
    named: tuple[int, float] | None = None
    """The switches of recovery before a restore to a named moment, and that moment."""
    is_promised: bool = True
    """False if the outcome of its request is unknown."""
    backup: str | None = None
    """The ARN of the backup that is deleted with it."""

    def __repr__(self) -> str:
        return f"{self.name} of {self.source.name}"


class Backup(Workload):
    """One table after the other, with registers and journals."""

    tables: ClassVar = ()
    judges_realistic: ClassVar = True
    expected_errors: ClassVar = (NOT_FOUND, CONFLICT)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        chance = context.rng.random
        self._has_index = chance() < 0.3
        self._recovery_rate = context.rng.choice((0.0, 1.0, 1.0, 1.0))
        rates = {
            self._switch: 0.6,
            self._delete: 0.5,
            self._split: 0.7,
            self._jump: 0.4 * context.clock_may_jump,
        }
        self._actions: list[Callable[[], Awaitable[None]]] = [self._back_up] * 2
        self._actions += [self._restore_present] * context.settled
        self._actions += [partial(self._copy_moment, each) for each in (self._restore,) * 3 + (self._export,)]
        self._actions += [action for action, rate in rates.items() if chance() < rate]
        if context.clock_may_jump and context.read_object is not None and chance() < 0.6:
            self._actions += [self._export_present] * 3
        self._source = _Source("past0")
        self._steps: list[Step] = []
        self._copies = self._unfinished = self._tables = self._writes = self._jumps = self._increments = 0
        self._may_lose_versions = context.histories_overflow
        self._is_changing = False
        self._epoch = 0.0

    async def prepare(self) -> None:
        self._epoch = self.context.wall() - self.context.now()
        await self._begin_table()
        await self.context.sleep(0.0 if self.context.settled else NO_BACKUPS_S)

    def start(self, nursery: trio.Nursery, until: float) -> None:
        super().start(nursery, until)
        for number in range(OPERATORS):
            nursery.start_soon(self._operate, f"operator {number}", until)

    async def responds(self) -> None:
        async def is_read(node: NodeId) -> bool:
            outcome = await self.ask("recovery", node, "ListBackups", {})
            return isinstance(outcome, Done)

        for node in self.context.live():
            await self.until(partial(is_read, node))

    async def check(self) -> list[str]:
        with trio.move_on_after(FINISHED_WITHIN_S):
            while self._steps:
                await self._take_step()
                await self.context.sleep(POLL_S)
        return [*self.violations, *(f"a copy does not get beyond {step}" for step in self._steps)]

    # Clients

    async def act(self, client: str, node: NodeId) -> None:
        rng, source = self.context.rng, self._source
        self._writes += 1
        journals = [f"journal {self._writes // WRITES_OF_JOURNALS}.{each}" for each in range(JOURNALS)]
        write = Write(self._writes, self._begin(), rng.sample(journals, rng.choice((0, 0, 1, 2, 2, 3))))
        if not write.journals or rng.random() < 0.3:
            write.register, write.deletes = f"register {rng.randrange(REGISTERS)}", rng.random() < 0.3
        source.history.writes[write.number] = write
        outcome = await self.ask(client, node, *_request(source.name, write))
        if isinstance(outcome, Done):
            write.span.ended = self.sender.next_moment()
            write.span.latest_wall = self.context.wall() + self.context.wall_error_s
        elif isinstance(outcome, Refused):
            del source.history.writes[write.number]

    async def think(self) -> None:
        await self._think(CLIENT_THINKS)

    async def _think(self, times: float) -> None:
        await self.context.sleep(times * self.context.rng.expovariate(1 / self.context.think_mean_s))

    def _begin(self) -> Span:
        """Return a span that begins now. A node may not have heard of the jumps of the clock."""
        earliest = self._epoch + self.context.now() - self.context.wall_error_s
        return Span(self.sender.next_moment(), earliest_wall=earliest)

    # Operators

    async def _operate(self, name: str, until: float) -> None:
        context = self.context
        with context.rng.for_task(name):
            while context.now() < until:
                await self._think(OPERATOR_THINKS)
                has_budget = self._copies * OPERATIONS_OF_COPY < context.operations_max
                with trio.move_on_at(until):
                    if has_budget and self._unfinished < COPIES_MAX:
                        await context.rng.choice(self._actions)()
                    for _ in self._steps[:]:
                        await self._take_step()

    async def _take_step(self) -> None:
        """Go on with the copy that has waited longest. A step that is cancelled is repeated."""
        if self._steps:
            step: Step | None = self._steps.pop(0)
            try:
                step = step and await step()
            finally:
                self._steps += [step] if step else []
                self._unfinished -= step is None

    async def _back_up(self) -> None:
        source, moment = self._source, Span(self.sender.next_moment())
        name = f"backup{int(moment.began)}"
        outcome = await self._send("CreateBackup", {"TableName": source.name, "BackupName": name})
        if not isinstance(outcome, Refused):
            is_done = isinstance(outcome, Done)
            moment.ended = self.sender.next_moment() if is_done else math.inf
            copy = _Copy(f"from-{name}", source, moment, is_promised=is_done)
            self._follow(partial(self._restore_backup, name, copy))

    async def _restore_present(self) -> None:
        source, moment = self._source, Span(self.sender.next_moment())
        copy = _Copy(f"restored{int(moment.began)}", source, moment)
        request = {"SourceTableName": source.name, "TargetTableName": copy.name}
        outcome = await self._send("RestoreTableToPointInTime", {**request, "UseLatestRestorableTime": True})
        if not isinstance(outcome, Refused):
            copy.is_promised = isinstance(outcome, Done)
            moment.ended = self.sender.next_moment() if copy.is_promised else math.inf
            self._follow(partial(self._compare, copy))

    async def _copy_moment(self, begin: Callable[[_Copy, float], Awaitable[Step | None]]) -> None:
        source, switches = self._source, self._source.switches
        is_repeated = source.moments and self.context.rng.random() < 0.4
        wall = source.moments[-1] if is_repeated else await self._draw_moment(source)
        if wall is None:
            return
        copy = _Copy(f"moment{self.sender.next_moment()}", source, Span(earliest_wall=wall))
        first = await begin(copy, wall)
        if first is None:
            return
        if copy.is_promised and switches == source.switches and not source.is_in_doubt:
            copy.moment.latest_wall = wall + 1  # the second in which the history began stands for its begin
            copy.named = switches, wall
            source.moments.append(wall)
        self._follow(first)

    async def _restore(self, copy: _Copy, wall: float) -> Step | None:
        request = {"SourceTableName": copy.source.name, "TargetTableName": copy.name, "RestoreDateTime": wall}
        outcome = await self._send("RestoreTableToPointInTime", request)
        copy.is_promised = isinstance(outcome, Done)
        return None if isinstance(outcome, Refused) else partial(self._compare, copy)

    async def _export(self, copy: _Copy, wall: float) -> Step | None:
        export = await self._begin_export(copy.source, ExportTime=wall)
        return None if export is None else partial(self._import, copy, export["ExportArn"])

    async def _export_present(self) -> None:
        """Begin a full export, its increment, and a full export of the increment's end."""
        if self._increments >= INCREMENTS_MAX:
            return
        source, switches, moment = self._source, self._source.switches, Span(self.sender.next_moment())
        full = None if source.is_in_doubt else await self._begin_export(source)
        if full is None:
            return
        moment.ended = self.sender.next_moment()
        self._increments += 1
        await self._think(OPERATOR_THINKS)
        await self.sender.control("operator", "clock", {"advance": PERIOD_S + 60}, PATIENCES_S[0])
        end = full["ExportTime"] + PERIOD_S
        period = {"ExportFromTime": full["ExportTime"], "ExportToTime": end}
        increment = await self._begin_export(
            source, ExportType="INCREMENTAL_EXPORT", IncrementalExportSpecification=period
        )
        total = await self._begin_export(source, ExportTime=end - 1e-6)  # a period excludes its end
        exports = [full, increment, total] if increment and total and switches == source.switches else [full]
        copy = _Copy(f"export{int(moment.began)}", source, moment)
        self._follow(partial(self._add_up, copy, [each["ExportArn"] for each in exports]))

    async def _begin_export(self, source: _Source, **options: Any) -> dict[str, Any] | None:
        arn = TableAddress(DEFAULT_ACCOUNT, self.region, source.name).arn
        outcome = await self._send(
            "ExportTableToPointInTime", {"TableArn": arn, "S3Bucket": BUCKET, **options}
        )
        return outcome.answer["ExportDescription"] if isinstance(outcome, Done) else None

    async def _draw_moment(self, source: _Source) -> float | None:
        """Return a time of the window. Half are at its end, where transactions are in progress and clocks are behind."""
        outcome = await self._send("DescribeContinuousBackups", {"TableName": source.name})
        if not isinstance(outcome, Done):
            return None
        window = outcome.answer["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]
        if "LatestRestorableDateTime" not in window:
            return None
        rng, earliest = self.context.rng, window["EarliestRestorableDateTime"]
        latest: float = window["LatestRestorableDateTime"]
        before_jumps = min(latest, max(earliest, self._epoch + self.context.now()))
        return rng.choice((latest, round(rng.uniform(earliest, before_jumps), 3)))

    async def _switch(self) -> None:
        source = self._source
        if not self._is_changing:
            self._is_changing = True
            await self._set_recovery(source, enabled=not source.recovers)
            self._is_changing = False

    async def _set_recovery(self, source: _Source, *, enabled: bool) -> None:
        setting = {"PointInTimeRecoveryEnabled": enabled} | ({"RecoveryPeriodInDays": 1} if enabled else {})
        request = {"TableName": source.name, "PointInTimeRecoverySpecification": setting}
        was_in_doubt, source.is_in_doubt = source.is_in_doubt, True
        source.switches += 1
        while not isinstance(outcome := await self._send("UpdateContinuousBackups", request), Done):
            was_in_doubt |= not isinstance(outcome, Refused)
            await self.context.sleep(POLL_S)
        source.recovers, source.is_in_doubt = enabled, was_in_doubt

    async def _delete(self) -> None:
        source = self._source
        if self._is_changing:
            return
        self._is_changing = True
        moment = Span(self.sender.next_moment())
        await self.until(partial(self._is_deleted, source.name))
        await self.until(partial(self._is_gone, source.name))
        if source.recovers:
            copy = _Copy(f"undeleted{self._tables}", source, moment, is_promised=not source.is_in_doubt)
            self._follow(partial(self._restore_backup, f"{source.name}$DeletedTableBackup", copy))
        await self._begin_table()
        self._is_changing = False

    async def _begin_table(self) -> None:
        self._tables += 1
        source = _Source(f"past{self._tables}")
        request = self._declare(source.name)
        while not isinstance(outcome := await self._send("CreateTable", request), Done):
            if outcome == _IN_USE:
                break
            await self.context.sleep(POLL_S)
        self._source = source
        if self.context.rng.random() < self._recovery_rate:
            await self._set_recovery(source, enabled=True)

    def _declare(self, table: str) -> dict[str, Any]:
        request = declare(table, "k")
        if self._has_index:
            request["AttributeDefinitions"].append({"AttributeName": "g", "AttributeType": "S"})
            request["GlobalSecondaryIndexes"] = [_INDEX]
        return request

    async def _split(self) -> None:
        for _ in range(self.context.rng.randint(1, 2)):
            await self.sender.control("operator", "split", {"table": self._source.name}, SPLIT_MAX_S)

    async def _jump(self) -> None:
        """Advance the clock beyond the delay of realistic mode, or beyond the period of recovery."""
        if self._jumps < JUMPS_MAX:
            self._jumps += 1
            jump = self.context.rng.choice(("6m", "6m", "25h"))
            self._may_lose_versions |= jump == "25h"
            await self.sender.control("operator", "clock", {"advance": jump}, PATIENCES_S[0])

    # The steps of a copy

    def _follow(self, first: Step) -> None:
        self._copies, self._unfinished = self._copies + 1, self._unfinished + 1
        self._steps.append(first)

    async def _restore_backup(self, name: str, copy: _Copy) -> Step | None:
        again = partial(self._restore_backup, name, copy)
        outcome = await self._send("ListBackups", {"TableName": copy.source.name, "BackupType": "ALL"})
        if not isinstance(outcome, Done):
            return again
        found = next((each for each in outcome.answer["BackupSummaries"] if each["BackupName"] == name), None)
        if found is None:
            self._note_lost(copy)
            return None
        request = {"BackupArn": found["BackupArn"], "TargetTableName": copy.name}
        outcome = await self._send("RestoreTableFromBackup", request)
        if not isinstance(outcome, Done) and outcome != Refused("TableAlreadyExistsException"):
            return again
        copy.is_promised, copy.backup = True, found["BackupArn"] if found["BackupType"] == "USER" else None
        return partial(self._compare, copy)

    async def _describe_export(self, copy: _Copy, export: str) -> dict[str, Any]:
        """Return the description, or an empty one if the request fails. Notes an export that has failed."""
        outcome = await self._send("DescribeExport", {"ExportArn": export})
        found: dict[str, Any] = outcome.answer["ExportDescription"] if isinstance(outcome, Done) else {}
        if found.get("ExportStatus") == "FAILED" and found["FailureMessage"] != CRASHED:
            self._note_lost(copy)
        return found

    async def _add_up(self, copy: _Copy, exports: list[str]) -> Step | None:
        read, manifests = self.context.read_object, []
        assert read is not None
        for export in exports:
            found = await self._describe_export(copy, export)
            if found.get("ExportStatus") == "FAILED":
                return None
            if found.get("ExportStatus") != "COMPLETED":
                return partial(self._add_up, copy, exports)
            manifests.append(found["ExportManifest"])
        wrong = list(copy.source.history.violations(add_exports(read, manifests[0]), copy.moment))
        added, wanted = add_exports(read, *manifests[:2]), add_exports(read, manifests[-1])
        if added != wanted:
            wrong.append(f"with its increment it has {added}, but the table had {wanted}")
        self.violations += [f"{copy}: {each}" for each in wrong]
        return None

    async def _import(self, copy: _Copy, export: str) -> Step | None:
        status = (await self._describe_export(copy, export)).get("ExportStatus")
        if status == "FAILED":
            return None
        if status == "COMPLETED":
            folder = f"AWSDynamoDB/{export.rpartition('/')[2]}/data/"
            request = {
                "S3BucketSource": {"S3Bucket": BUCKET, "S3KeyPrefix": folder},
                "InputFormat": "DYNAMODB_JSON",
                "InputCompressionType": "GZIP",
                "TableCreationParameters": self._declare(copy.name),
            }
            outcome = await self._send("ImportTable", request)
            if isinstance(outcome, Done) or outcome == _IN_USE:
                return partial(self._compare, copy)
        return partial(self._import, copy, export)

    def _note_lost(self, copy: _Copy) -> None:
        if copy.is_promised and not self._may_lose_versions:
            self.violations.append(f"{copy} was accepted, and is gone")

    async def _explain_loss(self, copy: _Copy) -> Step | None:
        """A copy may be missing because its import has met too many crashes."""
        listed = await self._send(
            "ListImports", {"TableArn": TableAddress(DEFAULT_ACCOUNT, self.region, copy.name).arn}
        )
        if not isinstance(listed, Done):
            return partial(self._explain_loss, copy)
        for each in listed.answer["ImportSummaryList"]:
            outcome = await self._send("DescribeImport", {"ImportArn": each["ImportArn"]})
            if not isinstance(outcome, Done):
                return partial(self._explain_loss, copy)
            if outcome.answer["ImportTableDescription"].get("FailureMessage") == CRASHED:
                return None
        self._note_lost(copy)
        return None

    async def _compare(self, copy: _Copy) -> Step | None:
        outcome = await self._send("DescribeTable", {"TableName": copy.name})
        if outcome == _NOT_FOUND and (self.context.settled or await self._is_gone(copy.name)):
            return partial(self._explain_loss, copy)
        is_active = isinstance(outcome, Done) and outcome.answer["Table"]["TableStatus"] == "ACTIVE"
        found = await self._scan(copy.name, ConsistentRead=True) if is_active else None
        if found is None:
            return partial(self._compare, copy)
        history = copy.source.history
        wrong = list(history.violations(found, copy.moment))
        if copy.named is not None and not wrong:
            wrong += history.disagreements(found, *copy.named)
        self.violations += [f"{copy}: {each}" for each in wrong]
        return partial(self._compare_index if self._has_index else self._delete_item, copy, found)

    async def _compare_index(self, copy: _Copy, found: Contents) -> Step:
        is_equal = await self._scan(copy.name, IndexName="last") == found
        return partial(self._delete_item if is_equal else self._compare_index, copy, found)

    async def _delete_item(self, copy: _Copy, found: Contents) -> Step:
        """Delete an item, which no late request of the copy may bring back."""
        key = min(found, default="none")
        outcome = await self._send("DeleteItem", {"TableName": copy.name, "Key": {"k": {"S": key}}})
        if not isinstance(outcome, Done):
            return partial(self._delete_item, copy, found)
        return partial(self._review, copy, {each: found[each] for each in found if each != key})

    async def _review(self, copy: _Copy, wanted: Contents) -> Step:
        found = await self._scan(copy.name, ConsistentRead=True)
        if found is None:
            return partial(self._review, copy, wanted)
        if found != wanted:
            self.violations.append(f"{copy.name} was left with {wanted}, and now has {found}")
        return partial(self._remove, copy)

    async def _remove(self, copy: _Copy) -> Step | None:
        if not await self._is_deleted(copy.name):
            return partial(self._remove, copy)
        if copy.backup is not None:
            await self._send("DeleteBackup", {"BackupArn": copy.backup})
        return None

    # Requests

    async def _is_deleted(self, table: str) -> bool:
        outcome = await self._send("DeleteTable", {"TableName": table})
        return isinstance(outcome, Done) or outcome == _NOT_FOUND

    async def _is_gone(self, table: str) -> bool:
        """Whether a table certainly does not exist. In realistic mode, DescribeTable may not know a new one."""
        outcome = await self._send("ListTables", {})
        return isinstance(outcome, Done) and table not in outcome.answer["TableNames"]

    async def _scan(self, table: str, **options: Any) -> Contents | None:
        outcome = await self._send("Scan", {"TableName": table, **options})
        if not isinstance(outcome, Done):
            return None
        items = outcome.answer["Items"]  # one page
        return {item["k"]["S"]: [int(each["N"]) for each in item["l"]["L"]] for item in items}

    async def _send(self, operation: str, parameters: dict[str, Any]) -> Outcome:
        while not (nodes := self.context.live()):
            await self.context.sleep(POLL_S)
        return await self.ask("operator", self.context.rng.choice(nodes), operation, parameters)


def _request(table: str, write: Write) -> tuple[str, dict[str, Any]]:
    """Return the operation and the parameters of a write. It is a transaction if it has several items."""
    numbers, group = {"L": [{"N": str(write.number)}]}, {"S": str(write.number % 4)}
    append = {
        "UpdateExpression": "SET l = list_append(if_not_exists(l, :none), :new), g = :g",
        "ExpressionAttributeValues": {":new": numbers, ":none": {"L": []}, ":g": group},
    }
    actions: list[tuple[str, dict[str, Any]]] = [
        ("Update", {"Key": {"k": {"S": key}}, **append}) for key in write.journals
    ]
    if write.register is not None:
        key = {"k": {"S": write.register}}
        actions.append(
            ("Delete", {"Key": key}) if write.deletes else ("Put", {"Item": key | {"l": numbers, "g": group}})
        )
    if len(actions) == 1:
        return f"{actions[0][0]}Item", {"TableName": table, **actions[0][1]}
    return "TransactWriteItems", {
        "TransactItems": [{kind: {"TableName": table, **each}} for kind, each in actions]
    }
