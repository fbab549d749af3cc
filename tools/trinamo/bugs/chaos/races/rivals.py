"""A made-up caller B, for the races that no call of the tests can show. It writes the item that caller A reads.

A rule uses it like this:

    for found in read_then_edited(call.usual):
        in_order, between = found.rival().setting("status", {"S": "canceled"}).plans()

The run of `in_order` shows what A does if it sees the rival's change. The run of `between` shows what A does if the change
comes just after its read.
"""

from collections.abc import Iterator
from typing import NamedTuple, Self

import attrs
import orjson

from trinamo.base import Tree
from trinamo.bugs.chaos.records.plans import Ask, Interfere, Perform, Plan, Steps
from trinamo.bugs.chaos.records.runs import Address, Request, Row, Run
from trinamo.bugs.chaos.records.writes import compares_values
from trinamo.model.requests.errors import ApiError


@attrs.frozen
class Rival:
    """A disturbance that writes the item which A's request `read` finds, just before A's request `when`.

    It sets `attribute` to `value`. Without an attribute, it deletes the item.
    """

    read: Address
    when: Address
    attribute: str | None = None
    value: bytes = b""
    """An attribute value as JSON."""
    position: int = 0
    """Which of the items of a Query it is."""

    @classmethod
    def between(cls, read: Request, write: Request, row: Row) -> Self:
        """Return a rival that deletes the item of `row` between `read` and `write`. `setting` turns it into an edit."""
        # Find the item among those that the read has returned. A GetItem that has found nothing gets the position 0.
        positions = (at for at, item in enumerate(read.found) if row.key.items() <= item.items())
        return cls(read.address, write.address, position=next(positions, 0))

    def setting(self, attribute: str, value: Tree) -> Self:
        return attrs.evolve(self, attribute=attribute, value=orjson.dumps(value))

    def plans(self) -> tuple[Plan, Plan]:
        """Return the plan in which B comes first, and the plan in which it comes between the read and the write."""
        return Plan(attrs.evolve(self, when=self.read)), Plan(self)

    def respond(self, request: Request, run: Run) -> Steps:
        """Handle one request of A.

        If it is the request `when`, write as B first (records/plans.py explains the steps).
        """
        read = run.find(self.read)
        # A request has no schema if its table does not exist.
        if request.address == self.when and read is not None and read.schema is not None:
            # The item's key may differ from run to run, so repeat A's read to find it. The response to a GetItem has no
            # `Items`, and the request's own key is used.
            response = yield Ask(read.operation, read.parameters)
            part = read.accesses[0]
            items = [] if isinstance(response, ApiError) else response.get("Items", [part.attributes])
            if self.position < len(items):
                key = {name: items[self.position][name] for name in read.schema.key}
                yield self._write({"TableName": part.name, "Key": key})
        return (yield Perform())

    def _write(self, target: Tree) -> Interfere:
        if self.attribute is None:
            return Interfere("DeleteItem", target)
        update = {
            "UpdateExpression": "SET #name = :value",
            "ExpressionAttributeNames": {"#name": self.attribute},
            "ExpressionAttributeValues": {":value": orjson.loads(self.value)},
        }
        return Interfere("UpdateItem", target | update)


class ReadAndWrite(NamedTuple):
    """A lookup of an item, and the later write of that item. `before` and `after` show what the write has changed."""

    read: Request
    write: Request
    before: Row
    after: Row
    pause: Address
    """Where a second caller can come unnoticed. A version that is read again protects only the time after that read."""

    def rival(self) -> Rival:
        return attrs.evolve(Rival.between(self.read, self.write, self.before), when=self.pause)


def read_then_written(run: Run) -> Iterator[ReadAndWrite]:
    """Yield each item of a call's first write with the GetItem or Query that has looked it up before.

    That write may create, edit or delete its item. Later writes are left out, because the first write may take a lock. If
    the call reads the item again, its write may still be based on the first lookup, so both the last and the first
    lookup count.
    """
    write = next((request for request in run.requests if request.wrote), None)
    if write is None:
        return
    lookups = [read for read in run.before(write.address) if read.operation in ("GetItem", "Query")]
    # Each lookup is yielded with one item only. Edits come first, so that a Query is paired with an item that the write
    # edits, and not with one that it deletes.
    for id_, (before, after) in sorted(write.changes.items(), key=lambda change: not _is_edit(*change[1])):
        # A lookup that has found nothing counts only if the write creates the item.
        reads = [read for read in lookups if id_ in read.items and (read.found or not before.item)]
        for read in dict.fromkeys(reads[-1:] + reads[:1]):
            lookups.remove(read)  # one item of a Query is enough
            is_read_again = read is not reads[-1] and compares_values(write)
            yield ReadAndWrite(read, write, before, after, (reads[-1] if is_read_again else write).address)


def read_then_edited(run: Run) -> Iterator[ReadAndWrite]:
    """Yield the part of `read_then_written` in which the item exists before and after the write."""
    return (pair for pair in read_then_written(run) if _is_edit(pair.before, pair.after))


def _is_edit(before: Row, after: Row) -> bool:
    return bool(before.item and after.item)
