"""The rule for items that grow without a bound.

It reports an item that `GROWTHS_MIN` writes have made larger. A test makes only one or two, so chaos has its own rule.
"""

from typing import Final, NamedTuple

from trinamo.access.accesses import Action
from trinamo.access.writes import ActionEffect, attribute_of, condition_nodes, effects_of
from trinamo.bugs.advice.exchanges import ItemAccess, ItemName, SeenExchange
from trinamo.bugs.advice.findings import AdviceFinding, AdviceRule, OnFinding, Recent
from trinamo.expressions.syntax import FunctionCall, Path
from trinamo.model.requests.limits import ITEM_SIZE_MAX
from trinamo.model.values.sizes import item_size, value_size

GROWTHS_MIN: Final = 20
GROWTH_SIZE_MIN: Final = 200  # bytes; a counter grows by a few


class _Streak(NamedTuple):
    """Since the item last shrank or may have. `size` is that of the last put, 0 after an update."""

    writes: int = 0
    added: int = 0
    size: int = 0


class Growth:
    """Judges the writes of one test."""

    def __init__(self, report: OnFinding) -> None:
        self._report = report
        self._streaks: Recent[ItemName, _Streak] = Recent()

    def see(self, exchange: SeenExchange) -> None:
        for access in exchange.writes:
            if access.action is Action.DELETE or exchange.sender.is_test_code:
                self._streaks.pop(access.item_id)
                continue
            effects = effects_of(access.part) if access.action is Action.UPDATE else []
            self._count(exchange, access, effects)

    def _count(self, exchange: SeenExchange, access: ItemAccess, effects: list[ActionEffect]) -> None:
        before = self._streaks.get(access.item_id) or _Streak()
        if access.action is Action.PUT:
            size = item_size(dict(access.attributes))
            added = size - (before.size or size)
            has_bound = added < 0
        else:
            size = 0
            added = sum(value_size(each.value) for each in effects if each.how == "appends to" and each.value)
            has_bound = bool(_measured(access)) or any(
                each.how == "removes from" or (each.how == "sets" and "L" in (each.value or {}))
                for each in effects
            )
        streak = (
            _Streak(size=size)
            if has_bound
            else _Streak(before.writes + (added > 0), before.added + added, size)
        )
        if streak.writes >= GROWTHS_MIN and streak.added >= GROWTH_SIZE_MIN:
            evidence = f"{access.shown_key} grew by {streak.added:,} bytes in {streak.writes} writes, and never shrank"
            self._add(exchange, access, evidence, streak.added / streak.writes)
            streak = _Streak(size=size)
        self._streaks.set(access.item_id, streak)

    def _add(self, exchange: SeenExchange, access: ItemAccess, evidence: str, size: float) -> None:
        cost = (
            f"without a limit, the item would reach 400 KB after about {ITEM_SIZE_MAX / max(size, 1):,.0f} such "
            "writes, and the last writes would consume 400 units each"
        )
        self._report(
            AdviceFinding(AdviceRule.GROWING_ITEM, access.table.address, "", exchange.sender, evidence, cost)
        )


def _measured(access: ItemAccess) -> set[str]:
    """Return the attributes whose size the condition tests, also as `attribute_not_exists(list[99])`."""
    found = set()
    for node in condition_nodes(access.part):
        match node:
            case FunctionCall("size", (Path() as path,)) | FunctionCall(_, (Path((*_, int())) as path,)):
                found.add(attribute_of(path, access.part))
    return found
