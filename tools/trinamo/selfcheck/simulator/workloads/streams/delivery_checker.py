"""Writes of unique values, and a check of the records that a data stream or a function received, at least once."""

from collections.abc import Mapping, Sequence
from typing import Any

import attrs

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.requests import Done, Unknown
from trinamo.selfcheck.simulator.workloads.workload import Workload

Record = dict[str, Any]
"""A stream record of DynamoDB: `eventID`, and under `dynamodb` keys and images."""


@attrs.define(eq=False)
class DeliveryChecker:
    """Writes to a table, and checks the records that were delivered of them.

    1. Every acknowledged write is delivered at least once, and nothing else is.
    2. The records of each item arrive in the order of its changes, and the last one has the image that the table holds.
       If a record arrives several times, its first arrival counts; or its last with `by_last`, for a receiver that may
       take only a part of a batch.
    """

    workload: Workload
    table: str
    by_last: bool = False
    sent: set[tuple[str, str]] = attrs.Factory(set)
    answered: set[tuple[str, str]] = attrs.Factory(set)
    _values: int = 0

    async def write_any(self, client: str, node: NodeId) -> None:
        """Put, update or delete some item."""
        rng = self.workload.context.rng
        key = f"k{rng.randrange(self.workload.context.keys)}"
        await self.write(client, node, rng.choice(("put", "put", "update", "delete")), key)

    async def write(self, client: str, node: NodeId, kind: str, key: str, patience_s: float = 0.0) -> bool:
        """Put, update or delete an item; True if that was acknowledged."""
        ask = self.workload.ask
        place: dict[str, Any] = {"TableName": self.table, "Key": {"k": {"S": key}}}
        if kind == "delete":
            return isinstance(await ask(client, node, "DeleteItem", place, patience_s), Done)
        self._values += 1
        value = f"v{self._values}"
        if kind == "put":
            item = {"k": {"S": key}, "v": {"S": value}}
            outcome = await ask(client, node, "PutItem", {"TableName": self.table, "Item": item}, patience_s)
        else:
            values = {":v": {"S": value}}
            request = {**place, "UpdateExpression": "SET v = :v", "ExpressionAttributeValues": values}
            outcome = await ask(client, node, "UpdateItem", request, patience_s)
        if isinstance(outcome, Done | Unknown):
            self.sent.add((key, value))
        if isinstance(outcome, Done):
            self.answered.add((key, value))
        return isinstance(outcome, Done)

    async def respond(self) -> None:
        """Return when every node has carried out a write of every key."""
        for node in self.workload.context.live():
            for number in range(self.workload.context.keys):
                await self.workload.until(lambda: self.write("recovery", node, "put", f"k{number}", 8.0))  # noqa: B023

    async def violations(self, records: Sequence[Record]) -> list[str]:
        """Return what is wrong with the delivered records."""
        answer = await self.workload.sender.send_until_done(
            "Scan", {"TableName": self.table, "ConsistentRead": True}
        )
        held = {item["k"]["S"]: item for item in answer["Items"]}  # few keys: one page
        seen = {
            (image["k"]["S"], image["v"]["S"])
            for record in records
            if (image := record["dynamodb"].get("NewImage")) is not None
        }
        wrong = [f"{each} was delivered, but never written" for each in sorted(seen - self.sent)]
        wrong += [f"{each} was acknowledged, but not delivered" for each in sorted(self.answered - seen)]
        for key, changes in self.by_item(records).items():
            wrong += _disorder(key, changes)
            last = changes[-1]["dynamodb"].get("NewImage")
            if last != held.get(key):
                wrong.append(
                    f"the last record of {key} has the new image {last}, but the table has {held.get(key)}"
                )
        return wrong

    def by_item(self, records: Sequence[Record]) -> Mapping[str, list[Record]]:
        """Return the records of each item, each once, in the order of their first or last arrival."""
        numbered = list(enumerate(records))
        counting = {record["eventID"]: at for at, record in (numbered if self.by_last else numbered[::-1])}
        changes: dict[str, list[Record]] = {}
        for at, record in numbered:
            if counting[record["eventID"]] == at:
                changes.setdefault(record["dynamodb"]["Keys"]["k"]["S"], []).append(record)
        return changes


def _disorder(key: str, changes: Sequence[Record]) -> list[str]:
    image: Any = None
    for record in changes:
        inside = record["dynamodb"]
        if inside.get("OldImage") != image:
            return [f"a record of {key} has the old image {inside.get('OldImage')}, but the item was {image}"]
        image = inside.get("NewImage")
    return []
