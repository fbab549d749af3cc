"""Rules for answers that ask for another request: pages and unprocessed parts of batches.

Such an answer is a debt, which a later request pays. It is a finding while it is older than `PATIENCE_S` or its test has ended.
"""

from collections.abc import Hashable, Iterator
from typing import Final, NamedTuple

from trinamo.access.accesses import Action
from trinamo.advice.exchanges import Exchange, as_json, text_of
from trinamo.advice.findings import Finding, Recent, Rule

PATIENCE_S: Final = 10.0  # a program may work on a page, or back off


class _Debt(NamedTuple):
    since: float
    finding: Finding


class FollowUps:
    """Remembers the answers that no request has followed up yet."""

    def __init__(self) -> None:
        self._debts: Recent[Hashable, _Debt] = Recent()

    def see(self, exchange: Exchange) -> None:
        if exchange.is_page:
            self._see_page(exchange)
        for access in exchange.items if self._debts.entries else ():
            self._debts.pop((access.item_id, access.action is Action.GET))
        if exchange.sender.judged:
            accesses = exchange.unprocessed
            for access in accesses:
                evidence = (
                    f"{exchange.operation} left {len(accesses)} of {len(exchange.items)} items unprocessed,"
                    f" and {access.shown_key} was not asked for again"
                )
                finding = Finding(
                    Rule.DROPPED_UNPROCESSED,
                    access.table.address,
                    exchange.operation,
                    exchange.sender,
                    evidence,
                )
                self._debts.set((access.item_id, access.action is Action.GET), _Debt(exchange.ended, finding))

    def _see_page(self, exchange: Exchange) -> None:
        request, answer, table = exchange.request, exchange.answer, exchange.table
        if table is None:
            return

        def position(key: dict[str, dict[str, str]]) -> Hashable:
            texts = {name: text_of(value) for name, value in key.items()}
            return table.address, request.get("IndexName"), as_json(texts)

        if request.get("ExclusiveStartKey"):
            self._debts.pop(position(request["ExclusiveStartKey"]))
        if not answer.get("LastEvaluatedKey") or not exchange.sender.judged:
            return
        if request.get("Limit") is None:
            evidence = f"{exchange.operation} returned {answer['Count']:,} items and a LastEvaluatedKey"
        elif answer["Count"] == 0 and answer.get("ScannedCount"):
            evidence = (
                f"{exchange.operation} returned no item and a LastEvaluatedKey, since Limit={request['Limit']}"
                " counts items before the filter"
            )
        else:
            return  # the program has asked for some items only
        finding = Finding(
            Rule.UNREAD_PAGE,
            table.address,
            exchange.operation,
            exchange.sender,
            f"{evidence}; no request continued there",
        )
        self._debts.set(position(answer["LastEvaluatedKey"]), _Debt(exchange.ended, finding))

    def overdue(self, now: float) -> Iterator[Finding]:
        return (debt.finding for debt in self._debts.entries.values() if now - debt.since >= PATIENCE_S)
