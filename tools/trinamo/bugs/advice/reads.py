"""Rules for reads that cost more than they need: scans, filters, and one GetItem after the other."""

import re
from collections.abc import Mapping
from typing import Any, Final

import attrs

from trinamo.access.expression_form import quoted
from trinamo.access.pages import equated
from trinamo.bugs.advice.exchanges import ItemName, SeenExchange, TableFacts, as_json, shown
from trinamo.bugs.advice.findings import AdviceFinding, AdviceRule, OnFinding, money
from trinamo.bugs.findings.senders import Sender
from trinamo.model.requests.capacity import read_units
from trinamo.model.values.sizes import item_size
from trinamo.usage.prices import Prices

SCANNED_MIN: Final = (
    100  # by one request, since fewer items may well fit into the one unit that it costs anyway
)
KEPT_SHARE_MAX: Final = 0.2
GETS_MIN: Final = 10
GET_GAP_MAX_S: Final = 0.05


@attrs.define
class _Gets:
    """GetItems of different items that follow each other."""

    sender: Sender
    ended: float
    items: set[ItemName]
    last_answer: bytes


class Reads:
    """Judges each page by itself, and a GetItem by those just before it."""

    def __init__(self, report: OnFinding, prices: Prices) -> None:
        self._report = report
        self._prices = prices
        self._gets: _Gets | None = None

    def see(self, exchange: SeenExchange) -> None:
        table = exchange.table
        gets, self._gets = self._gets, None
        if table is None or exchange.sender.is_test_code:
            return
        if exchange.operation == "GetItem":
            self._see_get(exchange, table, gets)
        elif exchange.is_page:
            self._see_page(exchange, table)

    def _see_get(self, exchange: SeenExchange, table: TableFacts, gets: _Gets | None) -> None:
        item, answer = exchange.items[0].item_id, as_json(exchange.answer.get("Item"))
        if gets is None or not _continues(gets, exchange, item):
            gets = _Gets(exchange.sender, exchange.ended, set(), answer)
        gets.ended, gets.last_answer = exchange.ended, answer
        self._gets = gets
        if len(gets.items) < GETS_MIN:
            gets.items.add(item)
            if len(gets.items) == GETS_MIN:
                evidence = (
                    f"{GETS_MIN} or more GetItems of different items, each sent after the previous response"
                )
                cost = "a round trip for each item"
                self._report(
                    AdviceFinding(
                        AdviceRule.GETS_FOR_BATCH, table.address, "", exchange.sender, evidence, cost
                    )
                )

    def _see_page(self, exchange: SeenExchange, table: TableFacts) -> None:
        request, answer = exchange.request, exchange.answer
        scanned, kept = answer.get("ScannedCount", 0), answer.get("Count", 0)
        part = exchange.accesses[0]
        filter_ = shown(quoted(part, "FilterExpression"))
        counts = f"read {scanned:,} items and kept {kept:,}"
        if exchange.operation == "Scan" and (better := _source_for_query(part.members, answer, table)):
            rule, subject = AdviceRule.SCAN_FOR_QUERY, better
            evidence = f"the filter compares {better}; the Scan {counts}"
        elif scanned >= SCANNED_MIN and kept <= KEPT_SHARE_MAX * scanned:
            rule, subject = AdviceRule.WASTEFUL_FILTER, filter_
            evidence = f"{exchange.operation} with the filter {_with_names(filter_, request)} {counts}"
        else:
            return
        self._report(
            AdviceFinding(
                rule, table.address, subject, exchange.sender, evidence, self._waste(exchange, table)
            )
        )

    def _waste(self, exchange: SeenExchange, table: TableFacts) -> str | None:
        """Estimate what the dropped items cost. Their sizes are not in the answer."""
        request, answer = exchange.request, exchange.answer
        sample = (answer.get("Items") or [])[:10]
        size = max(table.schema.mean_item_size, sum(map(item_size, sample)) / (len(sample) or 1))
        paid, needed = (
            read_units(int(size * answer.get(count, 0)), consistent=bool(request.get("ConsistentRead")))
            for count in ("ScannedCount", "Count")
        )
        if paid <= needed:
            return None
        waste = money((paid - needed) * self._prices.standard.read_units_million, self._prices)
        return f"about {paid:g} read units instead of {needed:g}: {waste} wasted per million such requests"


def _place_of(sender: Sender) -> object:
    return sender.sandbox, sender.test, sender.call, sender.lines


def _continues(gets: _Gets, exchange: SeenExchange, item: ItemName) -> bool:
    """Requests that overlap come from several tasks, and a key that was in the last item could not be known earlier.

    That item may have it without a prefix such as `USER#`.
    """
    first = next(iter(gets.items))
    changed = [text for text, old in zip(item.key, first.key, strict=False) if text != old]
    return (
        _place_of(gets.sender) == _place_of(exchange.sender)
        and 0 <= exchange.began - gets.ended <= GET_GAP_MAX_S
        and item.table == first.table
        and item not in gets.items
        and not all(as_json(text.rpartition("#")[2]) in gets.last_answer for text in changed)
    )


def _source_for_query(request: Mapping[str, Any], answer: dict[str, Any], table: TableFacts) -> str | None:
    """Name the partition key that the filter compares with a value, if there is one."""
    fixed = equated(request["FilterExpression"], request) if request.get("FilterExpression") else set()
    scanned = request.get("IndexName")
    if scanned is None and table.schema.key[0] in fixed:
        return f"{table.schema.key[0]}, the partition key of the table"
    for index in table.schema.indexes.values():
        # Another index may lack attributes, and only the table has strong reads.
        can_replace = scanned is None and index.projection == "ALL" and not request.get("ConsistentRead")
        # It also lacks the items without its sort key.
        needed = set(index.key) - set(table.schema.key) - fixed
        can_replace &= all(needed <= item.keys() for item in answer.get("Items", ()))
        if (index.name == scanned or can_replace) and fixed.issuperset(index.partition_key):
            return f"{', '.join(index.partition_key)}, the partition key of the index {index.name}"
    return None


def _with_names(expression: str, request: dict[str, Any]) -> str:
    names = request.get("ExpressionAttributeNames") or {}
    return re.sub(r"#\w+", lambda found: shown(names.get(found[0], found[0])), expression)
