"""Corrects the CreateTable requests that moto accepts and AWS rejects, where their meaning is clear.

Each rule changes the request so that the table behaves as moto's did, and yields the fix in words. A rule changes nothing
in a request that AWS accepts. What no rule corrects gets DynamoDB's own error.
"""

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

_Request = dict[str, Any]

_GLOBAL: Final = "GlobalSecondaryIndexes"
_LOCAL: Final = "LocalSecondaryIndexes"
_THROUGHPUT: Final = "ProvisionedThroughput"
_KEY_TYPES: Final = {"S": "S", "N": "N", "B": "B", "STRING": "S", "NUMBER": "N", "BINARY": "B"}
_OTHER_TYPES: Final = frozenset({"BOOL", "BOOLEAN", "NULL", "L", "M", "SS", "NS", "BS"})
_PROJECTIONS: Final = ("ALL", "KEYS_ONLY", "INCLUDE")


def corrected(parameters: Mapping[str, Any]) -> tuple[_Request, list[str]]:
    """Return a corrected copy of a request, and the fixes that its author should make."""
    request = _copy(parameters)
    try:
        return request, [fix for rule in _RULES for fix in rule(request)]
    except (KeyError, TypeError, AttributeError):  # the client has turned off botocore's validation
        return dict(parameters), []


def _copy(value: Any) -> Any:
    """Unlike `deepcopy`, this separates the parts that a request shares, such as one Projection of two indexes."""
    if isinstance(value, Mapping):
        return {name: _copy(each) for name, each in value.items()}
    return [_copy(each) for each in value] if isinstance(value, list | tuple) else value


def _indexes(request: _Request) -> list[_Request]:
    return [*request.get(_LOCAL, ()), *request.get(_GLOBAL, ())]


def _keys(owner: _Request) -> list[str]:
    return [key["AttributeName"] for key in owner["KeySchema"]]


def _remove_index(request: _Request, index: _Request) -> None:
    kind = _LOCAL if index in request.get(_LOCAL, ()) else _GLOBAL
    request[kind].remove(index)
    if not request[kind]:
        del request[kind]


def _key_order(request: _Request) -> Iterator[str]:
    for owner in request, *_indexes(request):
        if [key["KeyType"] for key in owner["KeySchema"]] == ["RANGE", "HASH"]:
            owner["KeySchema"].reverse()
            yield f"Put the HASH key first in the KeySchema of {owner.get('IndexName', 'the table')}."


def _attribute_types(request: _Request) -> Iterator[str]:
    """No index can have a key of another type. Without the index, items with such values can still be written."""
    for definition in request["AttributeDefinitions"]:
        name, given = definition["AttributeName"], definition["AttributeType"]
        if (meant := _KEY_TYPES.get(given.upper(), given)) != given:
            definition["AttributeType"] = meant
            yield f"Write the AttributeType of {name} as {meant}, not {given}."
        elif given not in _KEY_TYPES and given.upper() not in _OTHER_TYPES:
            definition["AttributeType"] = "S"
            yield f"Write the AttributeType of {name} as S, N or B, not {given}. S was used."
        elif given.upper() in _OTHER_TYPES and name not in _keys(request):
            for index in (each for each in _indexes(request) if name in _keys(each)):
                _remove_index(request, index)
                yield (
                    f"Store {name} as S, N or B: a key cannot be {given}."
                    f" The table was created without the index {index['IndexName']}."
                )


def _definitions(request: _Request) -> Iterator[str]:
    if "VectorIndexes" in request:  # these use definitions too
        return
    used = {name for owner in (request, *_indexes(request)) for name in _keys(owner)}
    kept: list[_Request] = []
    for definition in request["AttributeDefinitions"]:
        name = definition["AttributeName"]
        if name not in used:
            yield f"Remove {name} from AttributeDefinitions: no key uses it."
        elif definition in kept:
            yield f"List {name} only once in AttributeDefinitions."
        else:
            kept.append(definition)
    request["AttributeDefinitions"] = kept


def _local_indexes(request: _Request) -> Iterator[str]:
    table = _keys(request)
    for index in list(request.get(_LOCAL, ())):
        keys = _keys(index)
        if len(table) != 2 or len(keys) != 2 or keys[0] != table[0]:
            _remove_index(request, index)
            request.setdefault(_GLOBAL, []).append(index)
            yield (
                f"Move {index['IndexName']} to {_GLOBAL}: an LSI needs the table's partition key,"
                " and both the table and the LSI need a sort key."
            )


def _throughput(request: _Request) -> Iterator[str]:
    mode = request.get("BillingMode", "PROVISIONED")
    if mode not in ("PROVISIONED", "PAY_PER_REQUEST") and _THROUGHPUT in request:
        request["BillingMode"] = "PROVISIONED"
        yield f"Write the BillingMode as PROVISIONED, not {mode}."
    for index in request.get(_GLOBAL, ()):
        if mode == "PAY_PER_REQUEST" and _THROUGHPUT in index:
            del index[_THROUGHPUT]
            yield f"Remove {_THROUGHPUT} from the GSI {index['IndexName']}: the table is PAY_PER_REQUEST."
        elif mode != "PAY_PER_REQUEST" and _THROUGHPUT in request and _THROUGHPUT not in index:
            index[_THROUGHPUT] = request[_THROUGHPUT]
            yield f"Add {_THROUGHPUT} to the GSI {index['IndexName']}: the table is provisioned."


def _projections(request: _Request) -> Iterator[str]:
    for index in _indexes(request):
        name, projection = index["IndexName"], index["Projection"]
        given = projection.get("ProjectionType")
        if given not in _PROJECTIONS:  # moto projects everything then
            index["Projection"] = {"ProjectionType": "ALL"}
            yield f"Set the ProjectionType of {name} to ALL, KEYS_ONLY or INCLUDE. ALL was used."
        elif given == "INCLUDE" and not projection.get("NonKeyAttributes"):
            index["Projection"] = {"ProjectionType": "KEYS_ONLY"}
            yield f"Add NonKeyAttributes to the INCLUDE projection of {name}, or use KEYS_ONLY."
        elif given != "INCLUDE" and "NonKeyAttributes" in projection:
            del projection["NonKeyAttributes"]
            yield f"Remove NonKeyAttributes from the {given} projection of {name}."


def _stream(request: _Request) -> Iterator[str]:
    stream = request.get("StreamSpecification", {})
    if stream.get("StreamEnabled") is False and "StreamViewType" in stream:
        del stream["StreamViewType"]
        yield "Remove StreamViewType: the stream is not enabled."
    elif stream.get("StreamEnabled") and "StreamViewType" not in stream:
        stream["StreamViewType"] = "NEW_AND_OLD_IMAGES"
        yield "Add a StreamViewType to the stream. NEW_AND_OLD_IMAGES was used."


_RULES: Final[tuple[Callable[[_Request], Iterator[str]], ...]] = (
    _key_order,
    _attribute_types,
    _definitions,
    _local_indexes,
    _throughput,
    _projections,
    _stream,
)
"""In this order, since a rule may remove an index or make it global."""
