"""Rules for writes: lost updates, updates that a retry repeats, items that never expire, and items that grow."""

from decimal import Decimal
from typing import Final, NamedTuple

from trinamo.access.accesses import Action
from trinamo.advice.exchanges import Exchange, ItemAccess, ItemId, Sender, as_json, shown
from trinamo.advice.findings import Finding, Recent, Report, Rule
from trinamo.advice.updates import Effect, condition_nodes, effects_of, fails_when_repeated
from trinamo.expressions.syntax import Call
from trinamo.model.requests.limits import ITEM_SIZE_MAX
from trinamo.model.values.items import Item
from trinamo.model.values.sizes import item_size, value_size

READ_BEFORE_S: Final = 2.0  # a later write belongs to another piece of work
GROWTHS_MIN: Final = 20
GROWTH_SIZE_MIN: Final = 200  # bytes; a counter grows by a few
SECONDS_MAX: Final = (
    10**12
)  # in milliseconds, 2001; in seconds, later than the year 9999 that stands for never
_TIMESTAMP_MIN: Final = 10**9
_DERIVED: Final = (
    "N",
    "L",
    "M",
    "SS",
    "NS",
    "BS",
)  # the types whose new values programs compute from the old


class _Read(NamedTuple):
    """`derived` has a hash of each attribute that is a number or a collection. It is None if there was no item."""

    at: float
    sender: Sender
    derived: dict[str, int] | None


class _Growth(NamedTuple):
    """Since the item last shrank or may have. `size` is that of the last put, 0 after an update."""

    writes: int
    added: int
    size: int


class Writes:
    """Judges each write by itself, and by the read or the writes of its item before it."""

    def __init__(self, report: Report) -> None:
        self._report = report
        self._reads: Recent[ItemId, _Read] = Recent()
        self._growths: Recent[ItemId, _Growth] = Recent()

    def see(self, exchange: Exchange) -> None:
        # A condition on one item that was read, such as the version of an order, guards its whole transaction.
        is_guarded = any(each.is_conditional and self._reads.get(each.item_id) for each in exchange.items)
        for access in exchange.items:
            if exchange.operation == "GetItem" and exchange.sender.judged:
                item = exchange.answer.get("Item")
                derived = None if item is None else _hashes(item)
                self._reads.set(access.item_id, _Read(exchange.ended, exchange.sender, derived))
            if access.action in (Action.GET, Action.CHECK):
                continue
            read = self._reads.pop(access.item_id)
            if access.action is Action.DELETE or not exchange.sender.judged:
                self._growths.pop(access.item_id)
                continue
            effects = effects_of(access) if access.action is Action.UPDATE else []
            if read is not None and not is_guarded:
                self._check_lost_update(exchange, access, effects, read)
            self._check_repetition(exchange, access, effects)
            self._check_expiry(exchange, access, effects)
            self._check_growth(exchange, access, effects)

    def _check_lost_update(
        self, exchange: Exchange, access: ItemAccess, effects: list[Effect], read: _Read
    ) -> None:
        is_related = read.sender.call == exchange.sender.call and exchange.began - read.at <= READ_BEFORE_S
        if access.is_conditional or not is_related:
            return
        where = f" at {read.sender.line}" if read.sender.line else ""
        if access.action is Action.PUT:
            found = "no item" if read.derived is None else "the item"
            subject, what = (
                found,
                f"found {found} with {access.shown_key}, and {exchange.operation} then put it",
            )
        else:
            written = _hashes(
                {
                    each.attribute: each.value
                    for each in effects
                    if each.how == "sets" and each.whole and each.value
                }
            )
            old = read.derived or {}
            if not (names := [name for name, value in written.items() if old.get(name, value) != value]):
                return
            subject, what = (
                names[0],
                f"read {names[0]} of {access.shown_key}, and {exchange.operation} then set it",
            )
        evidence = f"GetItem{where} {what}"
        self._report(Finding(Rule.READ_THEN_WRITE, access.table.address, subject, exchange.sender, evidence))

    def _check_repetition(self, exchange: Exchange, access: ItemAccess, effects: list[Effect]) -> None:
        relative = next((each for each in effects if each.how in ("adds to", "appends to")), None)
        if (
            relative is None
            or exchange.request.get("ClientRequestToken")
            or fails_when_repeated(access, effects)
        ):
            return
        expression = shown(access.members.get("UpdateExpression") or "AttributeUpdates")
        evidence = (
            f"{exchange.operation} {relative.how} {relative.attribute} of {access.shown_key}: {expression}"
        )
        self._report(
            Finding(Rule.APPLIED_TWICE, access.table.address, relative.attribute, exchange.sender, evidence)
        )

    def _check_expiry(self, exchange: Exchange, access: ItemAccess, effects: list[Effect]) -> None:
        name = access.table.expiry
        if name is None:
            return
        updated = (
            each.value for each in effects if each.attribute == name and each.how == "sets" and each.whole
        )
        value = access.attributes.get(name) or next(updated, None) or {}
        if "S" in value:
            kind = "a string"
        elif "N" in value and Decimal(value["N"]) >= SECONDS_MAX:
            kind = "in milliseconds or a finer unit"
        else:
            return
        evidence = f"{name} of {access.shown_key} is {kind}: {shown(as_json(value).decode())}"
        self._report(Finding(Rule.NEVER_EXPIRES, access.table.address, kind, exchange.sender, evidence))

    def _check_growth(self, exchange: Exchange, access: ItemAccess, effects: list[Effect]) -> None:
        before = self._growths.get(access.item_id) or _Growth(0, 0, 0)
        if access.action is Action.PUT:
            size = item_size(dict(access.attributes))
            added = size - (before.size or size)
            has_bound = added < 0
        else:
            size = 0
            growing = [each for each in effects if each.how == "appends to" and each.value]
            added = sum(value_size(each.value) for each in growing if each.value)
            has_bound = any(
                each.how == "removes from" or (each.how == "sets" and "L" in (each.value or {}))
                for each in effects
            ) or any(isinstance(node, Call) and node.function == "size" for node in condition_nodes(access))
        growth = (
            _Growth(0, 0, size)
            if has_bound
            else _Growth(before.writes + (added > 0), before.added + added, size)
        )
        if growth.writes >= GROWTHS_MIN and growth.added >= GROWTH_SIZE_MIN:
            each_write = growth.added / growth.writes
            evidence = f"{access.shown_key} grew by {growth.added:,} bytes in {growth.writes} writes, and never shrank"
            cost = f"it is full after about {ITEM_SIZE_MAX / each_write:,.0f} such writes, and the last ones take 400 units each"
            self._report(
                Finding(Rule.GROWING_ITEM, access.table.address, "", exchange.sender, evidence, cost)
            )
            growth = _Growth(0, 0, size)
        self._growths.set(access.item_id, growth)


def _hashes(item: Item) -> dict[str, int]:
    """Leave out timestamps, which are set whatever they were."""
    return {
        name: hash(as_json(value))
        for name, value in item.items()
        if any(code in value for code in _DERIVED) and not Decimal(value.get("N", 0)) >= _TIMESTAMP_MIN
    }
