"""What a request needs: actions on resources. Its parameters have not been checked.

Only the members that an operation has are read, since it ignores the others. A request whose resources cannot be
told is invalid.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import attrs

from trinamo.base import frozen
from trinamo.model.requests.arns import aws_partition
from trinamo.model.requests.errors import ApiError, validation
from trinamo.model.requests.operations import AUTO_SCALING_TARGETS
from trinamo.model.tables.specs import TableAddress, table_address
from trinamo.permissions.errors import Undecided

if TYPE_CHECKING:
    from trinamo.partiql import Statement

Tree = Mapping[str, Any]

ANY_RESOURCE: Final = "*"
STATEMENT_LISTS: Final = {"BatchExecuteStatement": "Statements", "ExecuteTransaction": "TransactStatements"}
IN_TRANSACTIONS: Final = {
    "TransactGetItems": {"Get": "GetItem"},
    "TransactWriteItems": {
        "ConditionCheck": "ConditionCheckItem",
        "Delete": "DeleteItem",
        "Put": "PutItem",
        "Update": "UpdateItem",
    },
}
"""The actions in transactions, by the members of an element."""
ON_POLICIES: Final = ("PutResourcePolicy", "GetResourcePolicy", "DeleteResourcePolicy")

_WITHOUT_RESOURCE: Final = frozenset(
    """ListTables ListStreams ListBackups ListGlobalTables ListContributorInsights ListBulkOperations DescribeLimits
    DescribeEndpoints""".split()  # noqa: SIM905
)
_ON_INDEXES: Final = (
    "Query",
    "Scan",
    "SearchVectors",
    "DescribeContributorInsights",
    "UpdateContributorInsights",
)
_MEMBERS: Final = {
    **dict.fromkeys((*ON_POLICIES, "TagResource", "UntagResource", "ListTagsOfResource"), "ResourceArn"),
    **dict.fromkeys(("DescribeStream", "GetShardIterator"), "StreamArn"),
    **dict.fromkeys(("DescribeBackup", "DeleteBackup"), "BackupArn"),
    **dict.fromkeys(("DescribeBulkOperation", "CancelBulkOperation"), "BulkOperationArn"),
    **dict.fromkeys(("ExportTableToPointInTime", "ListExports", "ListImports"), "TableArn"),
    "DescribeExport": "ExportArn",
    "DescribeImport": "ImportArn",
}
"""The member that names the resource, if it is not TableName."""
_ON_ITEMS: Final = ("Scan", "Query", "GetItem", "PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem")
_ON_DATA: Final = (
    *_ON_ITEMS,
    "BatchGetItem",
    "ConditionCheckItem",
    "SearchVectors",
    "DescribeStream",
    "GetShardIterator",
    "GetRecords",
)
_IN_OTHER_REGION: Final[Mapping[str, Mapping[str, Sequence[str]]]] = {
    "ReplicaUpdates": {
        "Create": ("CreateTable", "CreateTableReplica", *_ON_ITEMS),
        "Update": ("UpdateTable",),
        "Delete": ("DeleteTable", "DeleteTableReplica"),
        "Disassociate": ("DisassociateTableReplica",),
    },
    "GlobalTableWitnessUpdates": {
        "Create": ("CreateGlobalTableWitness",),
        "Delete": ("DeleteGlobalTableWitness",),
    },
}
_KINDS: Final = {
    "ResourceArn": "/stream/",
    "StreamArn": "/stream/",
    "BackupArn": "/backup/",
    "ExportArn": "/export/",
    "ImportArn": "/import/",
    "BulkOperationArn": "/",
}
"""What may follow the table in the ARN of a member."""
_PARTS_MAX: Final = 100  # of any batch or transaction
_ARN_LENGTH_MAX: Final = 1_283  # API model
_ITERATOR_MAX: Final = 2_048  # API model
_NAME: Final = re.compile(r"[a-zA-Z0-9_.-]{1,255}")
_ARN: Final = re.compile(r"(arn:[^/]+:table/[^/]+)(/.{1,1024})?", re.DOTALL)


@frozen
class Need:
    """An action on a resource. That is a `table`, with a `suffix` such as `/index/by-date`, or else has an `arn`.

    `part` is what the action is for: the request, the keys of one table in a batch, or an element of a transaction.
    """

    action: str
    table: TableAddress | None = None
    suffix: str = ""
    part: Any = attrs.field(factory=dict)
    statement: "Statement | None" = None
    arn: str = ANY_RESOURCE

    @property
    def resource(self) -> str:
        return self.arn if self.table is None else self.table.arn + self.suffix

    @property
    def lasting_resource(self) -> str:
        """Its ARN without the label of a stream or the id of a backup, which are others after each deployment."""
        if self.table is None or not self.suffix or self.named("index"):
            return self.resource
        return f"{self.table.arn}/{self.suffix.split('/')[1]}/*"

    @property
    def is_on_data(self) -> bool:
        """Whether it is an action on items or on the records of a stream, and not one of the control plane."""
        name = self.action.partition(":")[2]
        return self.statement is not None or name in _ON_DATA

    def named(self, kind: str) -> str | None:
        """Return the name of the resource if it is an `index`, a `stream` or the like."""
        return self.suffix.removeprefix(f"/{kind}/") if self.suffix.startswith(f"/{kind}/") else None


class Call(NamedTuple):
    """A request, and the account and Region in which it names tables."""

    operation: str
    parameters: Tree
    account: str
    region: str


def malformed(text: str) -> Undecided:
    """Return the exception for a request that the service refuses as invalid."""
    return Undecided(text, validation(text))


def member(tree: Any, name: str, kind: type, default: Any = None) -> Any:
    """Return a member of a part of a request. Raises `Undecided` if it has another type, or is missing without a default."""
    value = tree.get(name) if isinstance(tree, dict) else None
    if value is None and isinstance(tree, dict):
        value = default
    if not isinstance(value, kind):
        raise malformed(f"{name} is missing or invalid")
    return value


def needs_of(call: Call) -> list[Need | Undecided]:
    """Return all that a request needs, or why that cannot be told. BatchExecuteStatement has an element for each statement."""
    if call.operation in AUTO_SCALING_TARGETS:
        return [Need(call.operation)]
    try:
        if call.operation == "BatchExecuteStatement":
            return [_need_or_why(call, part) for part in _statements_of(call)]
        return list(_FINDERS.get(call.operation, _of_operation)(call))
    except Undecided as why:
        return [why]


def _need_or_why(call: Call, part: Any) -> Need | Undecided:
    try:
        return _need_of_statement(call, part)
    except Undecided as why:
        return why


def _on(
    call: Call,
    action: str,
    name: str,
    part: Any = None,
    index: str | None = None,
    given_as: str = "TableName",
) -> Need:
    """Return the need for a resource that is given by a name or an ARN. The address is that which the operation will use."""
    if len(name) > _ARN_LENGTH_MAX:
        raise malformed(f"{given_as} is too long")
    arn = _ARN.fullmatch(name)
    table, suffix = (name, "") if arn is None else (arn[1], arn[2] or "")
    if suffix and not suffix.startswith(_KINDS.get(given_as, ":")):
        raise malformed(f"Invalid {given_as}: {name}")
    address = table_address(table, call.account, call.region)
    for each in (address.name, *(() if index is None else (index,))):
        if not _NAME.fullmatch(each):
            raise malformed(f"Invalid name of a table or index: {each[:255]}")
    if index is not None:
        suffix += f"/index/{index}"
    return Need(f"dynamodb:{action}", address, suffix, call.parameters if part is None else part)


def _of_operation(call: Call) -> Iterator[Need]:
    operation, parameters = call.operation, call.parameters
    name = _MEMBERS.get(operation, "TableName")
    if operation in _WITHOUT_RESOURCE or (
        operation in ("ListExports", "ListImports") and not parameters.get(name)
    ):
        yield Need(f"dynamodb:{operation}")
    elif "GlobalTable" in operation:
        table = _on(call, operation, member(parameters, "GlobalTableName", str))
        arn = f"arn:{aws_partition(call.region)}:dynamodb::{call.account}:global-table/{parameters['GlobalTableName']}"
        yield Need(table.action, arn=arn)
        if not operation.startswith("Describe"):
            yield table
    else:
        has_index = operation in _ON_INDEXES and parameters.get("IndexName") is not None
        index = member(parameters, "IndexName", str) if has_index else None
        yield _on(call, operation, member(parameters, name, str), index=index, given_as=name)


def _of_batch(call: Call) -> Iterator[Need]:
    for name, part in _not_empty(call, "RequestItems", dict).items():
        yield attrs.evolve(_on(call, call.operation, name), part=part)


def _not_empty(call: Call, name: str, kind: type) -> Any:
    found = member(call.parameters, name, kind)
    if not found:
        raise malformed(f"{name} is empty")
    if len(found) > _PARTS_MAX:
        raise malformed(f"Too many items requested for the {call.operation} call")
    return found


def _of_transaction(call: Call) -> Iterator[Need]:
    actions = IN_TRANSACTIONS[call.operation]
    for element in _not_empty(call, "TransactItems", list):
        names = [name for name in actions if isinstance(element, dict) and element.get(name) is not None]
        if not names:
            raise malformed("TransactItems can only contain one of Check, Put, Update or Delete")
        for name in names:
            yield _on(call, actions[name], member(element[name], "TableName", str), element[name])


def _statements_of(call: Call) -> Sequence[Any]:
    """Return the parts of a request of PartiQL that each have a statement. Raises `Undecided`."""
    name = STATEMENT_LISTS.get(call.operation)
    return [call.parameters] if name is None else _not_empty(call, name, list)


def _need_of_statement(call: Call, part: Any) -> Need:
    """Return what one statement needs. Raises `Undecided`."""
    from trinamo.partiql import STATEMENT_LENGTH_MAX, parse
    from trinamo.partiql.syntax import Exists

    text = member(part, "Statement", str)
    if len(text) > STATEMENT_LENGTH_MAX:
        raise malformed("The statement is too long")
    try:
        statement = parse(text)
    except ApiError as error:
        raise Undecided("the statement is invalid", error) from None
    body = statement.body.select if isinstance(statement.body, Exists) else statement.body
    kind = type(body).__name__
    need = _on(
        call, f"PartiQL{kind}", body.source.table, part, body.source.index if kind == "Select" else None
    )
    return attrs.evolve(need, statement=statement)


def _of_statements(call: Call) -> Iterator[Need]:
    for position, part in enumerate(_statements_of(call)):
        try:
            yield _need_of_statement(call, part)
        except Undecided as why:
            if call.operation == "ExecuteStatement" or why.error is None:
                raise
            raise malformed(
                f"Validation failed in TransactStatements[{position}]: {why.error.message}"
            ) from None


def _of_records(call: Call) -> Iterator[Need]:
    """An iterator has the ARN of its stream between bars, at AWS and in other engines too."""
    iterator = member(call.parameters, "ShardIterator", str)
    arns = [each for each in iterator[:_ITERATOR_MAX].split("|") if _ARN.fullmatch(each)]
    if not arns or len(iterator) > _ITERATOR_MAX:
        raise malformed("Invalid ShardIterator")
    for arn in arns:
        yield _on(call, "GetRecords", arn, given_as="StreamArn")


def _of_new_table(call: Call) -> Iterator[Need]:
    name = member(call.parameters, "TableName", str)
    yield _on(call, "CreateTable", name)
    for given, action in (("ResourcePolicy", "PutResourcePolicy"), ("Tags", "TagResource")):
        if call.parameters.get(given):
            yield _on(call, action, name)


def _of_table_update(call: Call) -> Iterator[Need]:
    own = _on(call, "UpdateTable", member(call.parameters, "TableName", str))
    yield own
    assert own.table is not None
    for name, kinds in _IN_OTHER_REGION.items():
        for update in _not_empty(call, name, list) if call.parameters.get(name) else ():
            for kind, actions in kinds.items():
                if change := member(update, kind, dict, {}):
                    region = member(change, "RegionName", str)
                    if not _NAME.fullmatch(region):
                        raise malformed("RegionName is invalid")
                    replica = own.table._replace(region=region)
                    yield from (Need(f"dynamodb:{action}", replica, part=None) for action in actions)


def _of_restore(call: Call) -> Iterator[Need]:
    operation, parameters = call.operation, call.parameters
    target = member(parameters, "TargetTableName", str)
    if operation == "RestoreTableFromBackup":
        names = ["BackupArn", "TargetTableName"]
    else:
        names = [name for name in ("SourceTableArn", "SourceTableName") if parameters.get(name) is not None]
    if not names:
        raise malformed("Invalid Request: Must provide exactly one of: sourceTableArn, sourceTableName")
    yield from (_on(call, operation, member(parameters, name, str), given_as=name) for name in names)
    yield from (attrs.evolve(_on(call, action, target), part=None) for action in _ON_ITEMS)


def _of_import(call: Call) -> Iterator[Need]:
    yield _on(call, "ImportTable", member(call.parameters.get("TableCreationParameters"), "TableName", str))


_FINDERS: Final[Mapping[str, Callable[[Call], Iterator[Need]]]] = {
    **dict.fromkeys(("BatchGetItem", "BatchWriteItem"), _of_batch),
    **dict.fromkeys(IN_TRANSACTIONS, _of_transaction),
    **dict.fromkeys(("ExecuteStatement", "ExecuteTransaction"), _of_statements),
    **dict.fromkeys(("RestoreTableFromBackup", "RestoreTableToPointInTime"), _of_restore),
    "GetRecords": _of_records,
    "CreateTable": _of_new_table,
    "UpdateTable": _of_table_update,
    "ImportTable": _of_import,
}
