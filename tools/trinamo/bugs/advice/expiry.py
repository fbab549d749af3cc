"""Rules for TTL: items that never expire, and expired items that a call goes on to use."""

from collections.abc import Hashable
from typing import Final, NamedTuple

from trinamo.access.accesses import Action
from trinamo.access.writes import item_after
from trinamo.bugs.advice.exchanges import ItemAccess, ItemName, SeenExchange, as_json, shown
from trinamo.bugs.advice.findings import AdviceFinding, AdviceRule, OnFinding, Recent
from trinamo.bugs.findings.senders import Sender
from trinamo.bugs.findings.ttl_values import ttl_mistake

EXPIRED_MAX_S: Final = 5 * 365 * 86_400  # DynamoDB: it does not delete an item with an older TTL


class _Expired(NamedTuple):
    item: ItemName
    sender: Sender
    evidence: str


class Expiry:
    """Judges each write by itself, and by an expired item that its call has read."""

    def __init__(self, report: OnFinding) -> None:
        self._report = report
        self._expired: Recent[Hashable, _Expired] = Recent()

    def see(self, exchange: SeenExchange) -> None:
        if exchange.sender.is_test_code:
            return
        if exchange.operation == "GetItem" and exchange.sender.scope is not None and exchange.items:
            self._see_get(exchange, exchange.items[0])
        for access in exchange.writes:
            self._check_unit(exchange, access)
            self._check_trust(exchange, access)

    def _see_get(self, exchange: SeenExchange, access: ItemAccess) -> None:
        name = access.table.expiry
        ends = (exchange.answer.get("Item") or {}).get(name, {}).get("N")
        if ends is not None and 0 < (age := exchange.now - float(ends)) < EXPIRED_MAX_S:
            evidence = f"GetItem returned {access.shown_key}, whose {name} passed {age:,.0f} seconds ago"
            self._expired.set(exchange.sender.scope, _Expired(access.item_id, exchange.sender, evidence))

    def _check_trust(self, exchange: SeenExchange, access: ItemAccess) -> None:
        """A call that deletes or replaces the item has noticed. Whether it writes another item depends on unknown reasons."""
        expired = self._expired.get(exchange.sender.scope)
        if expired is None or expired.item != access.item_id:
            return
        self._expired.pop(exchange.sender.scope)
        if access.action is Action.UPDATE and access.table.expiry not in (
            item_after(access.part, None) or ()
        ):
            evidence = f"{expired.evidence}, and {exchange.operation} then changed it without renewing it"
            self._report(
                AdviceFinding(AdviceRule.EXPIRED_ITEM, access.table.address, "", expired.sender, evidence)
            )

    def _check_unit(self, exchange: SeenExchange, access: ItemAccess) -> None:
        name = access.table.expiry
        if name is None:
            return
        value = (item_after(access.part, None) or {}).get(name) or {}
        if (kind := ttl_mistake(value)) is None:
            return
        evidence = f"{name} of {access.shown_key} is {kind}: {shown(as_json(value).decode())}"
        self._report(
            AdviceFinding(AdviceRule.NEVER_EXPIRES, access.table.address, kind, exchange.sender, evidence)
        )
