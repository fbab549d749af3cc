"""What a request needs: actions on the resources that `trinamo.access` finds in it.

Its parameters have not been checked. A request whose resources cannot be told is invalid.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import groupby
from typing import TYPE_CHECKING, Any, Final

import attrs

from trinamo.access.accesses import PARTS_MAX, Access, Action, accesses
from trinamo.access.accesses import ApiCall as ApiCall
from trinamo.access.namespaces import SEPARATE, Namespace
from trinamo.access.operations import ROWS, Trait, operations_with
from trinamo.base import ReadOnlyTree, frozen
from trinamo.model.requests.arns import aws_partition, make_arn
from trinamo.model.requests.errors import validation
from trinamo.model.requests.limits import TABLE_ARN_LENGTH_MAX
from trinamo.model.requests.operations import (
    AUTO_SCALING_PREFIX,
    AUTO_SCALING_SIGNING_NAME,
    AUTO_SCALING_TARGETS,
)
from trinamo.model.tables.specs import TableAddress
from trinamo.permissions.errors import Undecided

if TYPE_CHECKING:
    from trinamo.partiql import Statement


ANY_RESOURCE: Final = "*"
ON_POLICIES: Final = ("PutResourcePolicy", "GetResourcePolicy", "DeleteResourcePolicy")

_LISTED: Final = {"ListTables": "", "ListStreams": "/stream/*", "ListBackups": "/backup/*"}
"""Observed: these lists are authorized on an ARN with literal stars. This is what follows the table in it."""
_IN_PARTIQL: Final = {Action.PUT: "Insert", Action.UPDATE: "Update", Action.DELETE: "Delete"}
_TO_FILL: Final = ("Scan", "Query", "GetItem", "PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem")
"""A restore and a new replica need these on the table that they fill."""
ON_ITEMS: Final = (
    *(*_TO_FILL, "BatchGetItem", "ConditionCheckItem", "SearchVectors"),
    *("PartiQLSelect", "PartiQLInsert", "PartiQLUpdate", "PartiQLDelete"),
)
ON_STREAMS: Final = operations_with(Trait.STREAM)
_IN_OTHER_REGION: Final[Mapping[str, Mapping[str, Sequence[str]]]] = {
    "ReplicaUpdates": {
        "Create": ("CreateTable", "CreateTableReplica", *_TO_FILL),
        "Update": ("UpdateTable",),
        "Delete": ("DeleteTable", "DeleteTableReplica"),
        "Disassociate": ("DisassociateTableReplica",),
    },
    "GlobalTableWitnessUpdates": {
        "Create": ("CreateGlobalTableWitness",),
        "Delete": ("DeleteGlobalTableWitness",),
    },
}
_REGION: Final = re.compile(r"[a-zA-Z0-9_.-]{1,255}")
_BULK_OPERATION: Final = ":bulk-operation/"


@frozen
class Need:
    """An action on a resource. That is a `table`, with a `suffix` such as `/index/by-date`, or else has an `arn`.

    `part` is what the action is for: the request, the keys of one table in a batch, or an element of a transaction.
    `items` are the items that the part puts, and the keys that it names. None stands for one that is malformed.
    `scaled_in` is the account and Region of the caller if the resource is a scalable target.
    """

    action: str
    table: TableAddress | None = None
    suffix: str = ""
    part: Any = attrs.field(factory=dict)
    statement: "Statement | None" = None
    arn: str = ANY_RESOURCE
    items: Sequence[ReadOnlyTree | None] = ()
    scaled_in: tuple[str, str] | None = None

    @property
    def resource(self) -> str:
        return self.arn if self.table is None else self.table.arn + self.suffix

    @property
    def lasting_resource(self) -> str:
        """Its ARN without the label of a stream or the id of a backup, which are others after each deployment."""
        if _BULK_OPERATION in self.arn or self.scaled_in is not None:
            return f"{self.arn.partition('/')[0]}/*"
        if self.table is None or not self.suffix or self.named("index"):
            return self.resource
        return f"{self.table.arn}/{self.suffix.split('/')[1]}/*"

    @property
    def is_on_data(self) -> bool:
        """Whether it is an action on items or on the records of a stream, and not one of the control plane."""
        name = self.action.partition(":")[2]
        return name in ON_ITEMS or name in ON_STREAMS

    def named(self, kind: str) -> str | None:
        """Return the name of the resource if it is an `index`, a `stream` or the like."""
        return self.suffix.removeprefix(f"/{kind}/") if self.suffix.startswith(f"/{kind}/") else None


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


def needs_of(
    call: ApiCall, parts: Sequence[Access] | None = None, namespace: Namespace = SEPARATE
) -> list[Need | Undecided]:
    """Return all that a request needs, or why that cannot be told. BatchExecuteStatement has an element for each statement.

    `parts` are the request's `accesses`, if they have been read already.
    """
    locate = namespace.seen_from(call.region).locate
    parts = [
        part if part.table is None else part._replace(table=locate(part.table))
        for part in (accesses(call) if parts is None else parts)
    ]
    call = call._replace(account=namespace.of(call.account).account or call.account)
    if call.operation == "BatchExecuteStatement":
        return [_why(part) if part.problem else _of_statement(part) for part in parts]
    try:
        return list(_FINDERS.get(call.operation, _of_operation)(call, parts))
    except Undecided as why:
        return [why]


def _why(part: Access) -> Undecided:
    assert part.problem is not None
    return Undecided(part.problem.message or "the request is invalid", part.problem)


def _on(action: str, part: Access) -> Need:
    """Return the need of an action on the resource of a part. Raises `Undecided`."""
    if part.table is None:
        raise _why(part)
    suffix = part.suffix if part.index is None else f"/index/{part.index}"
    return Need(
        f"dynamodb:{action}", part.table, suffix, part.members, part.statement, items=(part.attributes,)
    )


def _of_operation(call: ApiCall, parts: Sequence[Access]) -> Iterator[Need]:
    if not parts:
        yield Need(f"dynamodb:{call.operation}")
    yield from (_on(call.operation, part) for part in parts)


def _without_resource(call: ApiCall, _: Sequence[Access]) -> Iterator[Need]:
    yield Need(f"dynamodb:{call.operation}")


def _of_list(call: ApiCall, parts: Sequence[Access]) -> Iterator[Need]:
    """A list has only the caller's own resources, whatever the ARN of its table says."""
    table = _on(call.operation, parts[0]).table if parts else None
    resource = f"table/{'*' if table is None else table.name}{_LISTED[call.operation]}"
    yield Need(f"dynamodb:{call.operation}", arn=make_arn("dynamodb", call.region, call.account, resource))


def _of_bulk_operation(call: ApiCall, _: Sequence[Access]) -> Iterator[Need]:
    """Its ARN names no table. The operations find it only by exactly that ARN."""
    arn = member(call.parameters, "BulkOperationArn", str)
    if len(arn) > TABLE_ARN_LENGTH_MAX:
        raise malformed("BulkOperationArn is too long")
    yield Need(f"dynamodb:{call.operation}", arn=arn)


def _of_scaling(call: ApiCall, _: Sequence[Access]) -> Iterator[Need]:
    """Only the catalog knows the ARN of a target that is named by its table. Until then it has a star for its id."""
    name = call.operation.removeprefix(AUTO_SCALING_PREFIX)
    if name.startswith(("Describe", "Get")):
        yield Need(call.operation)
        return
    arn = make_arn(AUTO_SCALING_SIGNING_NAME, call.region, call.account, "scalable-target/*")
    if name in ("TagResource", "UntagResource", "ListTagsForResource"):
        arn = member(call.parameters, "ResourceARN", str)
        if len(arn) > TABLE_ARN_LENGTH_MAX:
            raise malformed("ResourceARN is too long")
    yield Need(call.operation, part=call.parameters, arn=arn, scaled_in=(call.account, call.region))


def _of_global_table(call: ApiCall, parts: Sequence[Access]) -> Iterator[Need]:
    table = _on(call.operation, parts[0])
    arn = f"arn:{aws_partition(call.region)}:dynamodb::{call.account}:global-table/{parts[0].name}"
    yield Need(table.action, arn=arn)
    if not call.operation.startswith("Describe"):
        yield table


def _of_batch(call: ApiCall, parts: Sequence[Access]) -> Iterator[Need]:
    """A batch has one need for each table, so a condition sees all keys of that table together."""
    for _, grouped in groupby(parts, lambda part: part.name):
        of_table = list(grouped)
        if of_table[-1].position >= PARTS_MAX:  # the rest was not read, and another engine might accept it
            raise malformed(f"Too many items requested for the {call.operation} call")
        yield attrs.evolve(_on(call.operation, of_table[0]), items=[part.attributes for part in of_table])


def _of_transaction(_: ApiCall, parts: Sequence[Access]) -> Iterator[Need]:
    return (_on(f"{part.action}Item", part) for part in parts)


def _of_statement(part: Access) -> Need:
    return _on(f"PartiQL{_IN_PARTIQL.get(part.action, 'Select')}", part)


def _of_statements(call: ApiCall, parts: Sequence[Access]) -> Iterator[Need]:
    for part in parts:
        if part.problem is not None and part.members is not call.parameters:
            raise malformed(
                f"Validation failed in TransactStatements[{part.position}]: {part.problem.message}"
            )
        yield _of_statement(part)


def _of_new_table(call: ApiCall, parts: Sequence[Access]) -> Iterator[Need]:
    yield _on("CreateTable", parts[0])
    if call.parameters.get("ResourcePolicy"):
        yield _on("PutResourcePolicy", parts[0])
    if call.parameters.get("Tags") is not None:  # observed: also for an empty list
        yield _on("TagResource", parts[0])


def _of_table_update(call: ApiCall, parts: Sequence[Access]) -> Iterator[Need]:
    own = _on("UpdateTable", parts[0])
    yield own
    assert own.table is not None
    for name, kinds in _IN_OTHER_REGION.items():
        updates = member(call.parameters, name, list, [])
        if len(updates) > PARTS_MAX:
            raise malformed("Too many items requested for the UpdateTable call")
        for update in updates:
            for kind, actions in kinds.items():
                if change := member(update, kind, dict, {}):
                    region = member(change, "RegionName", str)
                    if not _REGION.fullmatch(region):
                        raise malformed("RegionName is invalid")
                    replica = own.table._replace(region=region)
                    yield from (Need(f"dynamodb:{action}", replica, part=None) for action in actions)


def _of_restore(call: ApiCall, parts: Sequence[Access]) -> Iterator[Need]:
    target, *sources = (_on(call.operation, part) for part in parts)
    yield from sources
    if call.operation == "RestoreTableFromBackup":
        yield target
    yield from (Need(f"dynamodb:{action}", target.table, part=None) for action in _TO_FILL)


_FINDERS: Final[Mapping[str, Callable[[ApiCall, Sequence[Access]], Iterator[Need]]]] = {
    **dict.fromkeys(operations_with(Trait.BATCH), _of_batch),
    **dict.fromkeys(operations_with(Trait.TRANSACTION), _of_transaction),
    **dict.fromkeys(operations_with(Trait.STATEMENTS), _of_statements),
    **dict.fromkeys(_LISTED, _of_list),
    **dict.fromkeys(AUTO_SCALING_TARGETS, _of_scaling),
    **dict.fromkeys(("ListContributorInsights", "ListBulkOperations"), _without_resource),
    **dict.fromkeys(("DescribeBulkOperation", "CancelBulkOperation"), _of_bulk_operation),
    **dict.fromkeys(("RestoreTableFromBackup", "RestoreTableToPointInTime"), _of_restore),
    **{name: _of_global_table for name, row in ROWS.items() if row.member == "GlobalTableName"},
    "CreateTable": _of_new_table,
    "UpdateTable": _of_table_update,
    "DescribeEndpoints": lambda *_: iter(()),  # it needs a valid signature, but no permission
}
