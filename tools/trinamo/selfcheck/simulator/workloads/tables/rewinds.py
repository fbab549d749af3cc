"""The rewinds workload: tests write to twin tables with a stream or PITR, and return to checkpoints of their fixtures.

A test also changes a setting of one twin, so that the reset replaces it. The reset may rewind the other. Meanwhile tests
freeze and move the wall clock, and split tables.

1. After a return, both twins have the items, the index entries and the stream records of the checkpoint.
2. No time of a test shows its writes in the history.
3. The history of the rewound twin has every later time that the replaced twin has.
"""

import math
from collections.abc import Mapping
from typing import Any, ClassVar, Final

import attrs
import trio

from trinamo.base import NodeId
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress
from trinamo.selfcheck.simulator.checks.errors import NOT_FOUND
from trinamo.selfcheck.simulator.workloads.requests import PATIENCES_S, POLL_S, Done, WorkloadContext
from trinamo.selfcheck.simulator.workloads.streams.stream_reader import Record, StreamReader
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare
from trinamo.sim.names import ACCESS_KEY, REGION

REWOUND: Final = "rewound"
REPLACED: Final = "replaced"
TWINS: Final = (REWOUND, REPLACED)
KEYS: Final = "abcdef"
CHECKPOINTS_MAX: Final = 3
MOVE_S: Final = 2 * 3_600  # shards become due to close, but no record expires
INDEX_WITHIN_S: Final = 20.0  # after the last fault
_INDEX: Final = {
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("k", "v")],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "by_value",
            "KeySchema": [{"AttributeName": "v", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
}
_STREAM: Final = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}}

_Writes = tuple[tuple[str, str | None], ...]
"""Keys with their new values, in order. None deletes the item."""


class _InDoubt(Exception):
    """A request has failed, so the state of the sandbox is unknown."""


@attrs.define(eq=False)
class _Suite:
    """A test run in a sandbox."""

    id: str
    key: str
    run: str
    has_index: bool
    has_stream: bool
    has_history: bool
    checkpoints: dict[int, _Writes] = attrs.Factory(dict)
    """The writes of the fixtures behind each."""
    at: int = 0


@attrs.define(eq=False)
class _Reader(StreamReader):
    key: str = ""

    async def ask(self, node: NodeId, operation: str, parameters: dict[str, Any]) -> dict[str, Any] | None:
        return await super().ask(node, operation, {**parameters, ACCESS_KEY: self.key})


class Rewinds(Workload):
    """One client, because it steers the clock."""

    tables: ClassVar = ()
    needs_whole_cluster: ClassVar = True
    steers_clock: ClassVar = True
    takes_turns: ClassVar = False
    expected_errors: ClassVar = (
        NOT_FOUND,
        "TransactionCanceledException",
        "TransactionConflictException",
        "TrimmedDataAccessException",
    )

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        assert context.shared_wall is not None
        self._wall = context.shared_wall
        self._suite: _Suite | None = None
        self._faults_end = 0.0

    def start(self, nursery: trio.Nursery, until: float) -> None:
        self._faults_end = until
        nursery.start_soon(self._client, "c0", until)

    async def act(self, client: str, node: NodeId) -> None:
        await self._step()

    async def responds(self) -> None:
        await self.until(self._step)

    async def check(self) -> list[str]:
        self._wall.thaw()
        if (suite := self._suite) is not None:
            await self.sender.control("c0", f"DELETE sandboxes/{suite.id}", {}, PATIENCES_S[-1])
        return []

    async def _step(self) -> bool:
        """Run a test, after a new fixture at times. Returns False if the sandbox had to be abandoned."""
        suite, self._suite = self._suite, None
        try:
            suite = suite or await self._begin()
            if not suite.at or (len(suite.checkpoints) < CHECKPOINTS_MAX and self.context.rng.random() < 0.3):
                await self._fixture(suite)
            await self._test(suite)
        except _InDoubt:
            return False
        self._suite = suite
        return True

    async def _begin(self) -> _Suite:
        rng = self.context.rng
        box = await self._control("sandboxes", ttl=30, advice=False)
        run = await self._control("runs", key=box[ACCESS_KEY])
        has_stream, has_history = rng.choice(((True, False), (False, True), (True, True)))
        suite = _Suite(box["id"], box[ACCESS_KEY], run["id"], rng.random() < 0.6, has_stream, has_history)
        for table in TWINS:
            definition = declare(table, "k") | (_INDEX if suite.has_index else {})
            await self._send(suite, "CreateTable", **definition, **(_STREAM if has_stream else {}))
            if has_history:
                recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
                await self._send(suite, "UpdateContinuousBackups", TableName=table, **recovery)
        return suite

    async def _fixture(self, suite: _Suite) -> None:
        writes = self._draw_writes()
        for table in TWINS:
            for key, value in writes:
                operation, parameters = _write(table, key, value)
                await self._send(suite, f"{operation}Item", **parameters)
        taken = (await self._control(f"runs/{suite.run}/checkpoints", after=suite.at))["checkpoint"]
        suite.checkpoints[taken] = suite.checkpoints.get(suite.at, ()) + writes
        suite.at = taken

    async def _test(self, suite: _Suite) -> None:
        rng, wall = self.context.rng, self._wall
        rng.choice((wall.freeze, wall.thaw))()
        moved_s = rng.choice((0, 0, 0, 0, MOVE_S, -MOVE_S))
        wall.move(moved_s)
        try:
            table_id = await self._table_id(suite)
            times = await self._disturb(suite)
            if rng.random() < 0.5:  # otherwise the reset happens under the test's clock
                wall.move(-moved_s)
                moved_s = 0
            suite.at = rng.choice((suite.at, suite.at, *suite.checkpoints))
            await self._control(f"runs/{suite.run}/return", checkpoint=suite.at, reset=True)
            if await self._table_id(suite) == table_id:
                self.context.note("a reset has kept the table")
            await self._compare(suite, times)
        finally:
            wall.move(-moved_s)

    async def _disturb(self, suite: _Suite) -> list[float]:
        """Do what a test does, whatever the outcome, and return the time after each write."""
        rng, times = self.context.rng, []
        await self._send(suite, "UpdateTable", TableName=REPLACED, DeletionProtectionEnabled=True)
        for table in TWINS:  # an unwritten table is neither rewound nor replaced
            await self._send(suite, "PutItem", **_write(table, rng.choice(KEYS), "test")[1])
            times.append(self.context.wall())
        for key, value in self._draw_writes():
            actions = [_write(table, key, value) for table in TWINS]
            requests = [(f"{operation}Item", parameters) for operation, parameters in actions]
            if rng.random() < 0.2:
                requests = [("TransactWriteItems", {"TransactItems": [dict([each]) for each in actions]})]
            for operation, parameters in requests:
                await self.ask("c0", await self._node(), operation, {**parameters, ACCESS_KEY: suite.key})
            times.append(self.context.wall())
        if rng.random() < 0.1:
            table = TableAddress(suite.id, REGION, REWOUND).arn
            await self.sender.control("c0", "split", {"table": table}, PATIENCES_S[0])
        return times

    async def _compare(self, suite: _Suite, test_times: list[float]) -> None:
        writes = suite.checkpoints[suite.at]
        items = {key: value for key, value in dict(writes).items() if value is not None}
        for table in TWINS:
            self._expect(f"the items of {table}", await self._scan(suite, table, ConsistentRead=True), items)
            if suite.has_stream:
                self._expect(f"the records of {table}", await self._records(suite, table), _changes(writes))
            for time in test_times if suite.has_history else ():
                if (past := await self._past(suite, table, time)) is not None:
                    self._expect(f"the items of {table} at the test's time {time}", past, items)
            if suite.has_index:
                self._expect(f"the index entries of {table}", await self._index(suite, table, items), items)
        if suite.has_history and not self.context.histories_overflow:
            now = self.context.wall()
            if (past := await self._past(suite, REPLACED, now)) is not None:
                self._expect(f"the items of {REWOUND} at {now}", await self._past(suite, REWOUND, now), past)

    def _expect(self, what: str, found: object, expected: object) -> None:
        if found != expected:
            self.violations.append(f"after a reset, {what} are {found}, not {expected}")

    def _draw_writes(self) -> _Writes:
        rng = self.context.rng
        return tuple((rng.choice(KEYS), rng.choice((None, *"xyz"))) for _ in range(rng.randint(1, 5)))

    async def _table_id(self, suite: _Suite) -> str:
        return str((await self._send(suite, "DescribeTable", TableName=REWOUND))["Table"]["TableId"])

    async def _scan(self, suite: _Suite, table: str, **parameters: Any) -> dict[str, str]:
        found = await self._send(suite, "Scan", TableName=table, **parameters)
        values: dict[str, str] = {}
        for item in found["Items"]:  # an index may have two entries of one item
            values[item["k"]["S"]] = values.get(item["k"]["S"], "") + item["v"]["S"]
        return values

    async def _index(self, suite: _Suite, table: str, expected: Mapping[str, str]) -> dict[str, str]:
        """Return the entries as soon as they are right, since a fault may delay them."""
        context = self.context
        deadline = max(context.now(), self._faults_end) + INDEX_WITHIN_S
        while (found := await self._scan(suite, table, IndexName="by_value")) != expected:
            if context.now() > deadline:
                break
            await context.sleep(5 * POLL_S)
        return found

    async def _records(self, suite: _Suite, table: str) -> dict[str, list[tuple[str | None, ...]]]:
        """Return the old and the new value in each record, by key."""
        reader = _Reader(self.sender, table, key=suite.key)
        if not await reader.read_all(await self._node()):
            raise _InDoubt
        changes: dict[str, list[tuple[str | None, ...]]] = {}
        for change in (record["dynamodb"] for record in reader.in_order()):
            images = change.get("OldImage"), change.get("NewImage")
            changes.setdefault(change["Keys"]["k"]["S"], []).append(tuple(map(_value, images)))
        return changes

    async def _past(self, suite: _Suite, table: str, time: float) -> dict[str, str | None] | None:
        """Return the items at a time, or None if the history does not have that time."""
        # Nodes round their clock down to the microsecond, but a requested time to the nearest one.
        at = math.floor(time * 1e6) / 1e6
        query = {"table": TableAddress(suite.id, REGION, table).arn, "at": repr(at)}
        try:
            assert self.context.control is not None
            with trio.fail_after(PATIENCES_S[-1]):
                found = await self.context.control("GET past", query)
        except trio.TooSlowError:
            raise _InDoubt from None
        except ApiError as error:
            if any(words in (error.message or "") for words in ("can be read at times", "ambiguous")):
                return None
            raise _InDoubt from None
        return {each["then"]["k"]["S"]: _value(each["then"]) for each in found["items"] if each["then"]}

    async def _node(self) -> NodeId:
        while not (nodes := self.context.live()):
            await self.context.sleep(POLL_S)
        return self.context.rng.choice(nodes)

    async def _send(self, suite: _Suite, operation: str, **parameters: Any) -> dict[str, Any]:
        request = {**parameters, ACCESS_KEY: suite.key}
        outcome = await self.ask("c0", await self._node(), operation, request, PATIENCES_S[-1])
        if not isinstance(outcome, Done):
            raise _InDoubt
        return outcome.answer

    async def _control(self, name: str, **body: Any) -> dict[str, Any]:
        outcome = await self.sender.control("c0", name, body, PATIENCES_S[-1])
        if not isinstance(outcome, Done):
            raise _InDoubt
        return outcome.answer


def _write(table: str, key: str, value: str | None) -> tuple[str, dict[str, Any]]:
    """Return an action of a transaction, with its parameters."""
    if value is None:
        return "Delete", {"TableName": table, "Key": {"k": {"S": key}}}
    return "Put", {"TableName": table, "Item": {"k": {"S": key}, "v": {"S": value}}}


def _value(item: Record | None) -> str | None:
    return None if item is None else str(item["v"]["S"])


def _changes(writes: _Writes) -> dict[str, list[tuple[str | None, ...]]]:
    """Return the old and the new value of each write that changes its item, by key."""
    values: dict[str, str | None] = {}
    changes: dict[str, list[tuple[str | None, ...]]] = {}
    for key, value in writes:
        if values.get(key) != value:
            changes.setdefault(key, []).append((values.get(key), value))
            values[key] = value
    return changes
