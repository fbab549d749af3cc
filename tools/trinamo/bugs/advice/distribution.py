"""Rules for how requests are distributed: over partition keys, and over indexes."""

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any, Final

import attrs

from trinamo.access.accesses import Action
from trinamo.access.writes import effects_of
from trinamo.bugs.advice.exchanges import ItemAccess, SeenExchange, shown
from trinamo.bugs.advice.findings import AdviceFinding, AdviceRule, OnFinding, Recent, money
from trinamo.bugs.findings.senders import Sender
from trinamo.model.tables.specs import TableAddress
from trinamo.usage.prices import Prices

WINDOW: Final = 200  # requests of a table that are judged together
OTHER_KEYS_MIN: Final = 10  # traffic of one key alone says nothing: a test often has a single user
HOT_SHARE: Final = 0.5
INDEX_WRITES_MIN: Final = 100


class HotKeys:
    """Counts the partition keys of each table's last requests."""

    def __init__(self, report: OnFinding) -> None:
        self._report = report
        self._counts: Recent[TableAddress, Counter[int]] = Recent()

    def see(self, exchange: SeenExchange) -> None:
        # A batch that writes one collection is one piece of work, so each key counts once.
        once = {(each.table.address, each.item_id.key[0]): each for each in exchange.items}
        for (address, key), access in () if exchange.sender.is_test_code else once.items():
            counts = self._counts.get(address) or self._counts.set(address, Counter())
            counts[hash(key)] += 1
            total, count = counts.total(), counts[hash(key)]
            if total >= WINDOW and count > HOT_SHARE * total and len(counts) > OTHER_KEYS_MIN:
                name = shown(f"{access.table.schema.key[0]}={key!r}")
                evidence = f"{name} received {count} of {total} requests; the rest went to {len(counts) - 1} other keys"
                cost = (
                    f"if these are writes to one item, the table is throttled above {1000 * total / count:,.0f} "
                    "requests per second"
                )
                self._report(
                    AdviceFinding(AdviceRule.HOT_KEY, address, name, exchange.sender, evidence, cost)
                )
                self._counts.pop(address)
            elif total >= 2 * WINDOW:
                self._counts.pop(address)


@attrs.define
class _IndexUse:
    writes: int = 0
    reads: int = 0


class IndexUses:
    """Counts the reads of each index, and the writes that certainly give it an entry."""

    def __init__(self) -> None:
        self._uses: Recent[tuple[TableAddress, str], _IndexUse] = Recent()

    def see(self, exchange: SeenExchange) -> None:
        for part in exchange.accesses:
            if part.table is not None and part.index is not None:
                self._use(part.table, part.index).reads += 1
        for access in () if exchange.sender.is_test_code else exchange.items:
            written = _written_attributes(access)
            for index in access.table.schema.indexes.values():
                if written.issuperset(index.key):
                    self._use(access.table.address, index.name).writes += 1

    def _use(self, table: TableAddress, index: str) -> _IndexUse:
        return self._uses.get((table, index)) or self._uses.set((table, index), _IndexUse())

    def counts(self) -> list[list[Any]]:
        """Return rows for `unread_indexes`, which may combine those of several advisers."""
        return [[*table, index, use.writes, use.reads] for (table, index), use in self._uses.entries.items()]


def _written_attributes(access: ItemAccess) -> set[str]:
    if access.action is Action.UPDATE and access.table.schema.indexes:
        return {
            *access.attributes,
            *(each.attribute for each in effects_of(access.part) if each.how != "removes from"),
        }
    return set(access.attributes) if access.action is Action.PUT else set()


def unread_indexes(counts: Iterable[list[Any]], prices: Prices) -> Iterator[AdviceFinding]:
    price = money(prices.standard.write_units_million, prices)
    uses: dict[tuple[TableAddress, str], _IndexUse] = {}
    for *table, index, writes, reads in counts:
        use = uses.setdefault((TableAddress(*table), index), _IndexUse())
        use.writes, use.reads = use.writes + writes, use.reads + reads
    for (address, index), use in uses.items():
        if use.writes >= INDEX_WRITES_MIN and not use.reads:
            evidence = f"{use.writes:,} writes had the key of {index}, and no request read it"
            cost = f"at least {price} per million index writes, plus storage"
            yield AdviceFinding(AdviceRule.UNREAD_INDEX, address, index, Sender(), evidence, cost)
