"""What policies need to know of a table or a scalable target: from the catalog of a node, or by asking an engine."""

from collections.abc import Mapping
from typing import Any, Final

from trinamo.access.caller_tables import CallerTables
from trinamo.access.schemas import TableSchema
from trinamo.gateway.http.protocol import Handle
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.operations import AUTO_SCALING_PREFIX
from trinamo.model.settings.encryption import uses_managed_key
from trinamo.model.settings.resource_policies import policy_of
from trinamo.model.settings.tags import tags_of
from trinamo.model.tables.specs import TableSpec
from trinamo.permissions.condition_keys import RESOURCE_TAG
from trinamo.permissions.needs import Need
from trinamo.permissions.policies import stored_policy
from trinamo.permissions.request_values import Resource
from trinamo.server.calls import call

_ABSENT: Final = ("ResourceNotFoundException", "PolicyNotFoundException", "UnknownOperationException")


def resource_of(spec: TableSpec | None, need: Need, seen: CallerTables) -> Resource:
    """Return the resource of a need, given its table and the aliases in its Region. An index has its table's policy and tags."""
    if spec is None or not _is_of_table(need):
        return Resource()
    stream, index = need.named("stream"), need.named("index")
    keys = {
        each.name: [key.name for key in each.partition]
        for each in (*spec.local_indexes, *spec.global_indexes)
    }
    stored = policy_of(spec, stream)
    return Resource(
        None if stored is None else stored_policy(seen.rewrite(stored.document)),
        [spec.keys.partition.name] if index is None else keys.get(index),
        {tag.key: tag.value for tag in tags_of(spec, stream)},
        has_managed_key=need.table is not None and uses_managed_key(spec.encryption, need.table),
        table_exists=True,
    )


def _is_of_table(need: Need) -> bool:
    """Backups, exports and imports have no policy."""
    return not need.suffix or bool(need.named("index") or need.named("stream"))


async def ask_for_resource(engine: Handle, need: Need, keys: frozenset[str]) -> Resource:
    """Return the resource of a need as an engine describes it now. Raises `ApiError` if it does not say."""
    table = need.table
    assert table is not None

    async def ask(operation: str, **parameters: Any) -> Mapping[str, Any]:
        try:
            return await call(engine, operation, parameters, (table.account, table.region))
        except ApiError as error:
            if error.code in _ABSENT:
                return {}
            raise

    described = (
        (await ask("DescribeTable", TableName=table.name)).get("Table") if _is_of_table(need) else None
    )
    if described is None:
        return Resource()
    arn = described.get("TableArn", table.arn) + (need.suffix if need.named("stream") else "")
    document = (await ask("GetResourcePolicy", ResourceArn=arn)).get("Policy")
    policy = None if document is None else stored_policy(document)
    tags: dict[str, str] = {}
    more: dict[str, str] | None = {}
    while more is not None and any(
        key.startswith(RESOURCE_TAG) for key in keys | (policy.keys if policy else keys)
    ):
        page = await ask("ListTagsOfResource", ResourceArn=arn, **more)
        tags |= {tag["Key"]: tag["Value"] for tag in page.get("Tags", ())}
        more = {"NextToken": page["NextToken"]} if page.get("NextToken") else None
    return Resource(
        policy, TableSchema.of(described).partition_key(need.named("index")), tags, table_exists=True
    )


async def ask_for_target(engine: Handle, need: Need) -> Resource:
    """Return the scalable target of a need as an engine describes it now. Raises `ApiError` if it does not say."""
    owner, given = need.scaled_in, need.part
    assert owner is not None

    async def ask(operation: str, **parameters: Any) -> Mapping[str, Any]:
        try:
            return await call(engine, AUTO_SCALING_PREFIX + operation, parameters, owner)
        except ApiError as error:
            if error.code in (*_ABSENT, "ValidationException", "SerializationException"):
                return {}  # the request itself will get this error
            raise

    arn = need.arn
    if not need.action.endswith("Resource"):  # the operations on tags give the ARN
        named = {name: given.get(name) for name in ("ServiceNamespace", "ScalableDimension")}
        found = await ask("DescribeScalableTargets", ResourceIds=[given.get("ResourceId")], **named)
        if not found.get("ScalableTargets"):
            return Resource()
        arn = found["ScalableTargets"][0]["ScalableTargetARN"]
    return Resource(tags=(await ask("ListTagsForResource", ResourceARN=arn)).get("Tags", {}), arn=arn)
