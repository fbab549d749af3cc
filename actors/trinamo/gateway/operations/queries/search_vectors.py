"""SearchVectors: finds the items of a vector index whose vectors are nearest to a given one."""

import json
from collections.abc import Sequence
from itertools import islice
from typing import Any, Final

import attrs
import orjson

from trinamo.expressions import (
    PROJECTION,
    SEARCH_CONDITION,
    Condition,
    Expressions,
    Projection,
    checked_search_hash,
)
from trinamo.expressions.search_conditions import hash_missing
from trinamo.gateway.caller import Caller
from trinamo.gateway.charging import charge
from trinamo.gateway.database import Database, KeyRange, Table, VectorSearch
from trinamo.gateway.memory_budget import reserve_large_answer
from trinamo.gateway.operations.common import members
from trinamo.gateway.operations.common.checks import check_paths, checked_expression, read_expressions
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.pauses import EXPRESSION_WORK, Pauses, before_decoding
from trinamo.gateway.operations.queries.sources import is_readable, readable_table
from trinamo.model.indexes.global_index_keys import partition_prefix_of
from trinamo.model.indexes.indexes import VectorIndex
from trinamo.model.requests.errors import index_missing, serialization, validation
from trinamo.model.requests.scalar_shapes import Accept, Integer, String
from trinamo.model.requests.shapes import AttributeList, Member, Request, Structure
from trinamo.model.tables.keys import prefix_end
from trinamo.model.tables.specs import table_address
from trinamo.model.values.items import AttributeValue, decode_item, encode_item
from trinamo.model.values.vectors import (
    DOT_PRODUCT,
    NUMBER_SIZE,
    entry_vector,
    float_values,
    packed_vector,
    score,
    unpacked_vector,
    vector_elements,
)
from trinamo.usage.charges import VECTOR_SEARCH_BYTES, Charge, Resource

TOP_MAX: Final = 100  # observed
_COMPARED_NUMBER_WORK: Final = 10  # for `Pauses`: the work for the score of one number
_SHOWN_NUMBER_WORK: Final = 100  # the same for finding its digits
_SHOWN_AT_ONCE: Final = 1_024  # numbers, which take 3 ms
_EXPECTED: Final = {
    "SearchVector": "a sequence",
    "TopK": "i32",
    "ExpressionAttributeNames": "a map",
    "ExpressionAttributeValues": "a map",
}
"""How the parser of searches names the types of members; all others are strings."""


class _StrictStructure(Structure):
    """A request whose members must not be null. Other operations treat null as absent.

    The service has another parser for searches. Its errors have a column, which is right here for JSON as boto3 writes it.
    """

    def _compiled(self) -> Accept:
        accept = super()._compiled()

        def accept_strictly(raw: Any) -> Request:
            if type(raw) is dict:
                self._check(raw)
            members: Request = accept(raw)
            return members

        return accept_strictly

    def _check(self, raw: dict[str, Any]) -> None:
        """Check that no member is null, and that none is missing. Raises `ApiError`."""
        names = [member.name for member in self.members]
        for position, (name, value) in enumerate(raw.items(), 1):
            if value is None and name in names:
                expected = _EXPECTED.get(name, "a string")
                column = _json_length(dict(islice(raw.items(), position))) - 1
                raise serialization(f"invalid type: null, expected {expected} at line 1 column {column}")
        for member in self.members:
            if member.required and member.name not in raw:
                raise validation(f"missing field `{member.name}` at line 1 column {_json_length(raw)}")


def _json_length(raw: dict[str, Any]) -> int:
    """Return the length of the JSON as boto3 writes it. Unlike `json.dumps` this lets other threads run meanwhile.

    Raises `ApiError` if there are too many levels.
    """
    try:
        return sum(map(len, json.JSONEncoder().iterencode(raw)))
    except RecursionError:
        raise serialization() from None


PAID_SIZE_MIN: Final = 1024  # DynamoDB: the bytes that a search is paid for

SHAPE: Final = _StrictStructure(
    "SearchVectorsInput",
    members.TABLE_NAME_ALONE,
    attrs.evolve(members.INDEX_NAME, required=True),
    Member("SearchVector", AttributeList(), required=True),
    Member("TopK", Integer(), required=True),
    Member("SearchConditionExpression", String()),
    members.PROJECTION_EXPRESSION,
    members.EXPRESSION_NAMES,
    members.EXPRESSION_VALUES,
    members.RETURN_CONSUMED_CAPACITY,
)


def check(request: Request) -> tuple[Expressions, bytes]:
    """Check a request, as far as possible without its table. Returns its expressions and the packed vector."""
    if not 1 <= request["TopK"] <= TOP_MAX:
        raise validation(
            f"Provided TopK value '{request['TopK']}' is out of valid range."
            f" The value must be between 1 and {TOP_MAX} inclusive"
        )
    expressions = read_expressions(request, (SEARCH_CONDITION, PROJECTION))
    given = request["SearchVector"]
    numbers = {} if given.error is not None else given.tree["value"]
    vector = packed_vector(numbers, len(numbers.get("L", ())))
    if vector is None:
        raise validation(
            "Search vector contains invalid values."
            " All values in the search vector must be a 32-bit floating-point number attribute"
        )
    return expressions, vector


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    expressions, vector = check(request)
    table = await readable_table(database, table_address(request["TableName"], *caller), request["IndexName"])
    index = _index(table, request["IndexName"])
    dimensions = len(vector) // NUMBER_SIZE
    if dimensions != index.spec.dimensions:
        raise validation(
            f"Input search vector dimension {dimensions} does not match"
            f" vector index dimension {index.spec.dimensions}"
        )
    keys, condition = _searched(index, expressions.filter)
    check_paths(expressions, table)
    await database.items.wait_for_index(table, index.name)
    search = VectorSearch(index, keys, vector, checked_expression(condition), request["TopK"])
    found = await database.items.find_nearest(table, search)
    await reserve_large_answer(sum(map(len, found)))
    pauses = Pauses()
    scored = await _scored(index, found, condition, vector, pauses)
    answer: dict[str, Any] = {"SearchResults": []}
    for value, encoded in scored[: request["TopK"]]:
        item = await _shown(index, encoded, expressions.projection, pauses)
        answer["SearchResults"].append({"Item": orjson.Fragment(item), "Score": value})
    returned = len(answer["SearchResults"]) if _returns_vector(index, expressions.projection) else 0
    searched = float(max(PAID_SIZE_MIN, len(vector) * max(1, len(found) + returned)))
    charge(Charge(Resource(table.address, index.name), VECTOR_SEARCH_BYTES, searched))
    if request.get("ReturnConsumedCapacity", "NONE") != "NONE":
        answer["ConsumedCapacity"] = {"VectorSearchRequestBytes": searched}
    return orjson.dumps(answer)


def _index(table: Table, name: str) -> VectorIndex:
    indexes = () if table.indexes is None else table.indexes.vector
    index = next((index for index in indexes if index.name == name), None)
    if index is None or not (is_readable(table, name) or table.index_states[name].backfilling):
        raise index_missing(name)
    if not is_readable(table, name):
        raise validation(f"Cannot search backfilling vector index: {name}")
    return index


def _searched(index: VectorIndex, condition: Condition | None) -> tuple[KeyRange, Condition | None]:
    """Return the keys of the entries to search, and the condition with its numbers rounded. Raises `ApiError`."""
    hash_ = index.spec.hash
    if condition is None:
        if hash_ is not None:
            raise hash_missing()
        return KeyRange(b"", None), None
    value = checked_search_hash(condition, index.spec.searched, hash_)
    condition = attrs.evolve(condition, values=float_values(dict(condition.values), condition.values))
    if hash_ is None or value is None:
        return KeyRange(b"", None), condition
    prefix = partition_prefix_of((hash_,), (value,))
    return KeyRange(prefix, prefix_end(prefix)), condition


async def _scored(
    index: VectorIndex,
    entries: Sequence[bytes],
    condition: Condition | None,
    vector: bytes,
    pauses: Pauses,
) -> list[tuple[float, bytes]]:
    """Return the scores and entries, the nearest first. An entry may have changed since it met the condition.

    Entries stay encoded: all together could take 200 MB when they are decoded.
    """
    function, sought = index.spec.distance_function, unpacked_vector(vector)
    searched = [attribute.name for attribute in index.spec.searched]
    scored: list[tuple[float, bytes]] = []
    for encoded in entries:
        await before_decoding(encoded)
        entry = decode_item(encoded)
        if condition is not None:
            await pauses.after(EXPRESSION_WORK * len(condition.plan.text))
            if not condition.evaluate(float_values(entry, searched)):
                continue
        found = unpacked_vector(entry_vector(entry[index.spec.attribute]))
        scored.append((score(function, sought, found), encoded))
        await pauses.after(len(encoded) + _COMPARED_NUMBER_WORK * len(found))
    scored.sort(key=lambda each: each[0], reverse=function == DOT_PRODUCT)
    return scored


def _returns_vector(index: VectorIndex, projection: Projection | None) -> bool:
    """Whether the projection names the vector. Otherwise AWS omits it, even if the index projects ALL."""
    return projection is not None and any(path[0] == index.spec.attribute for path in projection.paths)


async def _shown(index: VectorIndex, encoded: bytes, projection: Projection | None, pauses: Pauses) -> bytes:
    """Return the JSON of an entry as results have it."""
    await before_decoding(encoded)
    entry, name = decode_item(encoded), index.spec.attribute
    if _returns_vector(index, projection):
        entry[name] = await _shown_vector(entry_vector(entry[name]), pauses)
    else:
        del entry[name]
    shown = encode_item(entry if projection is None else projection.apply(entry))
    await pauses.after(len(shown))
    return shown


async def _shown_vector(packed: bytes, pauses: Pauses) -> AttributeValue:
    """Return the list of a packed vector."""
    elements: list[AttributeValue] = []
    for start in range(0, len(packed), _SHOWN_AT_ONCE * NUMBER_SIZE):
        elements += vector_elements(packed[start : start + _SHOWN_AT_ONCE * NUMBER_SIZE])
        await pauses.after(_SHOWN_NUMBER_WORK * _SHOWN_AT_ONCE)
    return {"L": elements}


SEARCH_VECTORS: Final = Operation("SearchVectors", SHAPE, _perform)
