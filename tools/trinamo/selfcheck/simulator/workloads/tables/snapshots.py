"""The snapshots workload: an operator takes, restores and deletes named snapshots and resets, while clients write two tables.

Each write is a transaction that puts one key into both tables. Each snapshot has a name of its own.

1. A snapshot whose request succeeded is listed, and can be restored, until its deletion. One that was refused or deleted is not listed.
2. A restored snapshot has the same keys in both tables, and the same in each restore.
3. It has every write that was acknowledged before it began, unless a reset or a restore may have undone that write.
"""

from typing import ClassVar

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.checks.errors import NOT_FOUND
from trinamo.selfcheck.simulator.workloads.requests import (
    PATIENCES_S,
    Done,
    Outcome,
    Refused,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

_TABLES = ("left", "right")


class Snapshots(Workload):
    """The client c0 is the operator."""

    tables: ClassVar = tuple(declare(name, "k") for name in _TABLES)
    needs_whole_cluster = True
    takes_turns = False
    expected_errors: ClassVar = (NOT_FOUND,)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self._count = 0
        self._replacements = 0
        self._is_in_doubt = False  # a reset or a restore is running, or may still take effect
        self._acknowledged: set[str] = set()  # since the last replacement
        self._kept: dict[str, set[str]] = {}  # the keys that each snapshot must have
        self._absent: set[str] = set()

    async def act(self, client: str, node: NodeId) -> None:
        if client != "c0":
            await self._write(client, node)
        elif not self._kept:
            await self._take()
        else:
            await self.context.rng.choice((self._take, self._take, self._replace, self._delete))()

    async def responds(self) -> None:
        await self.until(self._take)

    async def check(self) -> list[str]:
        listed = await self._insist("GET snapshot", {})
        names = {each["name"] for each in listed.answer["snapshots"]}
        if wrong := (self._kept.keys() - names) | (self._absent & names):
            return [f"the list of snapshots is wrong about {sorted(wrong)}"]
        for name in sorted(names):  # also those of unknown outcome
            first, second = await self._restored(name), await self._restored(name)
            if any(keys != first[0] for keys in (*first, *second)):
                self.violations.append(f"the tables of {name} differ: {[*map(sorted, (*first, *second))]}")
            if lost := self._kept.get(name, set()) - first[0]:
                self.violations.append(f"{name} lacks {sorted(lost)}")
        return self.violations

    def _new_name(self) -> str:
        self._count += 1
        return f"N{self._count}"

    async def _write(self, client: str, node: NodeId) -> None:
        key, before = self._new_name(), None if self._is_in_doubt else self._replacements
        actions = [{"Put": {"TableName": table, "Item": {"k": {"S": key}}}} for table in _TABLES]
        outcome = await self.ask(client, node, "TransactWriteItems", {"TransactItems": actions})
        if isinstance(outcome, Done) and before == self._replacements:
            self._acknowledged.add(key)

    async def _control(self, request: str, body: dict[str, str]) -> Outcome:
        return await self.sender.control("c0", request, body, PATIENCES_S[-1])

    async def _insist(self, request: str, body: dict[str, str]) -> Done:
        while not isinstance(outcome := await self._control(request, body), Done):
            await self.think()
        return outcome

    async def _take(self) -> bool:
        name, keys = self._new_name(), set(self._acknowledged)
        match await self._control("snapshot", {"name": name}):
            case Done():
                self._kept[name] = keys
            case Refused():
                self._absent.add(name)
        return name in self._kept

    async def _replace(self) -> None:
        """Restore a snapshot, perhaps after a reset. Only a success is certain to leave both tables."""
        name = self.context.rng.choice(list(self._kept))
        self._replacements += 1
        self._acknowledged.clear()
        was_in_doubt, self._is_in_doubt = self._is_in_doubt, True
        outcomes = [await self._control("reset", {})] if self.context.rng.random() < 0.3 else []
        outcomes.append(await self._control("restore", {"id": name}))
        self._is_in_doubt = was_in_doubt or not all(isinstance(each, Done) for each in outcomes)

    async def _delete(self) -> None:
        del self._kept[name := self.context.rng.choice(list(self._kept))]
        if isinstance(await self._control(f"DELETE snapshot/{name}", {}), Done):
            self._absent.add(name)

    async def _restored(self, name: str) -> list[set[str]]:
        """Restore a snapshot, and return the keys of each table. A table that a reset had removed has none."""
        await self._insist("restore", {"id": name})
        present = (await self.sender.send_until_done("ListTables", {}))["TableNames"]
        found: list[set[str]] = []
        for table in _TABLES:
            keys: set[str] = set()
            request = {"TableName": table, "ConsistentRead": True}
            while table in present:
                page = await self.sender.send_until_done("Scan", request)
                keys.update(each["k"]["S"] for each in page["Items"])
                if "LastEvaluatedKey" not in page:
                    break
                request["ExclusiveStartKey"] = page["LastEvaluatedKey"]
            found.append(keys)
        return found
