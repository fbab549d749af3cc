"""Rules for answers that ask for another request: pages and unprocessed parts of batches.

Such an answer is a debt, which a later request pays. It is a finding while it is older than `PATIENCE_S` or its test has ended.
"""

from collections.abc import Hashable, Iterator
from typing import Final, NamedTuple

from trinamo.access.accesses import Action
from trinamo.access.pages import changed_member, reads_one_item
from trinamo.base import Tree
from trinamo.bugs.advice.exchanges import SeenExchange, TableFacts, as_json, shown, text_of
from trinamo.bugs.advice.findings import AdviceFinding, AdviceRule, OnFinding, Recent

PATIENCE_S: Final = 10.0  # a program may work on a page, or back off
PAGES_MAX: Final = 64  # requests of up to 128 KB


class _Debt(NamedTuple):
    since: float
    finding: AdviceFinding


class FollowUps:
    """Remembers the answers that no request has followed up yet."""

    def __init__(self, report: OnFinding) -> None:
        self._report = report
        self._debts: Recent[Hashable, _Debt] = Recent()
        self._pages: Recent[Hashable, Tree] = Recent(PAGES_MAX)  # the requests, by call and cursor

    def see_failure(self, exchange: SeenExchange) -> None:
        error, table = exchange.error, exchange.table
        if table is None or error is None or error.code != "ValidationException" or not exchange.is_page:
            return
        if self._pages.get((exchange.sender.scope, as_json(exchange.request.get("ExclusiveStartKey")))):
            self._wrong_page(exchange, table, f"was rejected: {shown(error.message or error.code)}")

    def _wrong_page(self, exchange: SeenExchange, table: TableFacts, what: str) -> None:
        evidence = f"{exchange.operation} with the LastEvaluatedKey of an earlier page {what}"
        self._report(
            AdviceFinding(
                AdviceRule.WRONG_NEXT_PAGE, table.address, exchange.operation, exchange.sender, evidence
            )
        )

    def see(self, exchange: SeenExchange) -> None:
        if exchange.is_page:
            self._see_page(exchange)
        for access in exchange.items if self._debts.entries else ():
            self._debts.pop((access.item_id, access.action is Action.GET))
        if not exchange.sender.is_test_code:
            accesses = exchange.unprocessed
            for access in accesses:
                evidence = (
                    f"{exchange.operation} left {len(accesses)} of {len(exchange.items)} items unprocessed,"
                    f" and {access.shown_key} was not sent again"
                )
                finding = AdviceFinding(
                    AdviceRule.DROPPED_UNPROCESSED,
                    access.table.address,
                    exchange.operation,
                    exchange.sender,
                    evidence,
                )
                self._debts.set((access.item_id, access.action is Action.GET), _Debt(exchange.ended, finding))

    def _see_page(self, exchange: SeenExchange) -> None:
        request, answer, table = exchange.request, exchange.answer, exchange.table
        if table is None:
            return

        def position(key: dict[str, dict[str, str]]) -> Hashable:
            texts = {name: text_of(value) for name, value in key.items()}
            return table.address, request.get("IndexName"), as_json(texts)

        call = exchange.sender.scope
        if start := request.get("ExclusiveStartKey"):
            self._debts.pop(position(start))
            earlier = self._pages.get((call, as_json(start)))
            if earlier is not None and (member := changed_member(earlier, request)):
                self._wrong_page(exchange, table, f"uses a different {member} than the request for that page")
        if not answer.get("LastEvaluatedKey") or exchange.sender.is_test_code:
            return
        if call is not None:  # different reads of different clients may end at the same item
            self._pages.set((call, as_json(answer["LastEvaluatedKey"])), request)
        if reads_one_item(exchange.accesses[0], table.schema):
            return
        if request.get("Limit") is None:
            evidence = f"{exchange.operation} returned {answer['Count']:,} items and a LastEvaluatedKey"
        elif answer["Count"] == 0 and answer.get("ScannedCount"):
            evidence = (
                f"{exchange.operation} returned no items and a LastEvaluatedKey, because Limit={request['Limit']} "
                "counts items before the filter"
            )
        else:
            return  # the program has asked for some items only
        finding = AdviceFinding(
            AdviceRule.UNREAD_PAGE,
            table.address,
            exchange.operation,
            exchange.sender,
            f"{evidence}; the next page was never requested",
        )
        self._debts.set(position(answer["LastEvaluatedKey"]), _Debt(exchange.ended, finding))

    def overdue(self, now: float) -> Iterator[AdviceFinding]:
        return (debt.finding for debt in self._debts.entries.values() if now - debt.since >= PATIENCE_S)
