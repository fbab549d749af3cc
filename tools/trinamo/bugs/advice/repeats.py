"""Rules for writes that are applied twice, because SDKs repeat a request whose response was lost.

An update that adds or appends is judged by itself. A loop of optimistic locking shows its mistake only after a lost response.
The SDK's repeat then fails on the version that the write itself has stored, and the loop applies its change again.
"""

from collections.abc import Hashable
from typing import Final

import attrs

from trinamo.access.accesses import Action
from trinamo.access.expression_form import quoted
from trinamo.access.writes import effects_of, fails_when_repeated, item_after
from trinamo.base import Tree
from trinamo.bugs.advice.exchanges import ItemAccess, ItemName, SeenExchange, shown
from trinamo.bugs.advice.findings import AdviceFinding, AdviceRule, OnFinding, Recent

DOUBTS_MAX: Final = 64  # whole items


@attrs.define
class _Doubt:
    """A conditional write whose outcome is unknown to its call."""

    line: str
    written: Tree
    was_read: bool = False
    """Whether the call has since read what it had written."""


class Repeats:
    """Judges each write by itself, and by the failed writes of its call."""

    def __init__(self, report: OnFinding) -> None:
        self._report = report
        self._doubts: Recent[tuple[Hashable, ItemName], _Doubt] = Recent(DOUBTS_MAX)

    def see_failure(self, exchange: SeenExchange) -> None:
        is_unknown = exchange.error is not None and exchange.error.status >= 500
        for access in exchange.writes if is_unknown else ():
            written = item_after(access.part, None) or {}
            if access.is_conditional and len(written) > len(access.table.schema.key):
                self._doubts.set(
                    (exchange.sender.scope, access.item_id), _Doubt(exchange.sender.line, written)
                )

    def see(self, exchange: SeenExchange) -> None:
        for access in () if exchange.sender.is_test_code else exchange.items:
            if self._doubts.entries:
                self._check_loop(exchange, access)
            if access.action is Action.UPDATE and not exchange.request.get("ClientRequestToken"):
                self._check_update(exchange, access)

    def _check_loop(self, exchange: SeenExchange, access: ItemAccess) -> None:
        key = exchange.sender.scope, access.item_id
        if (doubt := self._doubts.get(key)) is None:
            return
        if access.action is Action.GET:
            item = exchange.answer.get("Item") or {}
            doubt.was_read = all(item.get(name) == value for name, value in doubt.written.items())
            return
        self._doubts.pop(key)
        if (
            doubt.was_read
            and doubt.line == exchange.sender.line
            and item_after(access.part, None) != doubt.written
        ):
            evidence = (
                f"{exchange.operation} of {access.shown_key} took effect, but its response was lost;"
                " the call read the item again, and changed it a second time"
            )
            self._report(
                AdviceFinding(AdviceRule.APPLIED_TWICE, access.table.address, "", exchange.sender, evidence)
            )

    def _check_update(self, exchange: SeenExchange, access: ItemAccess) -> None:
        effects = effects_of(access.part)
        relative = next((each for each in effects if each.how in ("adds to", "appends to")), None)
        if relative is None or fails_when_repeated(access.part, access.table.schema.key):
            return
        expression = shown(quoted(access.part, "UpdateExpression"))
        evidence = (
            f"{exchange.operation} {relative.how} {relative.attribute} of {access.shown_key}: {expression}"
        )
        self._report(
            AdviceFinding(
                AdviceRule.APPLIED_TWICE, access.table.address, relative.attribute, exchange.sender, evidence
            )
        )
