"""The sandboxes workload: each client creates sandboxes, writes to them, takes checkpoints, resets them, and ends or abandons them.

1. A sandbox has its initial items and its acknowledged writes. It has nothing of another sandbox, or of the time before a reset.
   That includes writes whose outcome was unknown.
2. No request for the ARN of another sandbox's table is performed, and no request with the key of a deleted sandbox.
3. When the clients have stopped, all sandboxes expire, and their tables are removed.
4. The ARN of the server's own table means the sandbox's table.
5. After a reset, a trigger gets the new writes of its sandbox, and no other record.
6. After a test run has returned to one of its checkpoints, the sandbox has the items of that checkpoint.
"""

from functools import partial
from typing import Any, ClassVar, Final

import attrs
import trio

from trinamo.access.namespaces import SANDBOX_PREFIX
from trinamo.base import NodeId
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.model.tables.specs import TableAddress
from trinamo.selfcheck.simulator.checks.errors import NOT_FOUND
from trinamo.selfcheck.simulator.workloads.requests import Done, Outcome, Refused, WorkloadContext
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare
from trinamo.server.init.source import Source
from trinamo.server.init.tables import InitialTable
from trinamo.sim.names import ACCESS_KEY, REGION

TABLE: Final = "boxed"
STREAMED: Final = "streamed"  # a reset rewinds this table, and reverts the other
_STREAM: Final = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
INITIAL: Final = tuple(
    InitialTable(Source(name), name, None, declare(name, "k") | more, (), [{"k": {"S": f"{name}/initial"}}])
    for name, more in ((TABLE, {}), (STREAMED, _STREAM))
)
"""The `--init` tables of a simulated cluster. Only sandboxes get them. Each key begins with the name of its table."""
_INITIAL_KEYS: Final = frozenset(f"{each.name}/initial" for each in INITIAL)
TTL_S: Final = 4.0
PATIENCE_S: Final = 8.0
EXPIRED_WITHIN_S: Final = 20.0
_ACTS: Final = (
    ("put",) * 6
    + ("scan",) * 5
    + ("remove", "reset", "reset", "checkpoint", "foreign", "trigger", "run", "delete", "abandon")
)
_ENDED: Final = "UnrecognizedClientException"


@attrs.define(eq=False)
class Box:
    """What a client knows about its sandbox."""

    id: str
    key: str
    items: set[str] = attrs.Factory(lambda: set(_INITIAL_KEYS))
    checkpoints: list[tuple[frozenset[str], frozenset[str]]] = attrs.Factory(
        lambda: [(_INITIAL_KEYS, frozenset())]
    )
    """The `items` and `in_doubt` of each."""
    in_doubt: set[str] = attrs.Factory(set)
    """The writes of unknown outcome."""


class Sandboxes(Workload):
    """Each item is put once, in one sandbox."""

    tables: ClassVar = ()
    needs_whole_cluster: ClassVar = True
    expected_errors: ClassVar = (NOT_FOUND, _ENDED, "AccessDeniedException")

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self._boxes: dict[str, Box] = {}

    async def act(self, client: str, node: NodeId) -> None:
        if (box := self._boxes.get(client)) is None:
            await self._open(client)
            return
        match self.context.rng.choice(_ACTS):
            case "put":
                await self._put(client, node, box)
            case "remove":
                await self._remove(client, node, box)
            case "scan":
                await self._scan(client, node, box)
            case "checkpoint":
                await self._checkpoint(client, box)
            case "reset":
                if await self._reset(client, box, self.context.rng.randrange(len(box.checkpoints))):
                    await self._scan(client, node, box)
            case "trigger":
                await self._trigger(client, node, box)
            case "run":
                await self._run(client, node, box)
            case "foreign":
                other = self.context.rng.choice(list(self._boxes.values()))
                arn = TableAddress(other.id, REGION, TABLE).arn
                if (
                    isinstance(await self._send(client, node, box, "Scan", TableName=arn), Done)
                    and other is not box
                ):
                    self.violations.append(f"the sandbox {box.id} has read {arn}")
            case "delete":
                if await self._control(client, f"DELETE sandboxes/{box.id}"):
                    if isinstance(await self._send(client, node, box, "ListTables"), Done):
                        self.violations.append(f"the key of the sandbox {box.id} works after its end")
                    self._boxes.pop(client, None)
            case _:
                del self._boxes[client]

    async def responds(self) -> None:
        for node in self.context.live():
            await self.until(partial(self._write_and_read, node))
        await self.until(self._delivers)

    async def _delivers(self) -> bool:
        box = self._boxes.get("recovery") or await self._open("recovery")
        return box is not None and await self._trigger("recovery", self.context.live()[0], box)

    async def check(self) -> list[str]:
        deadline = self.context.now() + EXPIRED_WITHIN_S
        while (left := await self._accounts_with_tables()) and self.context.now() < deadline:
            await self.context.sleep(1.0)
        return [*self.violations, *(f"the tables of the sandbox {each} were never removed" for each in left)]

    async def _accounts_with_tables(self) -> list[str]:
        assert self.context.control is not None, "this workload needs a control plane"
        tables = (await self.context.control("GET cluster", {}))["tables"]
        return [each["account"] for each in tables if each["account"].startswith(SANDBOX_PREFIX)]

    async def _write_and_read(self, node: NodeId) -> bool:
        box = self._boxes.get("recovery") or await self._open("recovery")
        return (
            box is not None
            and await self._put("recovery", node, box) is not None
            and await self._scan("recovery", node, box)
        )

    async def _open(self, client: str) -> Box | None:
        if made := await self._control(
            client, "sandboxes", ttl=TTL_S, advice=self.context.rng.random() < 0.25
        ):
            self._boxes[client] = Box(made["id"], made[ACCESS_KEY])
        return self._boxes.get(client)

    async def _checkpoint(self, client: str, box: Box) -> bool:
        if is_done := bool(await self._control(client, f"sandboxes/{box.id}/checkpoint")):
            box.checkpoints.append((frozenset(box.items), frozenset(box.in_doubt)))
        return is_done

    async def _reset(self, client: str, box: Box, number: int) -> bool:
        if is_done := bool(await self._control(client, f"sandboxes/{box.id}/reset", checkpoint=number)):
            del box.checkpoints[number + 1 :]
            box.items, box.in_doubt = map(set, box.checkpoints[-1])
        return is_done

    async def _run(self, client: str, node: NodeId, box: Box) -> None:
        """Take two checkpoints as a test run does, and return to both, the earlier one first."""
        if not (run := await self._control(client, "runs", key=box.key)):
            return
        path, number, taken = f"runs/{run['id']}", 0, []
        for _ in range(2):
            if not (made := await self._control(client, f"{path}/checkpoints", after=number)):
                return
            number = made["checkpoint"]
            taken.append((number, set(box.items), set(box.in_doubt)))
            await self._put(client, node, box)
            await self._remove(client, node, box)
        for number, items, in_doubt in taken:
            body = {"checkpoint": number, "reset": self.context.rng.random() < 0.5}
            if not isinstance(await self.sender.control(client, f"{path}/return", body, PATIENCE_S), Done):
                self._boxes.pop(client, None)
                return
            # Only a reset stops a write that is still on its way.
            box.items, box.in_doubt = items, in_doubt if body["reset"] else in_doubt | box.in_doubt
            await self._scan(client, node, box)

    async def _trigger(self, client: str, node: NodeId, box: Box) -> bool:
        """Leave a record unprocessed in one test, and fetch the first event of the next. After a failure, abandon the sandbox."""
        added = await self._control(client, f"sandboxes/{box.id}/triggers", Table=STREAMED)
        if not added or not await self._checkpoint(client, box):
            return False
        path = f"sandboxes/{box.id}/triggers/{added['name']}"
        await self._put(client, node, box, STREAMED)
        is_reset = await self._reset(client, box, len(box.checkpoints) - 1)
        key = await self._put(client, node, box, STREAMED) if is_reset else None
        invocation = await self._control(client, f"{path}/next") if key else {}
        if "event" not in invocation:
            self._boxes.pop(client, None)
            return False
        seen = {record["dynamodb"]["Keys"]["k"]["S"] for record in invocation["event"]["Records"]}
        if seen != {key}:
            self.violations.append(f"the trigger of the sandbox {box.id} got {sorted(seen)}, not {key}")
        async with trio.open_nursery() as nursery:  # the removal waits for the reply, and ends its request
            nursery.start_soon(
                partial(self._control, client, f"{path}/next", request_id=invocation["request_id"])
            )
            await self._control(client, f"DELETE {path}")
        return True

    async def _control(self, client: str, name: str, **body: Any) -> dict[str, Any]:
        """Return the response. After a failure the state of the sandbox is unknown, so the client abandons it."""
        outcome = await self.sender.control(client, name, body, PATIENCE_S)
        if isinstance(outcome, Done) and outcome.answer:
            return outcome.answer
        self._boxes.pop(client, None)
        return {}

    async def _send(self, client: str, node: NodeId, box: Box, operation: str, **parameters: Any) -> Outcome:
        outcome = await self.ask(client, node, operation, {**parameters, ACCESS_KEY: box.key})
        if outcome == Refused(_ENDED):
            self._boxes.pop(client, None)
        return outcome

    def _draw_table(self) -> str:
        return self.context.rng.choice((TABLE, TABLE, STREAMED))

    async def _put(self, client: str, node: NodeId, box: Box, table: str | None = None) -> str | None:
        """Return the item's key if the write is acknowledged."""
        table = table or self._draw_table()
        key = f"{table}/{box.id}/{self.sender.next_moment()}"
        name = self.context.rng.choice((table, table, TableAddress(DEFAULT_ACCOUNT, REGION, table).arn))
        outcome = await self._send(client, node, box, "PutItem", TableName=name, Item={"k": {"S": key}})
        if not isinstance(outcome, Refused):
            (box.items if isinstance(outcome, Done) else box.in_doubt).add(key)
        return key if isinstance(outcome, Done) else None

    async def _remove(self, client: str, node: NodeId, box: Box) -> None:
        key = self.context.rng.choice(sorted(box.items | _INITIAL_KEYS))
        table = key.partition("/")[0]
        outcome = await self._send(client, node, box, "DeleteItem", TableName=table, Key={"k": {"S": key}})
        if isinstance(outcome, Done):
            box.items.discard(key)
        elif not isinstance(outcome, Refused):
            box.in_doubt.add(key)

    async def _scan(self, client: str, node: NodeId, box: Box) -> bool:
        table = self._draw_table()
        outcome = await self._send(client, node, box, "Scan", TableName=table, ConsistentRead=True)
        if outcome == Refused("ResourceNotFoundException"):
            self.violations.append(f"the sandbox {box.id} has lost its table")
        if not isinstance(outcome, Done):
            return False
        seen = {item["k"]["S"] for item in outcome.answer["Items"]} - box.in_doubt
        expected = {key for key in box.items - box.in_doubt if key.startswith(table)}
        if seen != expected:
            self.violations.append(f"the sandbox {box.id} has {sorted(seen)}, not {sorted(expected)}")
        return True
