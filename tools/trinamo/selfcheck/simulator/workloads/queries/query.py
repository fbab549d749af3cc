"""The query workload: pages of a table with a local index, two global indexes, a stream and two consumers of it.

1. A page evaluates at most `Limit` items, and exactly as many if there are more; its items are in the order of the sort key.
2. A strongly consistent page shows each item between its first and its last position as it was while the page was read
   (`table_history`). A page of a global index shows only items that somebody wrote.
3. In the end every view, read page by page from every node, shows the items of the table that belong to it; the stream leads
   to the same items; DescribeTable counts them.

All attributes of an item follow from the number in its value, so a value says to which pages its item belongs.
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any, ClassVar, Final

import attrs
import trio

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.requests import POLL_S, Done, Refused, WorkloadContext
from trinamo.selfcheck.simulator.workloads.streams.stream_reader import StreamReader, consume
from trinamo.selfcheck.simulator.workloads.tables.table_history import Generation, KeyWrite, possible_values
from trinamo.selfcheck.simulator.workloads.workload import Workload

TABLE: Final = "queried"
GROUPS: Final = 3  # values of the partition key
KEYS_OF_CLIENT: Final = 3
WITHIN_S: Final = 15.0
LIMITS: Final = (1, 2, 3, 5, 100)
RECOVERY: Final = "recovery"  # the client that reads a repaired cluster

Item = dict[str, Any]
Position = tuple[int | str, ...]


@attrs.frozen
class View:
    """The table, or an index: what it is sorted by. `index` is None for the table."""

    index: str | None
    hash_key: str
    sort_key: str
    strong: bool = True


VIEWS: Final = (
    View(None, "p", "s"),
    View("local", "p", "r"),
    View("by-group", "g", "r", strong=False),
    View("by-owner", "o", "s", strong=False),
)


def item_of(key: str, value: str) -> Item:
    """Return the item that is written with a value `v<number>` under a key `<p>/<s>`."""
    number, (group, sort) = int(value[1:]), key.split("/")
    item: Item = {"p": {"S": group}, "s": {"S": sort}, "v": {"S": value}}
    item |= {"r": {"N": str(number % 5)}, "g": {"S": f"g{number % 2}"}}
    return item if number % 4 == 0 else item | {"o": {"S": f"o{number % 3}"}}


def _key_of(item: Item) -> str:
    return f"{item['p']['S']}/{item['s']['S']}"


def _sort_value(item: Item, view: View) -> int | str:
    value = item[view.sort_key]
    return int(value["N"]) if "N" in value else str(value["S"])


@attrs.frozen
class Page:
    """One page of a query."""

    view: View
    hash_value: str
    forward: bool
    start: Item | None
    """The keys of the item after which the page begins."""
    end: Item | None
    """Keys of the last item that it evaluated; None at the end of the range."""
    items: Sequence[Item]
    sent: int
    ended: int

    def __str__(self) -> str:
        what = f"{self.view.index or 'the table'} {self.view.hash_key}={self.hash_value}"
        return f"a page of {what} at {self.sent}..{self.ended}"

    def covers(self, item: Item) -> bool:
        """True if an item lies between the first and the last position of the page."""
        if item.get(self.view.hash_key) != {"S": self.hash_value}:
            return False
        low, high = (self.start, self.end) if self.forward else (self.end, self.start)
        at = _sort_value(item, self.view)
        after = low is None or at > _sort_value(low, self.view)  # type: ignore[operator]  # both of one type
        return after and (high is None or at < _sort_value(high, self.view))  # type: ignore[operator]

    def disorder(self) -> Iterator[str]:
        """Return a violation if the items are out of order."""
        shown = [_sort_value(item, self.view) for item in self.items]
        if shown != sorted(shown, reverse=not self.forward):
            yield f"{self} shows {shown}, out of order"


class Query(Workload):
    """Items of a table with everything, and pages of all its views."""

    tables: ClassVar = (
        {
            "TableName": TABLE,
            "AttributeDefinitions": [
                {"AttributeName": name, "AttributeType": "N" if name == "r" else "S"} for name in "psrgo"
            ],
            "KeySchema": [
                {"AttributeName": "p", "KeyType": "HASH"},
                {"AttributeName": "s", "KeyType": "RANGE"},
            ],
            "BillingMode": "PAY_PER_REQUEST",
            "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
            **{
                kind: [
                    {
                        "IndexName": view.index,
                        "KeySchema": [
                            {"AttributeName": view.hash_key, "KeyType": "HASH"},
                            {"AttributeName": view.sort_key, "KeyType": "RANGE"},
                        ],
                        "Projection": {"ProjectionType": "ALL"},
                    }
                    for view in VIEWS
                    if view.index is not None and view.strong == strong
                ]
                for kind, strong in (("LocalSecondaryIndexes", True), ("GlobalSecondaryIndexes", False))
            },
        },
    )

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.table = Generation(TABLE, "", (0, 0))
        self.writes: dict[str, list[KeyWrite]] = {}
        self.pages: list[Page] = []
        self.consumers = [StreamReader(self.sender, TABLE) for _ in range(2)]
        self._values = 0

    def start(self, nursery: trio.Nursery, until: float) -> None:
        super().start(nursery, until)
        for number, consumer in enumerate(self.consumers):
            nursery.start_soon(consume, consumer, f"consumer {number}", until)

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        choice = rng.random()
        if choice < 0.5:
            group, number = rng.randrange(GROUPS), rng.randrange(KEYS_OF_CLIENT)
            await self._write(client, node, f"p{group}/{client}.{number}")
        elif choice < 0.9:
            await self._query(client, node, rng.choice(VIEWS))
        else:
            await self._scan(client, node, rng.choice(VIEWS), rng.choice(LIMITS))

    async def _write(self, client: str, node: NodeId, key: str) -> bool:
        """Put or delete an item."""
        self._values += 1
        value = None if self.context.rng.random() < 0.2 else f"v{self._values}"
        write = KeyWrite(value, self.sender.next_moment())
        self.writes.setdefault(key, []).append(write)
        if value is None:
            group, sort = key.split("/")
            request = {"TableName": TABLE, "Key": {"p": {"S": group}, "s": {"S": sort}}}
            outcome = await self.ask(client, node, "DeleteItem", request)
        else:
            request = {"TableName": TABLE, "Item": item_of(key, value)}
            outcome = await self.ask(client, node, "PutItem", request)
        write.ended, write.done = self.sender.next_moment(), isinstance(outcome, Done)
        if isinstance(outcome, Refused):
            self.writes[key].remove(write)
        return write.done

    async def _query(self, client: str, node: NodeId, view: View) -> bool:
        """Read a range page by page; False if some page was not answered."""
        rng = self.context.rng
        first = {"p": f"p{rng.randrange(GROUPS)}", "g": f"g{rng.randrange(2)}", "o": f"o{rng.randrange(3)}"}
        hash_value, forward = first[view.hash_key], rng.random() < 0.7
        request: dict[str, Any] = {
            "KeyConditionExpression": f"{view.hash_key} = :hash",
            "ExpressionAttributeValues": {":hash": {"S": hash_value}},
            "ScanIndexForward": forward,
        }
        start: Item | None = None
        while True:
            sent = self.sender.next_moment()
            answer = await self._page(client, node, "Query", view, request, rng.choice(LIMITS))
            if answer is None:
                return False
            ended, end = self.sender.next_moment(), answer.get("LastEvaluatedKey")
            self.pages.append(Page(view, hash_value, forward, start, end, answer["Items"], sent, ended))
            if end is None:
                return True
            start = request["ExclusiveStartKey"] = end
            await self._pause(client)

    async def _scan(self, client: str, node: NodeId, view: View, limit: int) -> dict[str, Item] | None:
        """Read a whole view page by page, and return its items by key."""
        request: dict[str, Any] = {}
        found: dict[str, Item] = {}
        while True:
            answer = await self._page(client, node, "Scan", view, request, limit)
            if answer is None:
                return None
            found |= {_key_of(item): item for item in answer["Items"]}
            if "LastEvaluatedKey" not in answer:
                return found
            request["ExclusiveStartKey"] = answer["LastEvaluatedKey"]
            await self._pause(client)

    async def _pause(self, client: str) -> None:
        """Wait between two pages, so that writes and faults happen in the middle of a read."""
        if client != RECOVERY:
            await self.think()

    async def _page(
        self, client: str, node: NodeId, operation: str, view: View, request: dict[str, Any], limit: int
    ) -> dict[str, Any] | None:
        whole = {"TableName": TABLE, "Limit": limit, **request}
        whole |= {"ConsistentRead": True} if view.strong else {}
        whole |= {"IndexName": view.index} if view.index is not None else {}
        outcome = await self.ask(client, node, operation, whole)
        if not isinstance(outcome, Done):
            return None
        answer, evaluated = outcome.answer, outcome.answer["ScannedCount"]
        if evaluated > limit or ("LastEvaluatedKey" in answer and evaluated < limit):
            self.violations.append(f"{operation} {whole} evaluates {evaluated} items for a page")
        if not len(answer["Items"]) == answer["Count"] == evaluated:
            self.violations.append(
                f"{operation} {whole} counts {answer['Count']} of {len(answer['Items'])} items"
            )
        return answer

    async def responds(self) -> None:
        for node in self.context.live():
            await self.until(partial(self._write, RECOVERY, node, "p0/recovery"))
            for view in VIEWS:
                await self.until(partial(self._query, RECOVERY, node, view))

    async def check(self) -> list[str]:
        begin = self.context.now()
        while wrong := [each for node in self.context.live() for each in await self._differences(node)]:
            if self.context.now() - begin > WITHIN_S:
                break
            await self.context.sleep(5 * POLL_S)
        return [*self.violations, *wrong, *(each for page in self.pages for each in self._unexplained(page))]

    def _unexplained(self, page: Page) -> Iterator[str]:
        """Return the wrong and the missing items of a page."""
        yield from page.disorder()
        shown = {_key_of(item): item for item in page.items}
        # A page is read in slices. Between two of them a write may move an item to a later position of an index.
        positions = {(_key_of(item), str(item.get(page.view.sort_key))) for item in page.items}
        if len(positions) < len(page.items):
            yield f"{page} shows an item twice"
        for key, item in shown.items():
            value = item["v"]["S"]
            written = {write.value for write in self.writes.get(key, ())}
            if value not in (self._possible(key, page) if page.view.strong else written):
                yield f"{page} shows the value {value} of {key}, which it did not have then"
            elif item != item_of(key, value) or item.get(page.view.hash_key) != {"S": page.hash_value}:
                yield f"{page} shows {item}, which was never written"
        for key in self.writes if page.view.strong else ():
            if key not in shown and all(
                value is not None and page.covers(item_of(key, value)) for value in self._possible(key, page)
            ):
                yield f"{page} does not show {key}, which existed"

    def _possible(self, key: str, page: Page) -> set[str | None]:
        return possible_values(self.table, {TABLE: self.writes}, key, page.sent, page.ended)

    async def _differences(self, node: NodeId) -> list[str]:
        """Compare from one node all views, the stream and the count with the table."""
        held = await self._scan(RECOVERY, node, VIEWS[0], 100)
        if held is None:
            return [f"{node} does not respond"]
        wrong: list[str] = []
        for view in VIEWS[1:]:
            wanted = {key: item for key, item in held.items() if view.hash_key in item}
            shown = await self._scan(RECOVERY, node, view, self.context.rng.choice(LIMITS))
            if shown != wanted:
                wrong.append(f"from {node}, {view.index} shows {shown}, and the table has {wanted}")
        described = await self.ask(RECOVERY, node, "DescribeTable", {"TableName": TABLE}, 8.0)
        if isinstance(described, Done):
            wrong += _miscounted(described.answer["Table"], held)
        return [*wrong, *await self._stream_differences(node, held)]

    async def _stream_differences(self, node: NodeId, held: Mapping[str, Item]) -> list[str]:
        reader = StreamReader(self.sender, TABLE)
        if not await reader.read_all(node):
            return [f"{node} does not read the stream"]
        wrong = reader.violations()
        last = {_key_of(item): item for item in reader.images().values()}
        if last != held:
            wrong.append(f"from {node}, the stream ends with {last}, and the table has {held}")
        return [*wrong, *(each for consumer in self.consumers for each in reader.differences(consumer))]


def _miscounted(table: Mapping[str, Any], held: Mapping[str, Item]) -> Iterator[str]:
    counts: dict[str | None, int] = {None: table["ItemCount"]}
    for index in (*table["LocalSecondaryIndexes"], *table["GlobalSecondaryIndexes"]):
        counts[index["IndexName"]] = index["ItemCount"]
    for view in VIEWS:
        count = sum(view.hash_key in item for item in held.values())
        if counts[view.index] != count:
            yield f"DescribeTable counts {counts[view.index]} items in {view.index or 'the table'}, which has {count}"
