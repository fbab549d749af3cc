"""CreateTable: its shape, and the checks that need no catalog, in the service's order.

`table_spec` turns a request of the shape `CREATE_TABLE` into a `TableSpec`, or raises the service's error. It accepts every
table that the service accepts. The operation refuses features that this version does not have.
"""

from typing import Any, Final

from trinamo.model.indexes.index_specs import check_projected_names, global_indexes, local_indexes
from trinamo.model.indexes.vector_indexes import VECTOR_INDEXES, vector_indexes
from trinamo.model.requests.errors import (
    VALIDATION_PREFIX,
    ApiError,
    invalid_parameters,
    not_in_this_version,
    validation,
)
from trinamo.model.requests.limits import TABLE_ARN_LENGTH_MAX, TABLE_NAME_LENGTH_MIN
from trinamo.model.requests.scalar_shapes import (
    INVALID_REGION,
    INVALID_VENDOR,
    String,
    TableName,
)
from trinamo.model.requests.shapes import List, Member, Request, Structure
from trinamo.model.requests.violations import violations_error
from trinamo.model.settings.encryption import read_encryption
from trinamo.model.settings.policy_documents import canonical_document
from trinamo.model.settings.tags import TAGS, tags
from trinamo.model.settings.throughput import (
    check_bounds,
    initial_warm,
    on_demand_limits,
    provisioned,
    refuse_on_demand,
)
from trinamo.model.tables.key_schemas import (
    check_all_used,
    definitions_of,
    first_duplicate,
    read_table_key,
)
from trinamo.model.tables.keys import KeyAttribute
from trinamo.model.tables.request_shapes import (
    BILLING_MODE,
    DEFINITIONS,
    DELETION_PROTECTION,
    ENCRYPTION,
    GLOBAL_INDEX,
    INDEX_NAME,
    KEY_ELEMENT,
    ON_DEMAND,
    PROJECTION,
    PROVISIONED,
    REPLICATION_MODE,
    STREAM,
    TABLE_CLASS,
    WARM,
)
from trinamo.model.tables.specs import (
    BillingMode,
    ResourcePolicy,
    TableSpec,
    Throughput,
    table_address,
)

TABLE_NAME_MISSING: Final = "The parameter 'TableName' is required but was not present in the request"


def table_name_guard(value: Any) -> ApiError | None:
    """Return the error of the TableName of CreateTable, DescribeTable, UpdateTable or DeleteTable."""
    if value is None:
        return validation(TABLE_NAME_MISSING)
    code_units = "".join(
        each if each <= "\uffff" else "??" for each in value[: TABLE_ARN_LENGTH_MAX + 1]
    )  # UTF-16
    violations = [each._replace(value=value) for each in _TABLE_NAME.violations(code_units, "tableName")]
    if violations and violations[0].constraint in (INVALID_VENDOR, INVALID_REGION):
        return validation(f"{VALIDATION_PREFIX}{violations[0].constraint} in '{value}'")
    return violations_error(violations) if violations else None


def _source_guard(value: Any) -> ApiError | None:
    """Refuse a table that copies another one. This comes before the check of its keys, which it would inherit."""
    return None if value is None else not_in_this_version("GlobalTableSourceArn of CreateTable")


_TABLE_NAME = TableName(TABLE_NAME_LENGTH_MIN)
LOCAL_INDEXES: Final = Member(
    "LocalSecondaryIndexes",
    List(
        Structure(
            "LocalSecondaryIndex",
            INDEX_NAME,
            Member("KeySchema", List(KEY_ELEMENT, 1, 2), required=True),
            PROJECTION,
        )
    ),
)
GLOBAL_INDEXES: Final = Member(
    "GlobalSecondaryIndexes", List(Structure("GlobalSecondaryIndex", *GLOBAL_INDEX))
)
CREATE_TABLE: Final = Structure(
    "CreateTableInput",
    Member("TableName", _TABLE_NAME, required=True, guard=table_name_guard),
    BILLING_MODE,
    PROVISIONED,
    Member("KeySchema", List(KEY_ELEMENT, 1, 2), required=True),
    Member("AttributeDefinitions", DEFINITIONS, required=True),
    LOCAL_INDEXES,
    GLOBAL_INDEXES,
    STREAM,
    ENCRYPTION,
    TABLE_CLASS,
    DELETION_PROTECTION,
    TAGS,
    ON_DEMAND,
    WARM,
    Member("ResourcePolicy", String()),
    Member("GlobalTableSourceArn", String(), guard=_source_guard),
    REPLICATION_MODE,
    VECTOR_INDEXES,
)


def table_spec(request: Request, partition: str = "aws") -> TableSpec:
    """Return the table that a request of valid shape defines. `partition` is that of its ARN. Raises `ApiError`."""
    mode = BillingMode(request.get("BillingMode", "PROVISIONED"))
    throughput = _throughput(request, mode)
    definitions = definitions_of(request["AttributeDefinitions"])
    keys = read_table_key(request["KeySchema"], definitions)
    twice = first_duplicate(each["AttributeName"] for each in request["AttributeDefinitions"])
    if twice is not None:
        raise validation(f"Attribute Name is duplicated: {twice}")
    _refuse_empty_lists(request)
    check_all_used(definitions, request)
    local = local_indexes(request.get("LocalSecondaryIndexes", []), keys, definitions)
    global_ = global_indexes(request.get("GlobalSecondaryIndexes", []), local, definitions, mode)
    check_projected_names([*local, *global_])
    vector = vector_indexes(request.get(VECTOR_INDEXES.name, []), [*local, *global_], definitions, mode)
    stream_view = _stream_view(request.get("StreamSpecification"))
    on_demand = on_demand_limits(request.get("OnDemandThroughput"), mode)
    warm = initial_warm(request.get("WarmThroughput"), mode, throughput)
    return TableSpec(
        name=table_address(request["TableName"], "", "").name,
        attributes=tuple(KeyAttribute(name, code) for name, code in definitions.items()),
        keys=keys,
        billing_mode=mode,
        throughput=throughput,
        local_indexes=local,
        global_indexes=global_,
        stream_view=stream_view,
        encryption=read_encryption(request.get("SSESpecification")),
        table_class=request.get("TableClass"),
        deletion_protection=request.get("DeletionProtectionEnabled", False),
        on_demand=on_demand,
        warm=warm,
        tags=tags(request.get("Tags", [])),
        resource_policy=_resource_policy(request.get("ResourcePolicy"), partition),
        vector_indexes=vector,
    )


def _throughput(request: Request, mode: BillingMode) -> Throughput:
    given = request.get("ProvisionedThroughput")
    if mode is BillingMode.PAY_PER_REQUEST:
        refuse_on_demand(given)
    check_bounds(given)
    for index in request.get("GlobalSecondaryIndexes", []):
        check_bounds(index.get("ProvisionedThroughput"), index["IndexName"])
    if given is None and mode is BillingMode.PROVISIONED:
        raise invalid_parameters(
            "ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED"
        )
    return Throughput(0, 0) if given is None else provisioned(given)


def _refuse_empty_lists(request: Request) -> None:
    for name in ("LocalSecondaryIndexes", "GlobalSecondaryIndexes", VECTOR_INDEXES.name):
        if request.get(name) == []:
            raise invalid_parameters(f"List of {name} is empty")


def _stream_view(given: Request | None) -> str | None:
    if given is None:
        return None
    view: str | None = given.get("StreamViewType")
    if given["StreamEnabled"] and view is None:
        raise invalid_parameters("Table is being created with a stream enabled, UpdateViewType is required")
    if not given["StreamEnabled"] and view is not None:
        raise invalid_parameters(
            "Table is being created with a stream disabled, UpdateViewType should not be specified"
        )
    return view


def _resource_policy(given: str | None, partition: str) -> ResourcePolicy | None:
    """Return the policy of a new table, whose first revision is set when the table is created."""
    return None if given is None else ResourcePolicy(canonical_document(given, partition), 0)
