"""Records one run of a call, and applies its plan to the requests. All adapters and units share it.

`Performer.answer` takes each request of the call through these steps:

1. It gives the request an `Address`, by which a plan names it: its site, its caller, and the number of earlier such
   requests.
2. If the plan says so, it holds the request while caller B runs.
3. It performs the request. If the plan has a disturbance, that takes over, and yields steps: `Perform` the request, `Ask`
   the database something, or `Interfere` as caller B (bugs/chaos/records/plans.py).
4. It records the response, and the items that the request has changed.
"""

import hashlib
import re
from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Final

import attrs
import orjson
import trio

from trinamo.access.accesses import Access, table_of, writes_items
from trinamo.access.expression_form import with_expressions
from trinamo.access.operations import Trait, row_of
from trinamo.access.schemas import TableSchema
from trinamo.access.statements import attributes_of
from trinamo.bugs.chaos.experiments import EarlierWrite
from trinamo.bugs.chaos.records.plans import USUAL, Ask, Interfere, Perform, Plan
from trinamo.bugs.chaos.records.runs import Address, Answer, ItemId, Request, Row, Run, Site
from trinamo.bugs.findings.senders import Sender
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress
from trinamo.server.layers.behaviors.chaos import Chaos
from trinamo.server.layers.behaviors.engine import Downstream, can_be_copied, copied
from trinamo.server.layers.behaviors.recent_writes import WRITES_MAX, Write
from trinamo.server.repeats.journal import Journal, JournalEntry

_EXPRESSIONS: Final = (
    "KeyConditionExpression",
    "FilterExpression",
    "ConditionExpression",
    "UpdateExpression",
    "Statement",
)
_UNKNOWN: Final = Sender(is_test_code=True)


def request_of(sent: ApiRequest, sender: Sender, labels: Mapping[str, str] | None = None) -> Request:
    """Return the record of a request that has not been performed yet. `labels` stand for the names of tables.

    The lines of the code under test identify its site, together with the index. Without lines, its shape must do that.
    """
    copy = attrs.evolve(sent, parameters=copied(sent.parameters) if can_be_copied(sent.parameters) else {})
    lines, accesses = tuple(each for each in sender.lines if not each.in_test), copy.accesses
    shape = ""
    if accesses:
        shape = accesses[0].index or "" if lines else _shape_of(accesses[0], labels or {})
    address = Address(Site(lines, sent.operation, shape), 0, sender.caller)
    return Request(address, sender, copy.parameters, tuple(map(with_expressions, accesses)))


async def translate_statements(
    request: Request, schema_of: Callable[[TableAddress], Awaitable[TableSchema]]
) -> None:
    """Give expressions to the PartiQL statements of a record. `request_of` cannot, because it takes the keys of their tables."""
    schemas: dict[TableAddress | None, TableSchema] = {}
    for table in dict.fromkeys(part.table for part in request.accesses if part.statement and part.table):
        with suppress(ApiError):  # the engine will reject these statements too
            schemas[table] = await schema_of(table)
    if schemas:
        request.accesses = tuple(with_expressions(part, schemas.get(part.table)) for part in request.accesses)


async def described(handle: Handle, sent: ApiRequest, table: TableAddress) -> TableSchema:
    """Return the schema of a table that a request names, where no journal knows it. Raises `ApiError`."""
    response = await Downstream(handle, sent).ask("DescribeTable", {"TableName": table.name})
    return TableSchema.of(response["Table"])


def parsed(answer: bytes | ApiError) -> Answer:
    return answer if isinstance(answer, ApiError) else dict(orjson.loads(answer or b"{}"))


def history_of(entries: Sequence[JournalEntry]) -> list[EarlierWrite]:
    """Return the entries of a journal in the engine's form. A write of an unknown client counts as test code."""
    return [
        EarlierWrite(each.before, each.sender if isinstance(each.sender, Sender) else _UNKNOWN)
        for each in entries
    ]


def _shape_of(part: Access, labels: Mapping[str, str]) -> str:
    """Return the table, the index and the words of the expressions.

    Placeholders are left out, because some SDKs number and order them at random.
    """
    names = part.members.get("ExpressionAttributeNames")
    texts = [*map(part.members.get, _EXPRESSIONS), *(names.values() if isinstance(names, dict) else ())]
    text = " ".join(each for each in texts if isinstance(each, str)).replace(f'"{part.name}"', "")
    words = sorted(set(re.findall(r"[^\W\d]+", re.sub(r"[#:]\w+|'[^']*'", "", text))))
    return " ".join(filter(None, [labels.get(part.name, part.name), part.index, *words]))


class Performer:
    """One run in progress. Without a plan, it only records. The requests of one caller are performed one at a time.

    `began_at` is the journal's time at the start of the call. `on_pause` runs caller B while a request of A is held.
    DynamoDB remembers a transaction's token, which no undo can change, so a repeat needs a `salt` for its own tokens.
    """

    def __init__(
        self,
        journal: Journal,
        plan: Plan = USUAL,
        *,
        began_at: float = 0.0,
        salt: str = "",
        on_pause: Callable[[], Awaitable[None]] | None = None,
    ) -> None:
        self.run = Run()
        self._journal = journal
        self._plan = plan
        self._salt = salt
        self._on_pause = on_pause
        self._counts: Counter[Address] = Counter()
        self._turns: dict[str, trio.Lock] = defaultdict(trio.Lock)
        """One lock for each caller."""
        self._waited_s = 0.0
        self._chaos = Chaos(lambda: self._waited_s)
        """Applies a behavior, such as a stale read, to one request. Its clock is the time that the caller has waited."""
        # A stale read can miss the latest writes before the call. Their times are negative, since the call begins at 0.
        recent = journal.entries[-WRITES_MAX:] if plan.disturbance else []
        for entry, write in zip(recent, history_of(recent), strict=True):
            self._remember(entry.before, entry.at - began_at, write.sender)

    async def answer(self, handle: Handle, sent: ApiRequest, sender: Sender) -> bytes | ApiError:
        async with self._turns[sender.caller]:
            request = await self._admit(sent, sender)
            second, disturbance = self._plan.second, self._plan.disturbance
            if second is not None and second.when == request.address and self._on_pause is not None:
                await self._on_pause()
            self.run.requests.append(request)
            # The adapter reports how long the caller has slept. A read no longer misses a write once enough time has passed.
            self._waited_s = sender.waited_s
            # A request without a schema touches no items of an existing table, and is never disturbed.
            if disturbance is None or request.schema is None:
                answer = await self._perform(handle, request, sent)
                self._finish(request, parsed(answer))
                return answer
            steps = disturbance.respond(request, self.run)
            try:
                step = next(steps)
                while True:
                    step = steps.send(await self._take(step, handle, request, sent))
            except StopIteration as end:
                self._finish(request, end.value)
            return request.error or orjson.dumps(request.response)

    async def _admit(self, sent: ApiRequest, sender: Sender) -> Request:
        """Return the record of a new request, with its address. It gets a schema if it touches items of existing tables."""
        request = request_of(sent, sender, self.run.labels)
        await translate_statements(request, self._journal.schema_of)
        first_address = request.address
        request.address = first_address._replace(ordinal=self._counts[first_address])
        self._counts[first_address] += 1
        if Trait.ITEMS in row_of(sent.operation).traits and request.accesses:
            # In a batch of statements, a missing table fails only its own statement.
            needed = request.accesses[:1] if sent.operation == "BatchExecuteStatement" else request.accesses
            with suppress(ApiError):  # the engine will reject the request too
                tables = list(dict.fromkeys(map(table_of, needed)))
                # The request keeps the first schema. The others are fetched so that a missing table leaves it without one.
                request.schema, *_ = [await self._journal.schema_of(each) for each in tables]
                request.expiry = await self._journal.expiry_of(tables[0])
        return request

    def _finish(self, request: Request, answer: Answer) -> None:
        """Complete the record of a request with the response that its client gets."""
        request.answer = answer
        # A batch of statements succeeds even if all of them have failed.
        if request.failed_statements == len(request.accesses):
            request.wrote = False
        request.items.update(request.changes)
        for part in request.accesses:
            request.items.update(
                self._journal.ids(part.table, [attributes_of(part), *request.response.get("Items", ())])
            )

    async def _take(
        self, step: Perform | Ask | Interfere, handle: Handle, request: Request, sent: ApiRequest
    ) -> Answer:
        """Carry out one step of a disturbance, and return the database's response to it."""
        if isinstance(step, Perform):
            copy = attrs.evolve(sent, parameters=copied(step.parameters or request.parameters))
            if step.behaviour is None:
                return parsed(await self._perform(handle, request, copy))
            result = await self._chaos.perform(partial(self._perform, handle, request), copy, step.behaviour)
            request.disturbance = result.disturbance or ""
            # The author of a missed write is what `_remember` has stored: a request of this run, or an earlier sender.
            request.missed = result.author if isinstance(result.author, Request | Sender) else None
            return parsed(result.answer)
        # `Ask` and `Interfere` send a request that no client has sent. As a background request, it is neither
        # counted nor throttled.
        extra_request = attrs.evolve(
            sent, operation=step.operation, parameters=copied(step.parameters), background=True
        )
        if isinstance(step, Ask):
            return parsed(await Downstream(handle, extra_request).perform_as_it_is())
        # B's write takes effect before the held request, so it is recorded before that one.
        self.run.simulates_b = True
        request_of_b = await self._admit(extra_request, Sender(caller="B"))
        self.run.requests.insert(self.run.requests.index(request), request_of_b)
        self._finish(request_of_b, parsed(await self._perform(handle, request_of_b, extra_request)))
        return request_of_b.answer

    async def _perform(self, handle: Handle, request: Request, sent: ApiRequest) -> bytes | ApiError:
        """Perform a request, and note what it changes."""
        journal, writes = self._journal, writes_items(sent.accesses)
        if self._salt and isinstance(token := sent.parameters.get("ClientRequestToken"), str):
            # A token has at most 36 characters.
            salted_token = hashlib.sha256(f"{self._salt} {token}".encode()).hexdigest()[:36]
            sent = attrs.evolve(sent, parameters=sent.parameters | {"ClientRequestToken": salted_token})
        answer = await Downstream(partial(journal.record, request.sender, handle), sent).perform_as_it_is()
        if writes and isinstance(answer, bytes):
            request.wrote = True
            # The last entry is this write. There is none if the write has made a full journal start afresh.
            for entry in journal.entries[-1:]:
                self._remember(entry.before, self._waited_s, request)
                with suppress(ApiError):  # the table is gone
                    request.changes |= await journal.changes_of(entry)
        return answer

    def _remember(self, before: Mapping[ItemId, Row], at: float, author: object) -> None:
        """Let later reads miss a write."""
        for table in dict.fromkeys(id_.table for id_ in before):
            items = {id_.id: row.item for id_, row in before.items() if id_.table == table}
            self._chaos.remember(Write(table, items, at, author))
