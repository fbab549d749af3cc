"""The queue workload: an item collection is a queue, in the order of its sort keys.

    enqueue: put at the next sort key        dequeue: query the first few, delete one on the condition that it exists

1. Nothing is lost: an element that was enqueued and not dequeued exists at the end, and every query in between showed
   it where it had to.
2. Each element is dequeued at most once, and no delete fails while its element certainly exists.
3. Every element was enqueued, and has the content that it was enqueued with.
4. A query shows elements in the order of their sort keys, from the first one on.
"""

from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Any, ClassVar, Final

import attrs

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.lifetimes import Lifetime, RangeRead
from trinamo.selfcheck.simulator.workloads.requests import (
    ConditionFailed,
    Done,
    Refused,
    Unknown,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "queues"
LOOK: Final = 3  # elements that a consumer reads; so consumers compete for some of them
_ACTS: Final = ("enqueue", "enqueue", "dequeue", "dequeue", "look")


@attrs.define(eq=False)
class Element:
    """One element of a queue."""

    lifetime: Lifetime
    content: str
    takers: list[str] = attrs.Factory(list)
    """The clients that dequeued it."""


@attrs.define(eq=False)
class QueueHistory:
    """The history of one queue."""

    queue: str
    elements: dict[str, Element] = attrs.Factory(dict)
    """By sort key."""
    results: "list[QueryResult]" = attrs.Factory(list)
    in_vain: list[tuple[str, int, int]] = attrs.Factory(list)
    """Keys whose delete failed, with the moments of the request and its answer."""

    def violations(self) -> list[str]:
        """Return the violations in the history."""
        found = [
            f"{key} was taken by all of {element.takers}"
            for key, element in self.elements.items()
            if len(element.takers) > 1
        ]
        found += [
            f"{key} was not there at {sent}..{answered} to be taken, where it was throughout"
            for key, sent, answered in self.in_vain
            if key in self.elements and self.elements[key].lifetime.throughout(sent, answered)
        ]
        for look in self.results:
            found += look.violations(self.elements)
        return [f"queue {self.queue}: {each}" for each in found]


@attrs.frozen
class QueryResult:
    """The result of a query: the first elements, or all."""

    begin: int
    end: int
    shown: tuple[tuple[str, str], ...]
    """Sort keys and contents, in the order of the answer."""
    complete: bool

    def violations(self, elements: Mapping[str, Element]) -> Iterable[str]:
        keys = [key for key, _ in self.shown]
        if keys != sorted(keys):
            yield f"elements were returned in the order {keys}"
        for key, content in self.shown:
            if key in elements and elements[key].content != content:
                yield f"{key} has the content {content}, not {elements[key].content}"
        last = keys[-1] if keys else ""
        lifetimes = {
            key: element.lifetime for key, element in elements.items() if self.complete or key <= last
        }
        yield from RangeRead("a look", self.begin, self.end, tuple((key, 0) for key in keys)).violations(
            lifetimes
        )


class Queue(Workload):
    """Queues, with clients that produce and consume."""

    tables: ClassVar = (declare(TABLE, "q", "s"),)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.histories = {f"q{number}": QueueHistory(f"q{number}") for number in range(context.keys)}
        self._produced = 0

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        act, queue = rng.choice(_ACTS), rng.choice(list(self.histories))
        match act:
            case "enqueue":
                await self._enqueue(client, node, queue)
            case "dequeue":
                await self._dequeue(client, node, queue)
            case _:
                await self._look(client, node, queue, LOOK)

    async def responds(self) -> None:
        for node in self.context.live():
            for queue in self.histories:
                await self.until(partial(self._enqueue, "recovery", node, queue))
                await self.until(partial(self._dequeue, "recovery", node, queue))

    async def check(self) -> list[str]:
        for queue in self.histories:
            await self.until(partial(self._look_at_all, queue))
        return [*self.violations, *(fault for tale in self.histories.values() for fault in tale.violations())]

    async def _enqueue(self, client: str, node: NodeId, queue: str) -> bool:
        self._produced += 1
        key, content = f"{self._produced:06}", f"{client}.{self._produced}"
        element = Element(Lifetime(self.sender.next_moment()), content)
        self.histories[queue].elements[key] = element
        item = {"q": {"S": queue}, "s": {"S": key}, "content": {"S": content}}
        outcome = await self.ask(client, node, "PutItem", {"TableName": TABLE, "Item": item})
        match outcome:
            case Done():
                element.lifetime.put_answered = self.sender.next_moment()
            case Refused():
                del self.histories[queue].elements[key]
        return isinstance(outcome, Done)

    async def _dequeue(self, client: str, node: NodeId, queue: str) -> bool:
        shown = await self._look(client, node, queue, LOOK)
        if not shown:
            return shown is not None
        key = shown[0] if self.context.rng.random() < 0.7 else self.context.rng.choice(shown)
        parameters = {
            "TableName": TABLE,
            "Key": {"q": {"S": queue}, "s": {"S": key}},
            "ConditionExpression": "attribute_exists(s)",
            "ReturnValues": "ALL_OLD",
        }
        element = self.histories[queue].elements.get(key)
        if element is None:
            return True  # it was never enqueued, which the result of the query shows
        sent = self.sender.next_moment()
        outcome = await self.ask(client, node, "DeleteItem", parameters)
        answered = self.sender.next_moment()
        match outcome:
            case ConditionFailed():
                self.histories[queue].in_vain.append((key, sent, answered))
            case Done(answer):
                self._took(client, queue, key, answer.get("Attributes"))
                element.lifetime.removed(sent, answered)
            case Unknown():
                element.lifetime.removed(sent, None)
        return isinstance(outcome, Done | ConditionFailed)

    def _took(self, client: str, queue: str, key: str, old: dict[str, Any] | None) -> None:
        element = self.histories[queue].elements[key]
        content = None if old is None else old["content"]["S"]
        if content != element.content:
            self.violations.append(f"queue {queue}: {client} took {key} with content {content}")
        element.takers.append(client)

    async def _look_at_all(self, queue: str) -> bool:
        return (
            await self._look("recovery", self.context.rng.choice(self.context.live()), queue, None)
            is not None
        )

    async def _look(self, client: str, node: NodeId, queue: str, limit: int | None) -> Sequence[str] | None:
        """Return the first keys of a queue, or all; None without an answer."""
        parameters: dict[str, Any] = {
            "TableName": TABLE,
            "KeyConditionExpression": "q = :q",
            "ExpressionAttributeValues": {":q": {"S": queue}},
            "ConsistentRead": True,
        } | ({} if limit is None else {"Limit": limit})
        begin = self.sender.next_moment()
        outcome = await self.ask(client, node, "Query", parameters)
        if not isinstance(outcome, Done):
            return None
        items = outcome.answer["Items"]
        shown = tuple((item["s"]["S"], item["content"]["S"]) for item in items)
        complete = "LastEvaluatedKey" not in outcome.answer
        self.histories[queue].results.append(QueryResult(begin, self.sender.next_moment(), shown, complete))
        return [key for key, _ in shown]
