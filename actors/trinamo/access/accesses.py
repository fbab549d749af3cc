"""The parts of a request: for each, its table, its index or item, and whether it writes.

1. The request has not been validated, so any member may have any type. Nothing here raises an error. A part that cannot be
   read has a `problem` instead of a table.
2. Only the members that an operation has are read, because the operation ignores the others.
3. The parts share their JSON with the request, and an operation may change that JSON. Read items and keys before the request is performed.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from enum import StrEnum
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from trinamo.access.operations import OperationEffect, Trait, row_of
from trinamo.base import ReadOnlyTree
from trinamo.model.requests.errors import ApiError, validation
from trinamo.model.requests.violations import not_one_action
from trinamo.model.tables.specs import TableAddress, table_address

if TYPE_CHECKING:
    from trinamo.partiql import Statement


PARTS_MAX: Final = 100  # of any batch or transaction

_ARN_LENGTH_MAX: Final = 1_283  # API model
_ITERATOR_MAX: Final = 2_048  # API model
_NAME: Final = re.compile(r"[a-zA-Z0-9_.-]{1,255}")
_ARN: Final = re.compile(r"(arn:[^/]+:table/[^/]+)(/.{1,1024})?", re.DOTALL)
_SUFFIXES: Final = {
    "ResourceArn": "/stream/",
    "StreamArn": "/stream/",
    "BackupArn": "/backup/",
    "ExportArn": "/export/",
    "ImportArn": "/import/",
    "BulkOperationArn": "/",
}
"""What may follow the table in the ARN of a member."""


class ApiCall(NamedTuple):
    """A request, and the account and Region in which it names tables."""

    operation: str
    parameters: ReadOnlyTree
    account: str
    region: str


class Action(StrEnum):
    """What a part does. For one item, the value is the name of the member in a transaction."""

    GET = "Get"
    PUT = "Put"
    UPDATE = "Update"
    DELETE = "Delete"
    CHECK = "ConditionCheck"
    SELECT = "Select"
    """It reads any number of items: a Query, a Scan, a vector search or a SELECT."""
    DESCRIBE = "Describe"
    """It reads the table's settings, its stream or its backups, but no items."""
    CHANGE = "Change"
    """It changes the table's settings, or deletes the table."""
    CREATE = "Create"


_ITEM_WRITES: Final = frozenset({Action.PUT, Action.UPDATE, Action.DELETE})
_SINGLE: Final = {
    "GetItem": Action.GET,
    "PutItem": Action.PUT,
    "UpdateItem": Action.UPDATE,
    "DeleteItem": Action.DELETE,
}
_OF_EFFECT: Final = {OperationEffect.NONE: Action.DESCRIBE, OperationEffect.CREATION: Action.CREATE}
_IN_TRANSACTIONS: Final = {
    "TransactGetItems": (Action.GET,),
    "TransactWriteItems": (Action.CHECK, Action.DELETE, Action.PUT, Action.UPDATE),
}
_STATEMENT_LISTS: Final = {"BatchExecuteStatement": "Statements", "ExecuteTransaction": "TransactStatements"}


class Access(NamedTuple):
    """One part of a request: an item, a statement, or a whole table."""

    action: Action
    members: ReadOnlyTree
    """The JSON of the part: the whole request, an element of a transaction, a PutRequest, or a statement with its parameters.
    For a key of BatchGetItem it is the JSON of its table, with the projection and ConsistentRead."""
    table: TableAddress | None = None
    """None only if there is a `problem`."""
    name: str = ""
    """The table as the request names it: by name or by ARN. With a `problem`, it may be invalid or empty."""
    suffix: str = ""
    """What follows the table in the ARN of a stream, a backup or a job, such as `/stream/LABEL`."""
    index: str | None = None  # type: ignore[assignment]  # it hides a method of tuple
    attributes: ReadOnlyTree | None = None
    """The item of a put, or the key. None for a statement (see `trinamo.access.statements`)."""
    position: int = 0
    """Its place among the parts of the same table in BatchGetItem and BatchWriteItem, and otherwise among all parts."""
    statement: "Statement | None" = None
    problem: ApiError | None = None
    """Why its table cannot be told."""
    original: Access | None = None
    """The part from which `trinamo.access.expression_form` has translated this one."""

    @property
    def as_sent(self) -> Access:
        """The part in the user's own form."""
        return self.original or self

    @property
    def writes(self) -> bool:
        """Whether it may change an item."""
        return self.action in _ITEM_WRITES

    @property
    def uses_write_capacity(self) -> bool:
        """A condition check changes nothing, but it consumes write units and is throttled as a write."""
        return self.writes or self.action is Action.CHECK


def accesses(call: ApiCall) -> Sequence[Access]:
    """Return the parts of a request, in its order. An operation without a resource has none."""
    try:
        return tuple(_READERS.get(call.operation, _of_resource)(call))
    except ApiError as problem:
        return (Access(_action_of(call.operation), call.parameters, problem=problem),)


def tables_of(parts: Sequence[Access]) -> dict[str, TableAddress]:
    """Return the tables of a request, by the names or ARNs that it gives them."""
    return {part.name: part.table for part in parts if part.table is not None}


def table_of(part: Access) -> TableAddress:
    """Return the table of a part, or raise its problem."""
    if part.table is None:
        assert part.problem is not None
        raise part.problem
    return part.table


def writes_items(parts: Sequence[Access]) -> bool:
    return any(part.writes for part in parts)


def _action_of(operation: str) -> Action:
    row = row_of(operation)
    if Trait.ITEMS in row.traits:
        return _SINGLE.get(operation, Action.SELECT if row.effect is OperationEffect.NONE else Action.UPDATE)
    return _OF_EFFECT.get(row.effect, Action.CHANGE)


def _located(call: ApiCall, part: Access, name: Any, member: str = "TableName", index: Any = None) -> Access:
    """Return a part with the table that `name` stands for, or with its problem."""
    if not isinstance(name, str):
        return part._replace(problem=_invalid(member))
    part = part._replace(name=name)
    if index is not None and not isinstance(index, str):
        return part._replace(problem=_invalid("IndexName"))
    if len(name) > _ARN_LENGTH_MAX:
        return part._replace(problem=validation(f"{member} is too long"))
    arn = _ARN.fullmatch(name)
    table, suffix = (name, "") if arn is None else (arn[1], arn[2] or "")
    if suffix and not suffix.startswith(_SUFFIXES.get(member, ":")):
        return part._replace(problem=validation(f"Invalid {member}: {name}"))
    address = table_address(table, call.account, call.region)
    if call.operation in ("DescribeBackup", "DeleteBackup"):  # observed: they ignore the Region in the ARN
        address = address._replace(region=call.region)
    for each in (address.name, index):
        if each is not None and not _NAME.fullmatch(each):
            return part._replace(problem=validation(f"Invalid name of a table or index: {each[:255]}"))
    return part._replace(table=address, suffix=suffix, index=index)


def _invalid(member: str) -> ApiError:
    return validation(f"{member} is missing or invalid")


def _object(value: Any) -> ReadOnlyTree:
    return value if isinstance(value, dict) else {}


def _attributes(action: Action, members: ReadOnlyTree) -> ReadOnlyTree | None:
    found = members.get("Item" if action is Action.PUT else "Key")
    return found if isinstance(found, dict) else None


def _collection(call: ApiCall, member: str, kind: type) -> Any:
    """Return the member that has the parts. Raises `ApiError`."""
    found: Any = call.parameters.get(member)
    if not isinstance(found, kind):
        raise _invalid(member)
    if not found:
        raise validation(f"{member} is empty")
    if len(call.parameters[member]) > PARTS_MAX:
        raise validation(f"Too many items requested for the {call.operation} call")
    return found


def _of_resource(call: ApiCall) -> Iterator[Access]:
    operation, parameters = call.operation, call.parameters
    row, action = row_of(operation), _action_of(operation)
    if row.member is None:
        return
    name = parameters.get(row.member)
    if (
        not name and operation.startswith("List") and row.member != "ResourceArn"
    ):  # the table is only a filter
        return
    attributes = _attributes(action, parameters) if operation in _SINGLE else None
    index = parameters.get("IndexName") if Trait.INDEX in row.traits else None
    yield _located(call, Access(action, parameters, attributes=attributes), name, row.member, index)


def _of_batch_get(call: ApiCall) -> Iterator[Access]:
    for name, asked in _collection(call, "RequestItems", dict).items():
        table = _located(call, Access(Action.GET, _object(asked)), name)
        for position, key in _numbered(table.members.get("Keys")):
            yield _in_table(table, Action.GET, table.members, key, position)


def _of_batch_write(call: ApiCall) -> Iterator[Access]:
    for name, writes in _collection(call, "RequestItems", dict).items():
        table = _located(call, Access(Action.PUT, {}), name)
        for position, write in _numbered(writes):
            put, delete = _object(write).get("PutRequest"), _object(write).get("DeleteRequest")
            if put is not None or delete is None:
                yield _in_table(table, Action.PUT, _object(put), _object(put).get("Item"), position)
            if delete is not None:
                yield _in_table(table, Action.DELETE, _object(delete), _object(delete).get("Key"), position)


def _in_table(table: Access, action: Action, members: ReadOnlyTree, item: Any, position: int) -> Access:
    """Return one part of a batch. The request log reads every batch, so this avoids the slow `_replace`."""
    attributes = item if isinstance(item, dict) else None
    return Access(
        action, members, table.table, table.name, "", None, attributes, position, None, table.problem
    )


def _numbered(parts: Any) -> Iterator[tuple[int, Any]]:
    """Number the parts of one table in a batch. A table without any still gets one, since the request names it.

    The operation rejects a batch with more than `PARTS_MAX` parts, so one more than that is enough.
    """
    return enumerate(parts[: PARTS_MAX + 1] if isinstance(parts, list) and parts else [None])


def _of_transaction(call: ApiCall) -> Iterator[Access]:
    actions = _IN_TRANSACTIONS[call.operation]
    for position, element in enumerate(_collection(call, "TransactItems", list)):
        kinds = _object(element)
        given = [action for action in actions if kinds.get(action) is not None]
        if not given:
            yield Access(actions[-1], {}, position=position, problem=not_one_action(0))
        for action in given:
            members = _object(element[action])
            name, attributes = members.get("TableName"), _attributes(action, members)
            if type(name) is str and _NAME.fullmatch(name):  # the usual case, without the slow `_replace`
                table = TableAddress(call.account, call.region, name)
                yield Access(action, members, table, name, "", None, attributes, position)
            else:
                yield _located(call, Access(action, members, attributes=attributes, position=position), name)


def _of_statements(call: ApiCall) -> Iterator[Access]:
    member = _STATEMENT_LISTS.get(call.operation)
    elements = [call.parameters] if member is None else _collection(call, member, list)
    for position, element in enumerate(elements):
        part = Access(Action.UPDATE, _object(element), position=position)  # an unreadable statement may write
        try:
            yield _of_statement(call, part)
        except ApiError as problem:
            yield part._replace(problem=problem)


def _of_statement(call: ApiCall, part: Access) -> Access:
    """Raises `ApiError`."""
    from trinamo.partiql import STATEMENT_LENGTH_MAX, parse
    from trinamo.partiql.syntax import Delete, Exists, Insert, Select, Update

    text = part.members.get("Statement")
    if not isinstance(text, str):
        raise _invalid("Statement")
    if len(text) > STATEMENT_LENGTH_MAX:
        raise validation("The statement is too long")
    statement = parse(text)  # the operation then finds it in the parser's cache
    body = statement.body
    action = {
        Select: Action.SELECT,
        Insert: Action.PUT,
        Update: Action.UPDATE,
        Delete: Action.DELETE,
        Exists: Action.CHECK,
    }[type(body)]
    source = body.select.source if isinstance(body, Exists) else body.source
    index = None if action in _ITEM_WRITES else source.index
    if index is None and _NAME.fullmatch(source.table):  # the usual case, without the slow `_replace`
        table = TableAddress(call.account, call.region, source.table)
        return Access(action, part.members, table, source.table, "", None, None, part.position, statement)
    return _located(call, part._replace(action=action, statement=statement), source.table, index=index)


def _of_records(call: ApiCall) -> Iterator[Access]:
    """A shard iterator has the ARN of its stream between bars, at AWS and in other engines too."""
    iterator = call.parameters.get("ShardIterator")
    if not isinstance(iterator, str):
        raise _invalid("ShardIterator")
    arns = [each for each in iterator[:_ITERATOR_MAX].split("|") if _ARN.fullmatch(each)]
    if not arns or len(iterator) > _ITERATOR_MAX:
        raise validation("Invalid ShardIterator")
    return (_located(call, Access(Action.DESCRIBE, call.parameters), arn, "StreamArn") for arn in arns)


def _of_restore(call: ApiCall) -> Iterator[Access]:
    """The new table comes first, and then the source."""
    parameters = call.parameters
    yield _located(
        call, Access(Action.CREATE, parameters), parameters.get("TargetTableName"), "TargetTableName"
    )
    source = Access(Action.DESCRIBE, parameters, position=1)
    if call.operation == "RestoreTableFromBackup":
        given = ["BackupArn"]
    else:
        given = [each for each in ("SourceTableArn", "SourceTableName") if parameters.get(each) is not None]
    if not given:
        problem = validation("Invalid Request: Must provide exactly one of: sourceTableArn, sourceTableName")
        yield source._replace(problem=problem)
    yield from (_located(call, source, parameters.get(member), member) for member in given)


def _of_import(call: ApiCall) -> Iterator[Access]:
    name = _object(call.parameters.get("TableCreationParameters")).get("TableName")
    yield _located(call, Access(Action.CREATE, call.parameters), name)


_READERS: Final[Mapping[str, Callable[[ApiCall], Iterator[Access]]]] = {
    "BatchGetItem": _of_batch_get,
    "BatchWriteItem": _of_batch_write,
    **dict.fromkeys(_IN_TRANSACTIONS, _of_transaction),
    **dict.fromkeys(("ExecuteStatement", *_STATEMENT_LISTS), _of_statements),
    **dict.fromkeys(("RestoreTableFromBackup", "RestoreTableToPointInTime"), _of_restore),
    "GetRecords": _of_records,
    "ImportTable": _of_import,
}
