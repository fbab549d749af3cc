"""The values of the condition keys that come from a request and its table.

They are found when a condition asks for them. Values and expressions are read by the code that the operations use, so that
both see the same keys and attributes. What that code refuses is `Undecided`.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from copy import deepcopy
from datetime import UTC, datetime
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final

import attrs

from trinamo.access.operations import Trait, row_of
from trinamo.base import frozen
from trinamo.expressions import ExpressionError
from trinamo.expressions.errors import key_operator
from trinamo.expressions.limits import SIZE_MAX
from trinamo.expressions.parser import parse_condition_text, parse_projection_text, parse_update_text
from trinamo.expressions.syntax import Comparison, Node, Not, Or, Path, Value, nodes
from trinamo.model.requests.errors import ApiError, resource_not_found, validation
from trinamo.model.values.binaries import decode_binary, encode_binary
from trinamo.model.values.numbers import canonical
from trinamo.model.values.validation import read_attributes
from trinamo.permissions.condition_keys import (
    FULL_TABLE_SCAN,
    OF_TARGETS,
    PARTITION_KEYS,
    REQUEST_TAG,
    RESOURCE_TAG,
)
from trinamo.permissions.errors import Undecided
from trinamo.permissions.needs import ApiCall, Need, malformed, member
from trinamo.permissions.policies import Policy
from trinamo.permissions.principals import Principal

if TYPE_CHECKING:
    from trinamo.permissions.statement_values import StatementValues

_WRITE: Final = ("ConditionExpression", "Expected")
_READ: Final = ("ProjectionExpression", "AttributesToGet")
_NAMING: Final = {
    "GetItem": ("Key", *_READ),
    "BatchGetItem": _READ,
    "Query": ("KeyConditionExpression", "KeyConditions", "FilterExpression", "QueryFilter", *_READ),
    "Scan": ("FilterExpression", "ScanFilter", *_READ),
    "PutItem": ("Item", *_WRITE),
    "UpdateItem": ("Key", "UpdateExpression", "AttributeUpdates", *_WRITE),
    "DeleteItem": ("Key", *_WRITE),
    "BatchWriteItem": (),
    "ConditionCheckItem": ("Key", "ConditionExpression"),
}
"""The actions on items, and the members of their parts that name attributes."""
_RETURNING: Final = ("PutItem", "UpdateItem", "DeleteItem", "ConditionCheckItem")
_PARSERS: Final[Mapping[str, Callable[[str], Node]]] = {
    "ProjectionExpression": parse_projection_text,
    "UpdateExpression": parse_update_text,
}
_CONSTANT: Final = {
    "aws:securetransport": "true",  # this server stands for an endpoint that programs reach by HTTPS
    "aws:viaawsservice": "false",
    "aws:principalisawsservice": "false",
}


@frozen
class Resource:
    """What decisions use of a table, an index or a stream. `partition_key` is None if it does not exist.

    A scalable target that exists has `tags` and an `arn`.
    """

    policy: Policy | None = None
    partition_key: Sequence[str] | None = None
    tags: Mapping[str, str] = attrs.field(factory=dict)
    has_managed_key: bool = False
    table_exists: bool = False
    arn: str | None = None


class RequestValues:
    """The values of all condition keys for one need. An instance is a `Values`."""

    def __init__(
        self, call: ApiCall, need: Need, principal: Principal, resource: Resource, now: float
    ) -> None:
        self._call = call
        self._need = need
        self._principal = principal
        self._resource = resource
        self._now = now
        self._action = need.action.partition(":")[2]
        self._in_transaction = Trait.TRANSACTION in row_of(call.operation).traits
        self._found: dict[str, Sequence[str]] = {}

    def __call__(self, key: str) -> Sequence[str]:
        if key not in self._found:
            try:
                found = self._of_items(key) if key.startswith("dynamodb:") else self._global(key)
                self._found[key] = list(dict.fromkeys(found))
            except ApiError as error:
                raise Undecided("the request is invalid", error) from None
        return self._found[key]

    def _global(self, key: str) -> Sequence[str]:
        table = self._need.table
        if key.startswith(RESOURCE_TAG):
            return _tag(self._resource.tags, key.removeprefix(RESOURCE_TAG))
        if key.startswith(REQUEST_TAG):
            return _tag(self._request_tags(), key.removeprefix(REQUEST_TAG))
        if key in OF_TARGETS:
            has_them = self._need.scaled_in is not None and not self._action.endswith("Resource")
            return [member(self._need.part, OF_TARGETS[key], str)] if has_them else ()
        match key:
            case "aws:tagkeys" if self._action == "UntagResource":
                return _texts(self._need.part, "TagKeys")
            case "aws:tagkeys":
                return list(self._request_tags())
            case "aws:currenttime":
                return [datetime.fromtimestamp(int(self._now), UTC).strftime("%Y-%m-%dT%H:%M:%SZ")]
            case "aws:epochtime":
                return [str(int(self._now))]
            case "aws:requestedregion":
                return [self._call.region if table is None else table.region]
            case "aws:resourceaccount":
                return [self._principal.account if table is None else table.account]
        return [_CONSTANT[key]] if key in _CONSTANT else self._principal.values(key)

    def _request_tags(self) -> dict[str, str]:
        if self._need.scaled_in is not None and self._action in ("RegisterScalableTarget", "TagResource"):
            given = member(self._need.part, "Tags", dict, {})
            return {name: member(given, name, str) for name in given}
        if self._action not in ("CreateTable", "TagResource") or self._need.part is None:
            return {}
        tags = member(self._need.part, "Tags", list, [])
        return {member(tag, "Key", str): member(tag, "Value", str, "") for tag in tags}

    def _of_items(self, key: str) -> Sequence[str]:
        action, operation, part = self._action, self._call.operation, self._need.part
        is_partiql = self._need.statement is not None
        if not is_partiql and (action not in _NAMING or operation in _NOT_ON_ITEMS):
            return ()
        if key in PARTITION_KEYS:
            return () if action == "Scan" else self._partition_values(PARTITION_KEYS[key])
        match key:
            case "dynamodb:enclosingoperation" if self._in_transaction:
                return [operation]
            case "dynamodb:attributes":
                return self._statement.attributes() if is_partiql else list(self._attributes())
            case "dynamodb:select" if action in ("GetItem", "BatchGetItem", "Query", "Scan", "PartiQLSelect"):
                return [self._select()]
            case "dynamodb:returnvalues" if action in (*_RETURNING, "PartiQLUpdate", "PartiQLDelete"):
                on_failure = member(part, "ReturnValuesOnConditionCheckFailure", str, "NONE")
                return [each for each in (self._return_values(), on_failure) if each != "NONE"] or ["NONE"]
            case "dynamodb:returnvalues" if operation == "ExecuteTransaction":  # EXISTS can return its item
                on_failure = member(part, "ReturnValuesOnConditionCheckFailure", str, "NONE")
                return [] if on_failure == "NONE" else [on_failure]
            case "dynamodb:returnconsumedcapacity" if not is_partiql:
                return [member(self._call.parameters, "ReturnConsumedCapacity", str, "NONE")]
        if key == FULL_TABLE_SCAN and action == "PartiQLSelect":
            is_scan = not all(map(self._statement.values_of, self._partition_key()))
            return [str(is_scan).lower()]
        return ()

    @cached_property
    def _statement(self) -> "StatementValues":
        from trinamo.permissions.statement_values import StatementValues

        assert self._need.statement is not None
        given = member(self._need.part, "Parameters", list, [])
        return StatementValues(self._need.statement, [_checked(each) for each in given])

    # -- keys ---------------------------------------------------------------------------------------------------

    def _partition_key(self) -> Sequence[str]:
        resource = self._resource
        if resource.partition_key is not None:
            return resource.partition_key
        if resource.table_exists:
            raise malformed(f"The table does not have the specified index: {self._need.named('index')}")
        raise Undecided("the table does not exist", resource_not_found())

    def _partition_values(self, position: int) -> list[str]:
        names = self._partition_key()
        if position >= len(names):
            return []
        name = names[position]
        values: Sequence[Any]
        if self._need.statement is not None:
            values = self._statement.values_of(name)
            if self._action == "PartiQLSelect" and not values:
                return []  # a scan
        elif self._action == "Query":
            values = list(self._queried(name))
        else:
            values = [item.get(name) for item in self._items()]
        if not values or None in values:
            missed = f"Query condition missed key schema element: {name}"
            raise validation(missed if self._action == "Query" else _MISMATCH)
        return [_key_text(each) for each in values]

    def _items(self) -> Iterator[Mapping[str, Any]]:
        """Yield the keys and the items in a part."""
        for item in () if self._action in ("Query", "Scan") else self._need.items:
            if item is None:
                raise malformed(f"{'Item' if self._action == 'PutItem' else 'Key'} is missing or invalid")
            yield item

    def _queried(self, name: str) -> Iterator[Any]:
        """Yield the values that the key condition of a Query demands for an attribute."""
        part = self._need.part
        if legacy := member(member(part, "KeyConditions", dict, {}), name, dict, {}):
            if legacy.get("ComparisonOperator") != "EQ":
                raise validation("Query key condition not supported")
            yield from member(legacy, "AttributeValueList", list)
        for node in self._nodes("KeyConditionExpression"):
            match node:
                case Or() | Not():
                    raise key_operator(type(node).__name__.upper()).api_error("KeyConditionExpression")
                case Comparison(Path((_,)) as path, "=", Value(value)) | Comparison(
                    Value(value), "=", Path((_,)) as path
                ) if self._top_level(path) == name:
                    yield member(member(part, "ExpressionAttributeValues", dict), value, dict)

    # -- attributes ---------------------------------------------------------------------------------------------

    def _attributes(self) -> Iterator[str]:
        for item in self._items():
            yield from item
        for name in _NAMING[self._action]:
            if name.endswith("Expression"):
                yield from (self._top_level(node) for node in self._nodes(name) if isinstance(node, Path))
            elif name == "AttributesToGet":
                yield from self._attributes_to_get()
            else:
                yield from member(self._need.part, name, dict, {})

    def _attributes_to_get(self) -> list[str]:
        """A transaction ignores this member, and returns all attributes."""
        return [] if self._in_transaction else _texts(self._need.part, "AttributesToGet")

    def _nodes(self, name: str) -> list[Node]:
        if isinstance(self._need.part, dict) and self._need.part.get(name) is None:
            return []
        text = member(self._need.part, name, str)
        if not text or len(text) > SIZE_MAX:
            raise validation(f"Invalid {name}: The expression is empty or too long")
        try:
            return nodes(_PARSERS.get(name, parse_condition_text)(text))
        except ExpressionError as error:
            raise validation(f"Invalid {name}: {error.text}") from None

    def _top_level(self, path: Path) -> str:
        first = str(path.elements[0])
        if not first.startswith("#"):
            return first
        return str(member(member(self._need.part, "ExpressionAttributeNames", dict), first, str))

    # -- what is returned ---------------------------------------------------------------------------------------

    def _select(self) -> str:
        part = self._need.part
        if self._need.statement is not None:
            has_projection = self._statement.has_columns
        else:
            has_projection = bool(self._nodes("ProjectionExpression") or self._attributes_to_get())
        if has_projection:
            implied = "SPECIFIC_ATTRIBUTES"
        else:
            implied = "ALL_ATTRIBUTES" if self._need.named("index") is None else "ALL_PROJECTED_ATTRIBUTES"
        # GetItem has no Select, and would ignore one.
        select: str = member(part, "Select", str, implied) if self._action in ("Query", "Scan") else implied
        if select == "SPECIFIC_ATTRIBUTES" and not has_projection:
            raise validation(
                "Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES"
            )
        return select

    def _return_values(self) -> str:
        if self._need.statement is not None:
            return self._statement.return_values
        if self._in_transaction:
            return "NONE"
        return str(member(self._need.part, "ReturnValues", str, "NONE"))


_MISMATCH: Final = "The provided key element does not match the schema"
_NOT_ON_ITEMS: Final = ("UpdateTable", "RestoreTableFromBackup", "RestoreTableToPointInTime")
"""They need actions on items, and name none."""


def _texts(part: Any, name: str) -> list[str]:
    """Return a member that is a list of texts. The operations take a number for its text."""
    found = member(part, name, list, [])
    if any(isinstance(each, list | dict) for each in found):
        raise malformed(f"{name} is invalid")
    return [str(each) for each in found]


def _tag(tags: Mapping[str, str], key: str) -> list[str]:
    return [value for name, value in tags.items() if name.lower() == key]


def _checked(value: Any) -> Any:
    """Return a value in canonical form. The request stays as it is, since another engine may get it. Raises `ApiError`."""
    try:
        read = read_attributes({"value": deepcopy(value)})
    except RecursionError:
        raise validation("Nesting Levels have exceeded supported limits") from None
    if read.error is not None:
        raise validation(read.error.text)
    return read.tree["value"]


def _key_text(value: Any) -> str:
    """Return a key as policies compare it. All spellings of a number or of bytes have one text."""
    match _checked(value):
        case {"S": str(text)}:
            return text
        case {"N": str(number)}:
            return canonical(number)
        case {"B": str(coded)}:
            return encode_binary(decode_binary(coded))
    raise validation(_MISMATCH)
