"""Stands in for a mock while its call is repeated, as a table that has only what the mock has returned.

The mock itself is not called again. It would return its first page for every cursor, or run out of responses. In its
place:

1. Each request of a repeat gets the response of the most similar recorded request, which is its model.
2. A request that continues at a cursor which chaos has made up gets an empty last page.
3. The rules need a schema to vary a response, and a mock has none. So `made_up_schema` guesses one.
"""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final

import attrs
import orjson
import trio

from trinamo.access.pages import fixed_attributes, start_of
from trinamo.access.schemas import TableSchema
from trinamo.base import Tree
from trinamo.bugs.chaos.experiments import Subject
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import Answer, Changes, ItemId, Request, Row
from trinamo.bugs.chaos.rules.unprojected_attribute import surplus
from trinamo.bugs.chaos.suite import Suite
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError, validation
from trinamo.model.tables.specs import TableAddress
from trinamo.server.repeats.journal import Journal, JournalEntry
from trinamo.server.repeats.mocked.exchanges import WRAPPED, Exchange, plain_response
from trinamo.server.repeats.mocked.validation import error_of
from trinamo.server.repeats.performer import parsed, request_of
from trinamo.server.repeats.sessions import Order, Session

PAGED: Final = ("Query", "Scan")
BATCHED: Final = ("BatchGetItem", "BatchWriteItem")

_UNKNOWN_KEY: Final = "mockKey"
_LAST_PAGE: Final[Tree] = {"Items": [], "Count": 0, "ScannedCount": 0}


def made_up_schema(request: Request) -> TableSchema | None:
    """Return a schema that fits a request and the mock's response. Without one, no rule disturbs the request."""
    response = request.response
    # Only three things can be varied: a page, a GetItem that has ignored its projection, and a complete batch.
    if request.operation in PAGED:
        is_usable = "Items" in response or "Count" in response
    elif request.operation == "GetItem":
        is_usable = bool(surplus(request))  # attributes that the projection leaves out
    else:
        is_usable = request.operation == "BatchWriteItem" or "Responses" in response
        is_usable &= not (response.get("UnprocessedItems") or response.get("UnprocessedKeys"))
        # Test data may repeat one item. A part that is held back would then seem to be sent again.
        distinct_parts = {repr((part.name, part.attributes)) for part in request.accesses}
        is_usable &= len(distinct_parts) == len(request.accesses)
    if not is_usable or request.error or error_of(request.operation, request.parameters):
        return None
    part = request.accesses[0]
    # The fixed attributes are those that the request sets equal to a value.
    fixed = fixed_attributes(part)
    # The rules tell cursors and fillers apart by the last attribute of the key.
    varying_names = response.get("LastEvaluatedKey") or [
        name for name in _texts(response) if name not in fixed
    ]
    # Two attributes that the key condition fixes, outside an index, are a partition key and a sort key.
    names_one_item = len(fixed) > 1 and not part.index
    key = tuple(fixed) if names_one_item else (_UNKNOWN_KEY, *list(varying_names)[:1])
    return TableSchema(
        key,
        indexes={},
        types=dict.fromkeys(key, "S"),
        on_demand=True,
        lagging_regions=frozenset(),
        mean_item_size=0.0,
    )


def _texts(page: Tree) -> Tree:
    """Return the strings of the last item. The real key is probably among them."""
    item = (page.get("Items") or [{}])[-1]
    return {name: value for name, value in item.items() if value.get("S") and name != WRAPPED}


class _Writes(Journal):
    """A journal without a table, which has nothing to undo.

    It counts every write as a new item, so that writes are part of the outcome. `schema` is that of the present request.
    """

    schema: TableSchema | None = None

    async def record(self, sender: object, handle: Handle, request: ApiRequest) -> bytes | ApiError:
        rows = {}
        for part in request.accesses:
            if part.writes and part.table:
                item = {**(part.attributes or {}), **(part.members.get("ExpressionAttributeValues") or {})}
                rows[ItemId(part.table, orjson.dumps(item))] = Row(item, None)
        self.entries = [JournalEntry(rows, sender, 0.0)]
        return await handle(request)

    async def changes_of(self, entry: JournalEntry) -> Changes:
        # `record` has put the whole write into the row's key, so that is also the new item.
        return {id_: (row, Row(row.key, row.key)) for id_, row in entry.before.items()}

    async def undo(self, position: int) -> Changes:
        self.entries = []
        return {}

    async def schema_of(self, table: TableAddress) -> TableSchema:
        if self.schema is None:
            raise validation("the mock's response cannot be varied")
        return self.schema

    async def expiry_of(self, table: TableAddress) -> None:
        return None


class MockedExamination:
    """Examines one mocked call, through its `session`. `exchanges` belong to the requests in `subject.original`."""

    def __init__(
        self,
        suite: Suite,
        subject: Subject,
        exchanges: Sequence[Exchange],
        make_call: Callable[[Order], Awaitable[Result]],
    ) -> None:
        self._recorded = subject.original or ()
        self._typed = {each for each, given in zip(self._recorded, exchanges, strict=True) if given.is_typed}
        """The recorded requests whose items have type descriptors."""
        self._schemas = {each: made_up_schema(each) for each in self._recorded}
        self._used: set[Request] = set()
        """The recorded requests whose responses the present repeat has got."""
        self._make_call = make_call
        self._turn = trio.Lock()
        self._writes = _Writes(lambda: 0.0)
        self.session = Session(suite, subject, self._writes, self._call)

    async def respond(self, asked: Exchange) -> Tree:
        """Return the plain `response` for a request of a repeat, or the `error` as a placeholder or a message."""
        async with self._turn:
            model = self._model_of(asked)
            is_typed = model in self._typed if model else asked.is_typed
            self._writes.schema = self._schemas[model] if model else None
            sent = asked.request(is_typed=is_typed)
            answer = parsed(await self.session.answer(partial(self._perform, model), sent, asked.sender))
        if isinstance(answer, ApiError):
            return {"error": answer.message}
        return {"response": plain_response(answer, is_typed=is_typed)}

    async def _call(self, order: Order) -> Result:
        """Make a repeat. A crash in it proves nothing, since the made-up cursor may lack an attribute of the real key."""
        self._used.clear()
        return attrs.evolve(await self._make_call(order), is_crash=False)

    def _model_of(self, asked: Exchange) -> Request | None:
        """Return the recorded request that is most like one of a repeat."""
        # The request is read both as plain and as typed. Each recorded request is compared with the form that it has itself.
        forms = [request_of(asked.request(is_typed=each), asked.sender) for each in (False, True)]

        def likeness(recorded: Request) -> tuple[bool, ...]:
            """Return the criteria of similarity, the most important first."""
            new = forms[recorded in self._typed]
            keys = [part.attributes for part in recorded.accesses]
            has_same_start = start_of(new.parameters) == start_of(recorded.parameters)
            is_resent = new.operation in BATCHED and all(part.attributes in keys for part in new.accesses)
            # A request with the recorded start wants a response that is still unused. One with a made-up cursor continues a
            # request that was already sent.
            is_due = (recorded not in self._used) == has_same_start
            return (
                has_same_start,
                is_resent,
                new.site == recorded.site,
                is_due,
                new.parameters == recorded.parameters,
            )

        similar = [each for each in self._recorded if each.operation == asked.operation]
        is_used_up = self._used.issuperset(similar)  # then the last response repeats
        return max(reversed(similar) if is_used_up else similar, key=likeness, default=None)

    async def _perform(self, model: Request | None, sent: ApiRequest) -> bytes | ApiError:
        answer = self._answer(model, sent)
        if isinstance(answer, ApiError):
            return answer
        # A background request is a read by chaos itself, and needs a cursor that the mock may not have returned.
        asks_for_cursor = sent.background and (answer.get("Items") or answer.get("Count"))
        if asks_for_cursor:
            answer = answer | {"LastEvaluatedKey": {_UNKNOWN_KEY: {"S": "cursor"}, **_texts(answer)}}
        return orjson.dumps(answer)

    def _answer(self, model: Request | None, sent: ApiRequest) -> Answer:
        if model is None:
            return _LAST_PAGE if sent.operation in PAGED else {}
        # The request continues at a cursor that chaos has made up.
        if self._schemas[model] and start_of(sent.parameters) != start_of(model.parameters):
            return error_of(sent.operation, sent.parameters) or _LAST_PAGE
        self._used.add(model)
        # The code asks again for some keys of a batch, so it gets only their items.
        if "Responses" in model.response and len(sent.accesses) < len(model.accesses):
            tables = model.response["Responses"]
            return model.response | {"Responses": {name: _part_of(model, name, sent) for name in tables}}
        return model.answer


def _part_of(batch: Request, table: str, sent: ApiRequest) -> list[Tree]:
    """Return the items for some keys of a batch."""
    keys = [part.attributes or {} for part in batch.accesses if part.name == table] or [{}]
    wanted = [part.attributes for part in sent.accesses if part.name == table]
    items = batch.response["Responses"][table]
    return [item for position, item in enumerate(items) if _key_of(item, position, keys) in wanted]


def _key_of(item: Tree, position: int, keys: Sequence[Mapping[str, Any]]) -> Mapping[str, Any]:
    """Return the requested key that an item contains. A mock's item may lack its key, and then gets the one at its position."""
    contained = (key for key in keys if key.items() <= item.items())
    return next(contained, keys[position % len(keys)])
