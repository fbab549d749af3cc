"""The stream workload: items are put, updated and deleted, and a consumer that crashes now and then reads the stream.

1. The stream is the history of the table: the old image of each record is the new image of the item's record before,
   the last new image is what the table holds, and sequence numbers grow.
2. Every acknowledged write is in the stream once, and nothing else is.
3. The records that a consumer read during the faults are in the stream at the end.
"""

from typing import Any, ClassVar, Final

import trio

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.requests import POLL_S, Done, Unknown, WorkloadContext
from trinamo.selfcheck.simulator.workloads.streams.stream_reader import StreamReader, consume
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "streamed"
WITHIN_S: Final = 15.0


class Stream(Workload):
    """Items with unique values, and their stream."""

    tables: ClassVar = (
        {
            **declare(TABLE, "k"),
            "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
        },
    )

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.consumer = StreamReader(self.sender, TABLE)
        self.sent: set[tuple[str, str]] = set()
        self.answered: set[tuple[str, str]] = set()
        self._values = 0

    async def act(self, client: str, node: NodeId) -> None:
        draw = self.context.rng.choice
        await self._write(client, node, draw(("put", "put", "update", "update", "delete")), self._key())

    def _key(self) -> str:
        return f"k{self.context.rng.randrange(self.context.keys)}"

    async def _write(self, client: str, node: NodeId, kind: str, key: str, patience_s: float = 0.0) -> bool:
        item: dict[str, Any] = {"k": {"S": key}}
        if kind == "delete":
            outcome = await self.ask(
                client, node, "DeleteItem", {"TableName": TABLE, "Key": item}, patience_s
            )
            return isinstance(outcome, Done)
        self._values += 1
        value = f"v{self._values}"
        request: dict[str, Any] = {"TableName": TABLE, "Item": {**item, "v": {"S": value}}}
        if kind == "update":
            request = {
                "TableName": TABLE,
                "Key": item,
                "UpdateExpression": "SET v = :v",
                "ExpressionAttributeValues": {":v": {"S": value}},
            }
        operation = "PutItem" if kind == "put" else "UpdateItem"
        outcome = await self.ask(client, node, operation, request, patience_s)
        if isinstance(outcome, Done | Unknown):
            self.sent.add((key, value))
        if isinstance(outcome, Done):
            self.answered.add((key, value))
        return isinstance(outcome, Done)

    async def responds(self) -> None:
        for node in self.context.live():
            for number in range(self.context.keys):
                await self.until(lambda: self._write("recovery", node, "put", f"k{number}", 8.0))  # noqa: B023

    def start(self, nursery: trio.Nursery, until: float) -> None:
        super().start(nursery, until)
        nursery.start_soon(consume, self.consumer, "consumer", until)

    async def check(self) -> list[str]:
        begin = self.context.now()
        while wrong := await self._wrong():
            if self.context.now() - begin > WITHIN_S:
                return wrong
            await self.context.sleep(5 * POLL_S)
        return []

    async def _wrong(self) -> list[str]:
        wrong: list[str] = []
        for node in self.context.live():
            reader = StreamReader(self.sender, TABLE)
            if not await reader.read_all(node):
                return [f"{node} does not return the stream"]
            wrong += [
                f"from {node}: {fault}" for fault in [*reader.violations(), *await self._unlike(node, reader)]
            ]
            wrong += self._invented(reader)
        return wrong

    async def _unlike(self, node: NodeId, reader: StreamReader) -> list[str]:
        """Compare a stream with its table, and with what the consumer read of it."""
        answer = await reader.ask(node, "Scan", {"TableName": TABLE, "ConsistentRead": True})
        if answer is None:
            return ["the table could not be read"]
        held = {str({"k": item["k"]}): item for item in answer["Items"]}  # few keys: one page
        wrong = reader.differences(self.consumer)
        if held != reader.images():
            wrong.append(f"the table holds {held}, the stream ends with {reader.images()}")
        return wrong

    def _invented(self, reader: StreamReader) -> list[str]:
        images = [record["dynamodb"].get("NewImage") for record in reader.in_order()]
        seen = [(image["k"]["S"], image["v"]["S"]) for image in images if image is not None]
        wrong = [f"{each} is in the stream, but was never written" for each in sorted(set(seen) - self.sent)]
        wrong += [
            f"{each} was acknowledged, and is not in the stream" for each in sorted(self.answered - set(seen))
        ]
        if len(seen) != len(set(seen)):
            wrong.append(f"a value comes twice: {sorted(seen)}")
        return wrong
