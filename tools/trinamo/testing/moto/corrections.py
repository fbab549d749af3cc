"""Corrects the CreateTable requests that moto accepts and AWS rejects, where their meaning is clear.

Each rule changes the request so that the table behaves as moto's did, and yields the fix in words. A rule changes nothing
in a request that AWS accepts. What no rule corrects gets DynamoDB's own error.
"""

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

_Request = dict[str, Any]
"""A CreateTable request, or one of its indexes. The rules call either an `owner`, since both have a KeySchema."""

_GLOBAL: Final = "GlobalSecondaryIndexes"
_LOCAL: Final = "LocalSecondaryIndexes"
_THROUGHPUT: Final = "ProvisionedThroughput"
# The type that each spelling means.
_KEY_TYPES: Final = {
    **dict.fromkeys(("S", "STRING"), "S"),
    **dict.fromkeys(("N", "NUMBER", "NUM", "INT", "INTEGER", "FLOAT", "DECIMAL"), "N"),
    **dict.fromkeys(("B", "BINARY", "BYTES"), "B"),
}
# The types that an attribute can have, but a key cannot.
_OTHER_TYPES: Final = frozenset({"BOOL", "BOOLEAN", "NULL", "L", "LIST", "M", "MAP", "SS", "NS", "BS"})
_PROJECTIONS: Final = ("ALL", "KEYS_ONLY", "INCLUDE")
_STREAM_VIEWS: Final = ("KEYS_ONLY", "NEW_IMAGE", "OLD_IMAGE", "NEW_AND_OLD_IMAGES")
_SETTINGS: Final = (
    "SSESpecification", "TableClass", "OnDemandThroughput", "WarmThroughput", "ResourcePolicy", "Tags"
)  # fmt: skip
_UNITS: Final = ("ReadCapacityUnits", "WriteCapacityUnits")
_DEFAULT_UNITS: Final = 100
_LOCAL_INDEXES_MAX: Final = 5
_PROJECTED_MAX: Final = 20
_PROJECTED_IN_TABLE_MAX: Final = 100

PLACEHOLDER: Final = ", declared as "
"""Joins the name and the type of a key that `untyped_indexes` emulates."""


def corrected(parameters: Mapping[str, Any], *, emulates_indexes: bool = False) -> tuple[_Request, list[str]]:
    """Return a corrected copy of a request, and the fixes that its author should make.

    An index with a key such as BOOL gets a placeholder if the cluster `emulates_indexes`. Otherwise it is removed.
    """
    request = _copy(parameters)
    rules = (_placeholders, *_RULES) if emulates_indexes else _RULES
    try:
        return request, [fix for rule in rules for fix in rule(request)]
    except KeyError, IndexError, TypeError, AttributeError:
        # The request is malformed, which is possible if the client has turned off botocore's validation.
        return dict(parameters), []


def _copy(value: Any) -> Any:
    """Unlike `deepcopy`, this separates the parts that a request shares, such as one Projection of two indexes.

    It leaves out null members, which DynamoDB treats as missing.
    """
    if isinstance(value, Mapping):
        return {name: _copy(each) for name, each in value.items() if each is not None}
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


def _index_names(request: _Request) -> Iterator[str]:
    """Of several indexes with one name, keep the one that moto reads: the last, where LSIs come after GSIs."""
    indexes = [*request.get(_GLOBAL, ()), *request.get(_LOCAL, ())]
    last = {index["IndexName"]: index for index in indexes}
    for index in indexes:
        if index is not last[index["IndexName"]]:
            _remove_index(request, index)
            yield f"Declare the index {index['IndexName']} only once. The last one was used."


def _key_order(request: _Request) -> Iterator[str]:
    for owner in request, *_indexes(request):
        ordered = sorted(owner["KeySchema"], key=lambda key: key["KeyType"] == "RANGE")
        if ordered != owner["KeySchema"]:
            owner["KeySchema"] = ordered
            yield f"Put the HASH key first in the KeySchema of {owner.get('IndexName', 'the table')}."


def _key_roles(request: _Request) -> Iterator[str]:
    """Correct a KeySchema that names one attribute twice, has two HASH keys outside a GSI, or has only a RANGE key."""
    for owner in request, *_indexes(request):
        schema, name = owner["KeySchema"], owner.get("IndexName", "the table")
        is_global = owner in request.get(_GLOBAL, ())
        roles = [key["KeyType"] for key in schema]
        if len(schema) == 2 and len(set(_keys(owner))) == 1:
            yield f"List {schema.pop()['AttributeName']} only once in the KeySchema of {name}."
        elif roles == ["HASH", "HASH"] and not is_global:
            schema[1]["KeyType"] = "RANGE"
            yield f"Make {schema[1]['AttributeName']} the RANGE key of {name}: it has two HASH keys."
        elif roles == ["RANGE"] and owner is not request and _keys(owner)[0] != _keys(request)[0]:
            schema.insert(0, dict(request["KeySchema"][0]))
            yield f"Add a HASH key to {name}. That of the table was used."


def _placeholders(request: _Request) -> Iterator[str]:
    """Replace an index key of a type such as BOOL with a string key, whose name records the declared name and type."""
    for definition in request["AttributeDefinitions"]:
        name, given = definition["AttributeName"], definition["AttributeType"]
        uses = [
            key for index in _indexes(request) for key in index["KeySchema"] if key["AttributeName"] == name
        ]
        if uses and given.upper() in _OTHER_TYPES and name not in _keys(request):
            definition["AttributeType"] = "S"
            for mention in definition, *uses:
                mention["AttributeName"] = name + PLACEHOLDER + given
            yield f"Store {name} as S, N or B: a key cannot be {given}. Its index is emulated."


def _attribute_types(request: _Request) -> Iterator[str]:
    """Correct misspelled types. Remove an index whose key has a type such as BOOL, so that items with such values can be written."""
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
    """Remove the attribute definitions that no key uses, and repeated ones."""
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
    """Turn each LSI that AWS would reject into a GSI, which can have any keys."""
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
    for index in request.get(_LOCAL, [])[_LOCAL_INDEXES_MAX:]:
        _remove_index(request, index)
        request.setdefault(_GLOBAL, []).append(index)
        yield f"Move {index['IndexName']} to {_GLOBAL}: a table has at most {_LOCAL_INDEXES_MAX} LSIs."


def _units(request: _Request) -> Iterator[str]:
    """Make capacity units positive numbers. PynamoDB sends whatever a model has: nothing, null, zero, or the text of a variable."""
    if request.get("BillingMode") == "PAY_PER_REQUEST" or _THROUGHPUT not in request:
        return
    for owner in request, *request.get(_GLOBAL, ()):
        for name in _UNITS if _THROUGHPUT in owner else ():
            given = owner[_THROUGHPUT].get(name)
            if isinstance(given, int | float) and given >= 1:
                continue
            meant = int(given) if str(given).isdecimal() else 0
            default = _DEFAULT_UNITS if owner is request else request[_THROUGHPUT][name]
            used = owner[_THROUGHPUT][name] = meant or default
            yield (
                f"Set the {name} of {owner.get('IndexName', 'the table')} to a positive number,"
                f" or use PAY_PER_REQUEST. {used} was used."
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
        if mode != "PAY_PER_REQUEST" and index.pop("OnDemandThroughput", None) is not None:
            yield f"Remove OnDemandThroughput from the GSI {index['IndexName']}: the table is provisioned."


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


def _projected_names(request: _Request) -> Iterator[str]:
    total = 0
    for index in _indexes(request):
        name, given = index["IndexName"], index["Projection"].get("NonKeyAttributes", [])
        if (names := list(dict.fromkeys(given))) != given:
            index["Projection"]["NonKeyAttributes"] = names
            yield f"List each attribute only once in the projection of {name}."
        if len(names) > _PROJECTED_MAX or total + len(names) > _PROJECTED_IN_TABLE_MAX:
            index["Projection"] = {"ProjectionType": "ALL"}
            yield f"Project ALL into {name}: it has too many NonKeyAttributes."
        else:
            total += len(names)


def _stream(request: _Request) -> Iterator[str]:
    stream = request.get("StreamSpecification", {})
    if stream.get("StreamEnabled") is False and "StreamViewType" in stream:
        del stream["StreamViewType"]
        yield "Remove StreamViewType: the stream is not enabled."
    elif stream.get("StreamEnabled") and "StreamViewType" not in stream:
        stream["StreamViewType"] = "NEW_AND_OLD_IMAGES"
        yield "Add a StreamViewType to the stream. NEW_AND_OLD_IMAGES was used."
    elif stream.get("StreamEnabled") and (given := stream["StreamViewType"]) not in _STREAM_VIEWS:
        stream["StreamViewType"] = "NEW_AND_OLD_IMAGES"
        yield f"Correct the StreamViewType {given}. NEW_AND_OLD_IMAGES was used."


def _settings(request: _Request) -> Iterator[str]:
    """Remove the optional settings that are invalid. moto does not check them, and no item depends on them."""
    plain = {name: value for name, value in request.items() if name not in _SETTINGS}
    # Each setting is tried alone, on the request without any. If even that request is rejected, this test tells nothing.
    if len(plain) == len(request) or _rejection(plain):
        return
    for name in _SETTINGS:
        if name in request and (reason := _rejection(plain | {name: request[name]})):
            del request[name]
            yield f"Correct {name}, which was left out: {reason}"


def _rejection(request: _Request) -> str | None:
    """Return the message with which the cluster would reject a request, or None."""
    from trinamo.model.requests.errors import ApiError
    from trinamo.model.requests.shapes import read_request
    from trinamo.model.tables.create_table import CREATE_TABLE, table_spec

    try:
        table_spec(read_request(CREATE_TABLE, _copy(request)))
    except ApiError as error:
        return error.message or error.code
    return None


_RULES: Final[tuple[Callable[[_Request], Iterator[str]], ...]] = (
    _index_names,
    _key_order,
    _key_roles,
    _attribute_types,
    _definitions,
    _local_indexes,
    _units,
    _throughput,
    _projections,
    _projected_names,
    _stream,
    _settings,
)
"""In this order, since a rule may remove an index or make it global."""
