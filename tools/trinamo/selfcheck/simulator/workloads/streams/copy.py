"""The copy workload: items are put and deleted while `trinamo copy --follow` runs, crashes and resumes.

1. When the writers have stopped and the copy has caught up, the target equals the source.
2. The copy's own verification says so, too.
3. It never takes one of its own writes for that of another program.
"""

import copy
import json
from collections.abc import Mapping
from typing import Any, ClassVar, Final

import attrs
import trio

from trinamo.base import NodeId
from trinamo.client.calls.caller import Caller
from trinamo.client.calls.pace import Pace
from trinamo.client.environment import ByteStream, Rng
from trinamo.client.errors import ClientError, error_of
from trinamo.client.network.transport import Lost, Unsent
from trinamo.client.retries import Policy
from trinamo.copying.definitions import find_table
from trinamo.copying.items import Item
from trinamo.copying.ledger import Ledger
from trinamo.copying.progress import CopyFailed, Progress
from trinamo.copying.table_copy import CopyPlan, TableCopy
from trinamo.model.requests.errors import ApiError
from trinamo.selfcheck.simulator.checks.errors import CONFLICT, NOT_FOUND
from trinamo.selfcheck.simulator.workloads.requests import PATIENCES_S, POLL_S, Done, WorkloadContext
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

SOURCE: Final = "original"
TARGET: Final = "duplicate"
ITEMS: Final = 24
RATE: Final = 30.0  # so that a scan has several pages, and writes and crashes fall between them
LIFETIME_MEAN_S: Final = 2.0
SAVE_S: Final = 0.3


@attrs.frozen
class _Connection:
    """The client's transport and environment, on the context of a workload."""

    context: WorkloadContext

    @property
    def rng(self) -> Rng:
        return self.context.rng

    def monotonic(self) -> float:
        return self.context.now()

    def wall(self) -> float:
        return self.context.wall()

    async def sleep(self, seconds: float, /) -> None:
        await self.context.sleep(seconds)

    async def connect(self, host: str, port: int, tls: bool = False, /) -> ByteStream:
        raise OSError("a workload has no network")

    async def call(self, operation: str, parameters: Mapping[str, Any]) -> dict[str, Any]:
        if not (nodes := self.context.live()):
            raise Unsent("no node is alive")
        with trio.move_on_after(PATIENCES_S[-1]):
            try:
                request = json.loads(json.dumps(parameters))
                return await self.context.perform(self.context.rng.choice(nodes), operation, request)
            except ApiError as error:
                raise error_of(error.status, error.body()) from None
        raise Lost("no response in time")


class Copy(Workload):
    """A table with a stream, and its copy."""

    tables: ClassVar = (
        {
            **declare(SOURCE, "k"),
            "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
        },
    )
    needs_steady_clock: ClassVar = True  # a day later the stream has lost its records
    expected_errors: ClassVar = (NOT_FOUND, CONFLICT)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        connection = _Connection(context)
        self._caller = Caller(connection, connection, Policy(pause_s_max=0.5))
        self._saved: Progress = {}
        self._ledger = Ledger()
        self._values = 0

    async def prepare(self) -> None:
        writes = [{"PutRequest": {"Item": {"k": {"S": f"k{number}"}}}} for number in range(ITEMS)]
        await self.sender.send_until_done("BatchWriteItem", {"RequestItems": {SOURCE: writes}})

    async def act(self, client: str, node: NodeId) -> None:
        key = {"k": {"S": f"k{self.context.rng.randrange(ITEMS)}"}}
        self._values += 1
        if self.context.rng.random() < 0.3:
            await self.ask(client, node, "DeleteItem", {"TableName": SOURCE, "Key": key})
        else:
            item = {**key, "v": {"N": str(self._values)}}
            await self.ask(client, node, "PutItem", {"TableName": SOURCE, "Item": item})

    def start(self, nursery: trio.Nursery, until: float) -> None:
        super().start(nursery, until)
        nursery.start_soon(self._crash_again_and_again, until)

    async def _crash_again_and_again(self, until: float) -> None:
        context = self.context
        with context.rng.for_task("copier"):
            while context.now() < until:
                with trio.move_on_after(context.rng.expovariate(1 / LIFETIME_MEAN_S)):
                    await self._run_once(finish=False)
                await context.sleep(POLL_S)

    def _note_undone(self, table: str, key: Item, item: Item | None) -> None:
        self.violations.append(f"the copy reports another program's write of {item} to {key} of {table}")

    async def _run_once(self, *, finish: bool) -> int | None:
        """Do what the command does, from the saved progress. Return how many items differ, None after an error."""
        progress = copy.deepcopy(self._saved)
        pace = Pace(self._caller.environment, RATE)
        plan = CopyPlan(self._caller, pace, 2, True, lambda _: None, self._ledger, self._note_undone)

        async def keep_saving() -> None:
            while True:
                self._saved = copy.deepcopy(progress)
                await self.context.sleep(SAVE_S)

        differing = None
        try:
            if (source := await find_table(self._caller, SOURCE)) is None:
                return None
            table = await TableCopy.open(source, TARGET, plan, progress)
            self._saved = copy.deepcopy(progress)
            async with trio.open_nursery() as nursery:
                nursery.start_soon(keep_saving)
                await table.scan()
                await table.follow(lambda: finish)
                differing = (await table.verify(repair=False)).differing
                nursery.cancel_scope.cancel()
        except* ClientError:
            self.context.note("the copy has ended with an error")
        except* CopyFailed as group:
            self.context.note(f"the copy has failed: {group.exceptions}")
            if finish:
                self.violations.append(f"the copy cannot go on: {group.exceptions}")
        return differing

    async def responds(self) -> None:
        async def reads(node: NodeId) -> bool:
            request = {"TableName": SOURCE, "ConsistentRead": True}
            return isinstance(await self.ask("recovery", node, "Scan", request, PATIENCES_S[-1]), Done)

        for node in self.context.live():
            await self.until(lambda: reads(node))  # noqa: B023  # awaited at once

    async def check(self) -> list[str]:
        while (differing := await self._run_once(finish=True)) is None:
            if self.violations:
                return []
            await self.context.sleep(POLL_S)
        source, target = await self._items(SOURCE), await self._items(TARGET)
        wrong = [] if source == target else [f"the source has {source}, and its copy {target}"]
        if bool(differing) != bool(wrong):
            wrong.append(f"the verification finds {differing} items that differ")
        return wrong

    async def _items(self, table: str) -> dict[str, Any]:
        page = await self.sender.send_until_done("Scan", {"TableName": table, "ConsistentRead": True})
        return {item["k"]["S"]: item.get("v") for item in page["Items"]}  # few keys: one page
