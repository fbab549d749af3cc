"""The second caller of a race, which the server plays by itself.

`Twin` sends the recorded requests of a call again. Its IDs come from an earlier execution, so those that the test has generated
are translated. Those that the call has generated stay, since a second caller would have its own.

`Editor` makes the change of another call to the item that the call has read.

`Crowd` stands for many callers: it multiplies what the call does to counters, or adds many items like those of the call.
"""

import re
from collections.abc import Collection, Sequence
from decimal import Decimal
from typing import Any, Final, Protocol

import attrs
import orjson

from trinamo.chaos.facts import Path, differing
from trinamo.chaos.fillers import varied
from trinamo.cli.run.chaos.recorder import Plan, Turn, perform
from trinamo.cli.run.chaos.traces import Address, Sent, Trace, changes_of, last_write, reading_of
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.engine import Tree, copied
from trinamo.server.layers.chaos.journal import ItemId, Row

CROWD_STEPS: Final = 1_000_000  # more than any stock or balance in a test
CROWD_ITEMS: Final = 30  # more than most limits on the items of one owner

_SEPARATOR: Final = re.compile(r"([#|/@ ])")
_GENERATED_LENGTH_MIN: Final = 6


class Rival(Protocol):
    async def run(self, turn: Turn) -> bool:
        """Return False if the second caller could not have done this."""


@attrs.frozen
class Interrupt:
    """Runs a second caller before the request at `pause`. `target` is the first request of the call."""

    target: Address
    pause: Address
    rival: Rival

    async def answer(self, turn: Turn) -> bytes | ApiError:
        if turn.sent.address == self.pause and await self.rival.run(turn):
            turn.trace.note = "a second caller ran"
        return await turn.handle(turn.request)


@attrs.frozen
class Rewind:
    """Undoes the last write to a table before the call, and then follows `plan`. `target` is the first request of the call."""

    target: Address
    table: str
    plan: Plan | None = None

    async def answer(self, turn: Turn) -> bytes | ApiError:
        write = last_write(turn.trace.before(turn.sent), self.table) if turn.is_hit else None
        for id_, (row, _) in write.changes.items() if write else ():
            operation, members = (
                ("PutItem", {"Item": row.item}) if row.item else ("DeleteItem", {"Key": row.key})
            )
            parameters = copied({"TableName": id_.table.name, **members})
            request = attrs.evolve(turn.request, operation=operation, parameters=parameters, background=True)
            await turn.as_other(request)
        return await (self.plan.answer(turn) if self.plan else turn.handle(turn.request))


@attrs.frozen
class Twin:
    usual: Trace
    call: Sequence[Sent]
    volatile: Collection[Path]

    async def run(self, turn: Turn) -> bool:
        names = _names(self.usual, turn.trace)
        for recorded in self.call:
            parameters = {
                name: each for name, each in recorded.parameters.items() if name != "ClientRequestToken"
            }
            sent = await _send(turn, recorded, recorded.request.operation, _translated(parameters, names))
            if differing(reading_of(sent.answer), reading_of(recorded.answer), self.volatile):
                return False  # it would have gone another way
            if isinstance(sent.answer, bytes):
                _pair(recorded.response, orjson.loads(sent.answer), names, _GENERATED_LENGTH_MIN)
        return True


@attrs.frozen
class Crowd:
    usual: Trace
    call: Sequence[Sent]

    async def run(self, turn: Turn) -> bool:
        names = _names(self.usual, turn.trace)
        for recorded in self.call:
            for id_, (before, after) in changes_of([recorded]).items():
                for item in _multiplied(before, after):
                    parameters = _translated({"TableName": id_.table.name, "Item": item}, names)
                    if (await _send(turn, recorded, "PutItem", parameters)).is_refused:
                        return False
        return True


@attrs.frozen
class Editor:
    """Sets `attributes` of the item `id_`, as the request `model` has done with an item of the same kind."""

    usual: Trace
    model: Sent
    id_: ItemId
    key: Tree
    attributes: Tree

    async def run(self, turn: Turn) -> bool:
        numbered = dict(enumerate(self.attributes))
        parameters = {
            **_translated(
                {"TableName": self.id_.table.name, "Key": self.key}, _names(self.usual, turn.trace)
            ),
            "UpdateExpression": "SET " + ", ".join(f"#{at}_ = :{at}_" for at in numbered),
            "ExpressionAttributeNames": {f"#{at}_": name for at, name in numbered.items()},
            "ExpressionAttributeValues": {f":{at}_": self.attributes[name] for at, name in numbered.items()},
        }
        sent = await _send(turn, self.model, "UpdateItem", parameters)
        return any(before.item for before, _ in sent.changes.values())


def _multiplied(before: Row, after: Row) -> list[Tree]:
    if after.item is None:
        return []
    if before.item is None:
        name = next(reversed(after.key))
        return [after.item | {name: varied(after.key[name], 1_000 + each)} for each in range(CROWD_ITEMS)]
    item = dict(before.item)
    for name, value in after.item.items():
        if "N" in value and "N" in (old := before.item.get(name, {"N": "0"})):
            item[name] = {
                "N": str(Decimal(old["N"]) + (Decimal(value["N"]) - Decimal(old["N"])) * CROWD_STEPS)
            }
    return [item]


async def _send(turn: Turn, recorded: Sent, operation: str, parameters: Tree) -> Sent:
    request = attrs.evolve(
        turn.request,
        operation=operation,
        parameters=parameters,
        region=recorded.request.region,
        background=True,
    )
    sent = Sent(recorded.address, request, is_replayed=True)
    turn.trace.sent.insert(turn.trace.sent.index(turn.sent), sent)
    sent.answer = await perform(
        turn.journal, turn.as_other, sent, attrs.evolve(request, parameters=copied(parameters))
    )
    return sent


def _names(usual: Trace, trace: Trace) -> dict[str, str]:
    """Return the present names of the values that the test had before the call. The call's first request is its target."""
    assert trace.hit is not None
    names: dict[str, str] = {}
    recorded = {each.address: each for each in usual.sent}
    for sent in [*trace.before(trace.hit), *[trace.hit] * trace.hit.is_read]:
        if (same := recorded.get(sent.address)) is not None and not sent.is_replayed:
            _pair(same.parameters, sent.parameters, names, 1)
    return names


def _pair(old: Any, new: Any, names: dict[str, str], length_min: int) -> None:
    """Note the strings that differ between two trees of the same form, and their differing parts, as in `USER#id`."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name in old.keys() & new.keys():
            _pair(old[name], new[name], names, _GENERATED_LENGTH_MIN if name == "N" else length_min)
    elif isinstance(old, list) and isinstance(new, list):
        for each in zip(old, new, strict=False):
            _pair(*each, names, length_min)
    elif isinstance(old, str) and isinstance(new, str):
        for was, now in [(old, new), *zip(_SEPARATOR.split(old), _SEPARATOR.split(new), strict=False)]:
            if was != now and len(was) >= length_min:
                names.setdefault(was, now)


def _translated(tree: Any, names: dict[str, str]) -> Any:
    if isinstance(tree, dict):
        return {names.get(name, name): _translated(each, names) for name, each in tree.items()}
    if isinstance(tree, list):
        return [_translated(each, names) for each in tree]
    if not isinstance(tree, str):
        return tree
    return names.get(tree) or "".join(names.get(each, each) for each in _SEPARATOR.split(tree))
