"""An index of the calls of the ordinary run that have written, by their items.

Such a call can be the second caller of a race in another test: the server replays its requests. The ordinary run
has no schemas, so the index learns the key attributes of each table from the requests that name a key.
"""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import Any, Final

from trinamo.access.accesses import Access, Action
from trinamo.access.operations import changes_tables
from trinamo.access.statements import attributes_of
from trinamo.bugs.chaos.records.runs import Request, path_of

PER_TEST_MAX: Final = 3  # calls of one path; a loop that fills a table would otherwise add thousands
REQUESTS_MAX: Final = 50  # of one call, since each race replays all of them

_BY_KEY: Final = (Action.GET, Action.UPDATE, Action.DELETE)

Call = Sequence[Request]


class Writers:
    """An index from items to the calls that write them.

    Its bounds are for each test, so that the calls of one test never displace those of another.
    """

    def __init__(self) -> None:
        self._calls: dict[Hashable, Call] = {}
        """By their path and a hash of their parameters, which drops duplicates."""
        self._kept: Counter[Hashable] = Counter()
        """Counts the calls of each test and path."""
        self._keys: defaultdict[str, set[tuple[str, ...]]] = defaultdict(set)
        """The key attributes by the name of a table. Two tests may use one name for different tables."""
        self._by_item: dict[Hashable, list[Call]] | None = None
        """It is built on demand, because any later call may reveal the key of a table."""

    def observe(self, requests: Call, test: str) -> None:
        """Take the requests of one call, and keep the call if it can be replayed as a second caller."""
        self._by_item = None
        self._learn_keys(requests)
        # The writes of a replay are undone afterward, which is impossible if it creates, changes or deletes a table.
        can_be_undone = not any(changes_tables(each.operation) for each in requests)
        if can_be_undone and any(each.wrote for each in requests) and len(requests) <= REQUESTS_MAX:
            path = path_of(requests)
            self._kept[test, path] += 1
            if self._kept[test, path] <= PER_TEST_MAX:
                for request in requests:  # a race with this call names the test that it needs
                    request.sender = request.sender._replace(test=request.sender.test or test)
                self._calls.setdefault((path, hash(repr([each.parameters for each in requests]))), requests)

    def of_items_in(self, requests: Call) -> list[Call]:
        """Return the calls that may write an item that these requests name or return."""
        if self._by_item is None:
            self._by_item = {}
            for call in self._calls.values():
                for item in self._items(each for each in call if each.wrote):
                    self._by_item.setdefault(item, []).append(call)
        calls = (call for item in self._items(requests) for call in self._by_item.get(item, ()))
        # A call may write several of the items. Calls are lists, so their duplicates are dropped by identity.
        return list({id(call): call for call in calls}.values())

    def writes(self) -> list[Request]:
        """Return the successful writes of all kept calls."""
        return [each for call in self._calls.values() for each in call if each.wrote]

    def share_an_item(self, one: Call, other: Call) -> bool:
        return not self._items(one).keys().isdisjoint(self._items(other))

    def _learn_keys(self, requests: Call) -> None:
        """Learn the key attributes of tables from requests that name a key. Chaos adds no DescribeTable to the ordinary
        run."""
        for request in (each for each in requests if not each.error):
            for part in request.accesses:
                if part.table and part.action in _BY_KEY and isinstance(part.attributes, dict):
                    self._keys[part.table.name].add(tuple(sorted(part.attributes)))

    def _items(self, requests: Iterable[Request]) -> dict[Hashable, None]:
        """Return the items that requests name or return, as an ordered set of a table's name with the values of a key.

        A table may have several known keys, and an item is listed under each key whose attributes it has. If it has
        none of them, it is listed under the table's name alone. So all items with an unknown key count as one.
        """
        found: dict[Hashable, None] = {}
        for request in requests:
            for part in request.accesses:
                returned = request.found if part.action is Action.SELECT else []
                items: list[Mapping[str, Any]] = [_named_by(request, part), *returned]
                for item in items if part.table else ():
                    assert part.table is not None
                    keys = [key for key in sorted(self._keys[part.table.name]) if item.keys() >= set(key)]
                    # The empty key `()` adds no value to the table's name.
                    for key in keys or [()]:
                        found[part.table.name, *(repr(item[name]) for name in key)] = None
        return found


def _named_by(request: Request, part: Access) -> Mapping[str, Any]:
    """Return the key or the item in one part of a request. An invalid request names none."""
    is_invalid = request.error is not None and request.error.code.startswith(("Validation", "Serialization"))
    return {} if is_invalid else attributes_of(part)
