"""The tables workload: an operator changes tables, restores snapshots, resets and advances the clock, while clients
write and read.

1. After each change the tables are what it was asked for, if it was acknowledged; what they were, if it was refused;
   one of both, and nothing between, if its outcome is unknown.
2. A table that was acknowledged is found from every node, and holds what was acknowledged (`table_history`): a
   recreated table begins empty, a restored one with what the snapshot held.
3. In the end every table and index is ACTIVE, an index holds the items of its table that have its key, DescribeTable
   counts the items, and what has expired is gone where TTL is enabled.
"""

from collections.abc import Iterator, Mapping
from typing import Any, ClassVar, Final

import attrs
import trio

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.checks.errors import NOT_FOUND
from trinamo.selfcheck.simulator.workloads.requests import (
    POLL_S,
    Done,
    Outcome,
    Refused,
    Unknown,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.tables.table_history import (
    EXPIRED,
    Generation,
    KeyWrite,
    Observation,
    Snapshot,
    Value,
    violations,
)
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

NAMES: Final = ("tab1", "tab2", "tab3")
INDEXES: Final = {"by-g": "g", "by-h": "h"}
KEYS_OF_CLIENT: Final = 2
CHANGE_MEAN_S: Final = 0.15
ADVANCE_MEAN_S: Final = 4.0
ADVANCES: Final = ("1s", "2h", "25h", "25h")  # streams end a day after they were disabled
IN_FLIGHT_S: Final = 1.0  # a request whose outcome is unknown has taken effect by then, or never will
PATIENCE_S: Final = 30.0
SETTLED_WITHIN_S: Final = 25.0

KINDS: Final = ("restore", "reset", "delete", "stream", "time to live", "index", "encryption")
"""The changes by an operator, besides creating tables and taking snapshots."""


@attrs.frozen
class TableState:
    """The settings of a table that the operator changes. `table_id` is None before the table is created."""

    table_id: str | None = None
    indexes: frozenset[str] = frozenset()
    stream: bool = False
    time_to_live: bool = False
    encrypted: bool = False

    def is_like(self, wanted: TableState) -> bool:
        """True if this is the wanted table."""
        return wanted in (self, attrs.evolve(self, table_id=None))


States = Mapping[str, TableState]
"""The existing tables, by name."""


@attrs.define(eq=False)
class Change:
    """A change by the operator: the tables as they are after it, and how to ask for it."""

    states: States
    operation: str
    parameters: dict[str, Any]
    restored: Snapshot | None = None


class Tables(Workload):
    """Tables that are created, changed and deleted."""

    tables: ClassVar = ()
    needs_whole_cluster: ClassVar = True  # it resets the cluster
    expected_errors: ClassVar = (NOT_FOUND,)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.states: States = {}
        self.generations: dict[str, Generation] = {}
        """Those that exist, by the name of their tables."""
        self.ended: list[Generation] = []
        self.snapshots: dict[str, tuple[Snapshot, States]] = {}
        self.writes: dict[str, dict[str, list[KeyWrite]]] = {}
        self.observations: list[Observation] = []
        self._values = 0
        # Many changes of few kinds find more than few of each (Groce et al., Swarm Testing, 2012).
        kinds = [kind for kind in KINDS if context.rng.random() < 0.5]
        self._kinds = kinds or list(KINDS)

    async def prepare(self) -> None:
        for name in NAMES[:2]:
            await self._apply(self._creation(name))

    def start(self, nursery: trio.Nursery, until: float) -> None:
        super().start(nursery, until)
        nursery.start_soon(self._operate, until)
        nursery.start_soon(self._advance_clock, until)

    # Items

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        name = rng.choice(NAMES)
        choice = rng.random()
        if choice < 0.55:
            await self._write(client, node, name, f"{client}.{rng.randrange(KEYS_OF_CLIENT)}")
        elif choice < 0.9:
            other = f"c{rng.randrange(self.context.clients)}.{rng.randrange(KEYS_OF_CLIENT)}"
            await self._read(client, node, name, other)
        else:
            await self._scan(client, node, name, patience_s=0.0)

    async def _write(self, client: str, node: NodeId, name: str, key: str) -> bool:
        rng = self.context.rng
        self._values += 1
        value: Value = f"v{self._values}"
        request: dict[str, Any] = {"TableName": name}
        kind = rng.choice(("put", "put", "put", "expired", "delete"))
        if kind == "delete":
            value = None
            request["Key"] = {"k": {"S": key}}
        else:
            item = {"k": {"S": key}, "g": {"S": f"g{self._values % 3}"}}
            if rng.random() < 0.5:
                item["h"] = {"S": f"h{self._values % 2}"}
            if kind == "expired":
                value = f"{EXPIRED}{value}"
                item["at"] = {"N": str(int(self.context.wall()) - 1_000)}
            request["Item"] = item | {"v": {"S": value}}
        write = KeyWrite(value, self.sender.next_moment())
        self.writes.setdefault(name, {}).setdefault(key, []).append(write)
        outcome = await self.ask(client, node, "DeleteItem" if kind == "delete" else "PutItem", request)
        write.ended, write.done = self.sender.next_moment(), isinstance(outcome, Done)
        if isinstance(outcome, Refused):
            self.writes[name][key].remove(write)
            self._note_missing(name, write.sent, outcome)
        return write.done

    async def _read(self, client: str, node: NodeId, name: str, key: str) -> bool:
        sent = self.sender.next_moment()
        request = {"TableName": name, "Key": {"k": {"S": key}}}
        outcome = await self.ask(client, node, "GetItem", request)
        if isinstance(outcome, Done):
            item = outcome.answer.get("Item")
            value = None if item is None else item["v"]["S"]
            self._note(Observation(name, key, sent, self.sender.next_moment(), value))
        self._note_missing(name, sent, outcome)
        return isinstance(outcome, Done)

    async def _scan(
        self, client: str, node: NodeId, name: str, patience_s: float = 8.0
    ) -> dict[str, dict[str, Any]] | None:
        """Read a table in one page, and return its items by key."""
        sent = self.sender.next_moment()
        request = {"TableName": name, "ConsistentRead": True}
        outcome = await self.ask(client, node, "Scan", request, patience_s)
        self._note_missing(name, sent, outcome)
        if not isinstance(outcome, Done):
            return None
        ended = self.sender.next_moment()
        found = {item["k"]["S"]: item for item in outcome.answer["Items"]}
        for key in {*found, *self.writes.get(name, ())}:
            value = found[key]["v"]["S"] if key in found else None
            self._note(Observation(name, key, sent, ended, value, by=f"a scan from {node}"))
        return found

    def _note(self, observation: Observation) -> None:
        self.observations.append(observation)

    def _note_missing(self, name: str, sent: int, outcome: Outcome) -> None:
        if outcome == Refused("ResourceNotFoundException"):
            self._note(Observation(name, "", sent, self.sender.next_moment(), None, found=False))

    # Tables

    async def _operate(self, until: float) -> None:
        """Change tables one after the other, and check the result."""
        context = self.context
        with context.rng.for_task("operator"):
            while context.now() < until and self.sender.sent < context.operations_max:
                await context.sleep(context.rng.expovariate(1 / CHANGE_MEAN_S))
                if context.live():
                    await self._apply(self._drawn_change())

    def _drawn_change(self) -> Change:
        rng = self.context.rng
        kind, name = rng.choice(self._kinds), rng.choice(NAMES)
        missing = [each for each in NAMES if each not in self.states]
        state = self.states.get(name)
        if state is None or len(missing) > 1:
            return self._creation(missing[0])
        match kind:
            case "restore" if not self.snapshots or rng.random() < 0.3:
                return Change(self.states, "snapshot", {})
            case "restore":
                id_, (snapshot, states) = rng.choice(list(self.snapshots.items()))
                return Change(states, "restore", {"id": id_}, snapshot)
            case "reset" if rng.random() < 0.3:
                return Change({}, "reset", {})
            case "delete":
                without = {other: each for other, each in self.states.items() if other != name}
                return Change(without, "DeleteTable", {"TableName": name})
            case "stream":
                return self._enable_stream(name, state)
            case "time to live":
                return self._enable_time_to_live(name, state)
            case "encryption":
                changed = attrs.evolve(state, encrypted=not state.encrypted)
                return self._update(
                    name, changed, "UpdateTable", {"SSESpecification": {"Enabled": changed.encrypted}}
                )
            case _:
                return self._update_index(name, state, rng.choice(list(INDEXES)))

    def _creation(self, name: str) -> Change:
        request = declare(name, "k")
        stream = self.context.rng.random() < 0.5
        if stream:
            request["StreamSpecification"] = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
        return Change({**self.states, name: TableState(stream=stream)}, "CreateTable", request)

    def _update(self, name: str, state: TableState, operation: str, request: dict[str, Any]) -> Change:
        return Change({**self.states, name: state}, operation, {"TableName": name, **request})

    def _enable_stream(self, name: str, state: TableState) -> Change:
        specification: dict[str, Any] = {"StreamEnabled": not state.stream}
        if not state.stream:
            specification["StreamViewType"] = "NEW_AND_OLD_IMAGES"
        changed = attrs.evolve(state, stream=not state.stream)
        return self._update(name, changed, "UpdateTable", {"StreamSpecification": specification})

    def _enable_time_to_live(self, name: str, state: TableState) -> Change:
        changed = attrs.evolve(state, time_to_live=not state.time_to_live)
        specification = {"Enabled": changed.time_to_live, "AttributeName": "at"}
        return self._update(name, changed, "UpdateTimeToLive", {"TimeToLiveSpecification": specification})

    def _update_index(self, name: str, state: TableState, index: str) -> Change:
        changed = attrs.evolve(state, indexes=state.indexes ^ {index})
        request: dict[str, Any] = {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": index}}]}
        if index not in state.indexes:
            attributes = ["k", *sorted(INDEXES[each] for each in changed.indexes)]
            created = {
                "IndexName": index,
                "KeySchema": [{"AttributeName": INDEXES[index], "KeyType": "HASH"}],
                "Projection": {"ProjectionType": "ALL"},
            }
            request = {
                "AttributeDefinitions": [
                    {"AttributeName": each, "AttributeType": "S"} for each in attributes
                ],
                "GlobalSecondaryIndexUpdates": [{"Create": created}],
            }
        return self._update(name, changed, "UpdateTable", request)

    async def _apply(self, change: Change) -> None:
        """Request a change, and compare the tables with the possible results."""
        sent = self.sender.next_moment()
        patience_s = self.context.rng.choice((0.02, 0.5, PATIENCE_S, PATIENCE_S, PATIENCE_S))
        outcome = await self._send(change, patience_s)
        ended = self.sender.next_moment()
        if isinstance(outcome, Unknown):
            await self.context.sleep(IN_FLIGHT_S)
        if change.operation == "snapshot":
            if isinstance(outcome, Done):
                taken = Snapshot((sent, ended), dict(self.generations))
                states = {name: attrs.evolve(state, table_id=None) for name, state in self.states.items()}
                self.snapshots = {outcome.answer["id"]: (taken, states)}  # the others are not used again
        elif change.operation == "reset" and not isinstance(outcome, Refused):
            self.snapshots.clear()
        # TTL may be changed once an hour only.
        if outcome == Refused("ValidationException") and change.operation != "UpdateTimeToLive":
            self.violations.append(f"{change.operation} {change.parameters} is rejected as invalid")
        before = self.states
        possible = {Done: [change.states], Refused: [before]}.get(type(outcome), [before, change.states])
        await self._learn(change, possible, sent)

    async def _send(self, change: Change, patience_s: float) -> Outcome:
        if change.operation[0].islower():
            return await self.sender.control("operator", change.operation, change.parameters, patience_s)
        node = self.context.rng.choice(self.context.live())
        return await self.ask("operator", node, change.operation, change.parameters, patience_s)

    async def _learn(self, change: Change, possible: list[States], sent: int) -> None:
        """Record the existing tables."""
        found = await self._find_states()
        if not any(_are_like(found, states) for states in possible):
            self.violations.append(
                f"after {change.operation} {change.parameters} at {sent} there are {found}, not one of {possible}"
            )
        now = self.sender.next_moment()
        for name in NAMES:
            state, generation = found.get(name), self.generations.get(name)
            if generation is not None and (state is None or state.table_id != generation.table_id):
                generation.ended = (sent, now)
                self.ended.append(self.generations.pop(name))
            if state is not None:
                assert state.table_id is not None, "it was described"
                known = self.generations.get(name)
                if known is None:
                    known = Generation(name, state.table_id, (sent, now), change.restored)
                    self.generations[name] = known
                enabled = any(each[name].time_to_live for each in possible if name in each)
                known.expires = known.expires or state.time_to_live or enabled
        self.states = found

    async def _find_states(self) -> States:
        """Repeat requests until a node has described all tables."""
        while True:
            for node in self.context.live():
                states = await self._states_at(node)
                if states is not None:
                    return states
            await self.context.sleep(POLL_S)

    async def _states_at(self, node: NodeId) -> States | None:
        outcome = await self.ask("operator", node, "ListTables", {}, 8.0)
        if not isinstance(outcome, Done):
            return None
        states: dict[str, TableState] = {}
        for name in outcome.answer["TableNames"]:
            table = await self._describe(node, name)
            expiry = await self.ask("operator", node, "DescribeTimeToLive", {"TableName": name}, 8.0)
            if table is None or not isinstance(expiry, Done):
                return None
            if table["TableStatus"] != "DELETING":
                states[name] = TableState(
                    table["TableId"],
                    frozenset(
                        each["IndexName"]
                        for each in table.get("GlobalSecondaryIndexes", ())
                        if each["IndexStatus"] != "DELETING"
                    ),
                    "StreamSpecification" in table,
                    expiry.answer["TimeToLiveDescription"]["TimeToLiveStatus"] == "ENABLED",
                    _is_encrypted(table.get("SSEDescription", {})),
                )
        return states

    async def _describe(self, node: NodeId, name: str) -> dict[str, Any] | None:
        outcome = await self.ask("operator", node, "DescribeTable", {"TableName": name}, 8.0)
        if not isinstance(outcome, Done):
            return None
        table: dict[str, Any] = outcome.answer["Table"]
        return table

    async def _advance_clock(self, until: float) -> None:
        """Advance the clock, concurrently with all other changes."""
        context = self.context
        with context.rng.for_task("clock"):
            while context.now() < until and self.sender.sent < context.operations_max:
                await context.sleep(context.rng.expovariate(1 / ADVANCE_MEAN_S))
                if context.live():
                    body = {"advance": context.rng.choice(ADVANCES)}
                    await self.sender.control("clock", "clock", body, PATIENCE_S)

    # The end

    async def responds(self) -> None:
        for node in self.context.live():
            for name in self.states:
                await self.until(lambda: self._write("recovery", node, name, "recovery"))  # noqa: B023

    async def check(self) -> list[str]:
        begin = self.context.now()
        while wrong := [each for node in self.context.live() for each in await self._differences(node)]:
            if self.context.now() - begin > SETTLED_WITHIN_S:
                break
            await self.context.sleep(5 * POLL_S)
        generations = [*self.ended, *self.generations.values()]
        unexplained = violations(self.observations, generations, self.writes)
        return [*self.violations, *wrong, *unexplained]

    async def _differences(self, node: NodeId) -> list[str]:
        """Compare from one node all tables with their indexes and descriptions."""
        states = await self._states_at(node)
        if states != self.states:
            return [f"from {node} there are {states}, not {self.states}"]
        wrong: list[str] = []
        for name, state in states.items():
            items, table = await self._scan("recovery", node, name), await self._describe(node, name)
            if items is None or table is None:
                return [f"{node} does not respond for {name}"]
            wrong += _unsettled(table)
            if table["ItemCount"] != len(items):
                wrong.append(f"{node} counts {table['ItemCount']} items in {name}, which holds {len(items)}")
            if state.time_to_live:
                wrong += [
                    f"{key} of {name} has expired, and is there"
                    for key, item in items.items()
                    if "at" in item
                ]
            for index in state.indexes:
                wrong += await self._index_differences(node, name, index, items)
        return wrong

    async def _index_differences(
        self, node: NodeId, name: str, index: str, items: Mapping[str, dict[str, Any]]
    ) -> list[str]:
        outcome = await self.ask("recovery", node, "Scan", {"TableName": name, "IndexName": index}, 8.0)
        if not isinstance(outcome, Done):
            return [f"{node} does not read {index} of {name}"]
        shown = {item["k"]["S"]: item for item in outcome.answer["Items"]}
        wanted = {key: item for key, item in items.items() if INDEXES[index] in item}
        if shown == wanted:
            return []
        return [f"from {node}, {index} of {name} shows {sorted(shown)}, and the table has {sorted(wanted)}"]


def _are_like(found: States, wanted: States) -> bool:
    return found.keys() == wanted.keys() and all(found[name].is_like(wanted[name]) for name in found)


def _is_encrypted(described: Mapping[str, Any]) -> bool:
    """Whether a table has a KMS key after the change in progress, which always is one to or from the default key."""
    return ("KMSMasterKeyArn" in described) != (described.get("Status") == "UPDATING")


def _unsettled(table: Mapping[str, Any]) -> Iterator[str]:
    if table["TableStatus"] != "ACTIVE":
        yield f"{table['TableName']} is {table['TableStatus']}"
    if table.get("SSEDescription", {}).get("Status") == "UPDATING":
        yield f"the encryption of {table['TableName']} is UPDATING"
    for index in table.get("GlobalSecondaryIndexes", ()):
        if index["IndexStatus"] != "ACTIVE":
            yield f"{index['IndexName']} of {table['TableName']} is {index['IndexStatus']}"
