"""PutResourcePolicy, GetResourcePolicy and DeleteResourcePolicy: the policy of a table or stream, given by its ARN."""

from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import is_own
from trinamo.gateway.operations.settings.resource_arns import NamedResource, named_resource
from trinamo.model.requests.arns import aws_partition
from trinamo.model.requests.errors import ApiError, invalid_parameters, owner_only, table_not_found
from trinamo.model.requests.scalar_shapes import Boolean, String
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.settings.policy_documents import canonical_document, shown_document
from trinamo.model.settings.resource_policies import policy_not_found, policy_of, with_policy
from trinamo.model.tables.specs import ResourcePolicy, TableSpec
from trinamo.permissions.resource_policies import check_resource_policy

_ARN: Final = Member("ResourceArn", String(1, 1283), required=True)  # API model
_EXPECTED: Final = Member("ExpectedRevisionId", String(1, 255))
PUT_SHAPE: Final = Structure(
    "PutResourcePolicyInput",
    _ARN,
    Member("Policy", String(), required=True),
    _EXPECTED,
    Member(
        "ConfirmRemoveSelfResourceAccess", Boolean()
    ),  # for `trinamo.server.layers.authorization.authorization`
)
GET_SHAPE: Final = Structure("GetResourcePolicyInput", _ARN)
DELETE_SHAPE: Final = Structure("DeleteResourcePolicyInput", _ARN, _EXPECTED)


async def _put(database: Database, caller: Caller, request: Request) -> bytes:
    resource = _resource(database, caller, request)
    document = canonical_document(request["Policy"], aws_partition(resource.table.region))
    check_resource_policy(document, of_stream=resource.stream is not None)
    _, new = await _change(database, resource, request, document)
    return _revision(new)


async def _get(database: Database, caller: Caller, request: Request) -> bytes:
    resource = _resource(database, caller, request)
    table = await database.tables.find(resource.table)
    if table is None:
        raise table_not_found(resource.table.name)
    _check_stream(table.spec, resource)
    policy = policy_of(table.spec, resource.stream)
    if policy is None:
        raise policy_not_found(resource.arn)
    document = shown_document(policy.document, aws_partition(resource.table.region))
    return orjson.dumps({"Policy": document, "RevisionId": str(policy.revision)})


async def _delete(database: Database, caller: Caller, request: Request) -> bytes:
    old, _ = await _change(database, _resource(database, caller, request), request, None)
    return _revision(old)


def _resource(database: Database, caller: Caller, request: Request) -> NamedResource:
    """Return the resource that a request names. Raises `ApiError` unless it is a table or stream of the caller."""
    resource = named_resource(database, caller, request["ResourceArn"])
    if resource is None:
        raise invalid_parameters(f"Invalid resource Arn: {request['ResourceArn']}")
    if not is_own(database, caller, resource.table.account):
        raise owner_only()
    return resource


def _check_stream(spec: TableSpec, resource: NamedResource) -> None:
    """Check that a stream is the latest one of its table. Raises `ApiError`."""
    if resource.stream not in (None, spec.stream_label):
        text = f"Requested resource not found: Stream: {resource.stream} not found for Table: {spec.name}"
        raise ApiError("ResourceNotFoundException", text)


async def _change(
    database: Database, resource: NamedResource, request: Request, document: str | None
) -> tuple[ResourcePolicy | None, ResourcePolicy | None]:
    """Replace the policy of a resource, or remove it. Returns the old and the new one."""
    expected, old = request.get("ExpectedRevisionId"), None
    limited = not database.tables.settled

    def change(spec: TableSpec, now: float) -> TableSpec:
        nonlocal old
        _check_stream(spec, resource)
        old = policy_of(spec, resource.stream)
        return with_policy(spec, resource.stream, document, resource.arn, expected, now, limited=limited)

    table = await database.tables.change_settings(resource.table, change)
    return old, policy_of(table.spec, resource.stream)


def _revision(policy: ResourcePolicy | None) -> bytes:
    return orjson.dumps({} if policy is None else {"RevisionId": str(policy.revision)})


PUT_RESOURCE_POLICY: Final = Operation("PutResourcePolicy", PUT_SHAPE, _put)
GET_RESOURCE_POLICY: Final = Operation("GetResourcePolicy", GET_SHAPE, _get)
DELETE_RESOURCE_POLICY: Final = Operation("DeleteResourcePolicy", DELETE_SHAPE, _delete)
