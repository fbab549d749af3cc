"""BatchGetItem: reads up to 100 items by key, from one or several tables."""

from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple

import orjson

from trinamo.expressions import PROJECTION, Expressions
from trinamo.gateway.caller import Caller
from trinamo.gateway.charging import charge, charge_refusal, item_charge
from trinamo.gateway.database import UNREAD, Database, StoredItem, Table
from trinamo.gateway.memory_budget import ANSWER_SIZE_MAX, reserve_large_answer
from trinamo.gateway.operations.common import members
from trinamo.gateway.operations.common.checks import (
    check_names_and_values,
    check_no_mixing,
    check_paths,
    check_values,
    read_given_expressions,
)
from trinamo.gateway.operations.common.legacy_parameters import legacy_projection
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.pauses import Pauses, before_decoding
from trinamo.gateway.operations.common.several_tables import (
    check_different_items,
    find_tables,
    name_violations,
    without_errors,
)
from trinamo.model.requests.capacity import consumed_capacity, read_units
from trinamo.model.requests.errors import (
    VALIDATION_PREFIX,
    ApiError,
    duplicate_keys,
    is_safe_to_retry,
    validation,
)
from trinamo.model.requests.limits import BATCH_GET_KEYS_MAX, BATCH_GET_SIZE_MAX
from trinamo.model.requests.shapes import AttributeMap, List, Map, Member, Request, Structure
from trinamo.model.requests.violations import Violation
from trinamo.model.tables.keys import encode_key_parameter
from trinamo.model.values.items import decode_item
from trinamo.model.values.sizes import NeedsFullValidation
from trinamo.model.values.validation import Attributes
from trinamo.usage.charges import READ_UNITS


class _RequestItems(Map):
    """The keys by table name. Invalid names are violations, which are listed together with those of other members."""

    def _accept_map(self, raw: Any) -> dict[str, Any]:
        accepted = super()._accept_map(raw)
        if any(name_violations(accepted, self.render)):
            raise NeedsFullValidation
        return accepted

    def violations(self, value: dict[str, Any], path: str) -> Iterator[Violation]:
        yield from name_violations(value, self.render)
        yield from super().violations(value, path)

    def render(self, value: dict[str, Any]) -> str:
        return orjson.dumps(value, default=_json_default).decode()


def _json_default(value: Any) -> Any:
    assert isinstance(value, Attributes), "the others are JSON types"
    return value.tree


SHAPE: Final = Structure(
    "BatchGetItemInput",
    Member(
        "RequestItems",
        _RequestItems(
            Structure(
                "KeysAndAttributes",
                Member("Keys", List(AttributeMap()), required=True),
                members.ATTRIBUTES_TO_GET,
                members.CONSISTENT_READ,
                members.PROJECTION_EXPRESSION,
                members.EXPRESSION_NAMES,
            )
        ),
        required=True,
    ),
    members.RETURN_CONSUMED_CAPACITY,
)

_AT_LEAST_1: Final = "failed to satisfy constraint: Member must have length greater than or equal to 1"
# The JSON of an item has up to 3.6 MB, and all of them must fit into one frame between nodes.
_KEYS_AT_ONCE: Final = 16


def check(request: Request) -> dict[str, Expressions]:
    """Check a request, as far as possible without its tables. Returns the expressions for each table. Raises `ApiError`."""
    tables: dict[str, Any] = request["RequestItems"]
    if not tables:
        raise ApiError(
            "ValidationException",
            "The requestItems parameter is required for BatchGetItem",
            newer={"BatchGetItem": f"{VALIDATION_PREFIX}Value at 'RequestItems' {_AT_LEAST_1}"},
        )
    for name, wanted in tables.items():
        if not wanted["Keys"]:
            raise validation(f"{VALIDATION_PREFIX}Value at 'RequestItems.{name}.member.Keys' {_AT_LEAST_1}")
        if len(wanted["Keys"]) > BATCH_GET_KEYS_MAX:
            raise validation(
                f"{VALIDATION_PREFIX}Value at 'RequestItems.{name}.member.Keys' failed to satisfy constraint:"
                f" Member must have length less than or equal to {BATCH_GET_KEYS_MAX}"
            )
    if sum(len(wanted["Keys"]) for wanted in tables.values()) > BATCH_GET_KEYS_MAX:
        raise validation("Too many items requested for the BatchGetItem call")
    settings = {name: value for wanted in tables.values() for name, value in wanted.items()}
    check_no_mixing(settings, (PROJECTION,))  # DynamoDB checks this over all tables
    projections = {}
    for name, wanted in tables.items():
        check_names_and_values(wanted, (PROJECTION,))
        projections[name] = legacy_projection(wanted)
    for wanted in tables.values():
        for key in wanted["Keys"]:
            check_values(key)
    return {
        name: read_given_expressions(wanted, (PROJECTION,)).with_legacy(projection=projections[name])
        for name, wanted in tables.items()
    }


class _TableRead(NamedTuple):
    """The reads of the batch from one table."""

    name: str
    table: Table
    keys: Sequence[bytes]
    request: Request
    expressions: Expressions


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    expressions = check(request)
    requests: dict[str, Request] = request["RequestItems"]
    found = await find_tables(database, caller, requests)
    keys = ((name, key.tree) for name, wanted in requests.items() for key in wanted["Keys"])
    check_different_items(found, keys, duplicate_keys)
    tables = without_errors(found)
    batch = [_table_read(name, table, requests[name], expressions[name]) for name, table in tables.items()]
    responses: dict[str, list[orjson.Fragment]] = {}
    unprocessed: dict[str, Request] = {}
    capacities: list[Request | None] = []
    space = _Space()
    done = False
    first_error: ApiError | None = None
    for one in batch:
        items, sizes, left, error = await _read(database, one, space)
        first_error, done = first_error or error, done or bool(sizes)
        responses[one.name] = items
        if left:
            unprocessed[one.name] = _unprocessed(one, left)
        consistent: bool = one.request.get("ConsistentRead", False)
        units = [read_units(size, consistent=consistent) for size in sizes]
        if units:
            read = (
                [key for position, key in enumerate(one.keys) if position not in left] if left else one.keys
            )
            charge(item_charge(one.table, READ_UNITS, read, units))
        capacities.append(
            consumed_capacity(one.name, sum(units), request.get("ReturnConsumedCapacity")) if sizes else None
        )
    if first_error is not None and not done:
        raise first_error  # no table could be read
    answer: dict[str, Any] = {"Responses": responses, "UnprocessedKeys": unprocessed}
    rendered = [capacity for capacity in capacities if capacity is not None]
    if rendered:
        answer["ConsumedCapacity"] = rendered
    return orjson.dumps(answer)


def _table_read(name: str, table: Table, request: Request, expressions: Expressions) -> _TableRead:
    check_paths(expressions, table)
    keys = [encode_key_parameter(table.spec.keys, key.tree) for key in request["Keys"]]
    return _TableRead(name, table, keys, request, expressions)


class _Space:
    """The space that is left in the answer. DynamoDB limits the total size of the items. Their JSON can be much larger, and is
    limited as well."""

    def __init__(self) -> None:
        self._size = BATCH_GET_SIZE_MAX
        self.json_size = 0

    @property
    def full(self) -> bool:
        return self._size <= 0 or self.json_size >= ANSWER_SIZE_MAX

    def reserve(self, stored: StoredItem) -> bool:
        """Reserve the space for an item. Returns False if there is not enough."""
        if stored.size > self._size or self.full:
            return False
        self._size -= stored.size
        self.json_size += len(stored.item)
        return True


class _ReadItems(NamedTuple):
    """The result of the reads from one table. `items` is their JSON.

    `sizes` are those of all keys that were read, 0 for a missing item. `left` has the positions of the keys that were
    not read, because the answer is full or because of `error`.
    """

    items: list[orjson.Fragment]
    sizes: list[int]
    left: list[int]
    error: ApiError | None = None


async def _read(database: Database, wanted: _TableRead, space: _Space) -> _ReadItems:
    items: list[orjson.Fragment] = []
    sizes: list[int] = []
    left: list[int] = []
    consistent: bool = wanted.request.get("ConsistentRead", False)
    count = len(wanted.keys)
    pauses = Pauses()
    for start in range(0, count, _KEYS_AT_ONCE):
        if space.full:
            return _ReadItems(items, sizes, [*left, *range(start, count)])
        keys = wanted.keys[start : start + _KEYS_AT_ONCE]
        try:
            found = await database.items.get_many(wanted.table, keys, consistent=consistent)
        except ApiError as error:
            if not is_safe_to_retry(error):
                raise
            charge_refusal(wanted.table, error, wanted.keys[start:], writes=False)
            return _ReadItems(items, sizes, [*left, *range(start, count)], error)
        for position, stored in enumerate(found, start):
            if stored is UNREAD:
                left.append(position)
                continue
            if stored is None:
                sizes.append(0)
                continue
            assert isinstance(stored, StoredItem)
            if not space.reserve(stored):
                return _ReadItems(items, sizes, [*left, *range(position, count)])
            await reserve_large_answer(space.json_size)
            await before_decoding(None if wanted.expressions.projection is None else stored.item)
            sizes.append(stored.size)
            items.append(orjson.Fragment(_shown(stored, wanted.expressions)))
            await pauses.after(len(stored.item))
    return _ReadItems(items, sizes, left)


def _shown(stored: StoredItem, expressions: Expressions) -> bytes:
    """Return the JSON of an item as the batch shows it."""
    if expressions.projection is None:
        return stored.item
    return orjson.dumps(expressions.projection.apply(decode_item(stored.item)))


def _unprocessed(wanted: _TableRead, left: Sequence[int]) -> Request:
    """Return a request for the keys that were not read, as UnprocessedKeys has it."""
    keys = [wanted.request["Keys"][position].tree for position in left]
    return {**wanted.request, "Keys": keys}


BATCH_GET_ITEM: Final = Operation("BatchGetItem", SHAPE, _perform)
