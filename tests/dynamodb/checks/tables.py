"""The order of checks of CreateTable and UpdateTable.

Some errors have the next one too, if both change the same place.
"""

from typing import Any

from dynamodb.checks import Check, Order
from dynamodb.checks.common import wrong_type
from dynamodb.support.calls import RNF, TABLE, E, P

IN_USE = "ResourceInUseException"
LIMIT = "LimitExceededException"
HASH = {"AttributeName": "pk", "KeyType": "HASH"}
RANGE = {"AttributeName": "sk", "KeyType": "RANGE"}
PK_RANGE = {**RANGE, "AttributeName": "pk"}
X_HASH, X_RANGE = ({"AttributeName": "x", "KeyType": kind} for kind in ("HASH", "RANGE"))
PK, SK, X, Y = (
    {"AttributeName": name, "AttributeType": code}
    for name, code in (("pk", "S"), ("sk", "N"), ("x", "S"), ("y", "S"))
)
ALL = {"ProjectionType": "ALL"}
UNITS = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
TOO_MANY = 10**12 + 1
LSIS, GSIS, UPDATES = "LocalSecondaryIndexes", "GlobalSecondaryIndexes", "GlobalSecondaryIndexUpdates"

NEITHER = f"{P}Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST"
INITIAL = (
    "initial throughput for OnDemand. See: https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/"
    "on-demand-capacity-mode.html#on-demand-capacity-mode-initial"
)
UNDEFINED = "Invalid KeySchema: Some index key attribute have no definition"
FIRST = "Invalid KeySchema: The first KeySchemaElement is not a HASH key type"
SAME = "Both the Hash Key and the Range Key element in the KeySchema have the same name"
SECOND = "Invalid KeySchema: The second KeySchemaElement is not a RANGE key type"
CLASS = (
    "Invalid table-class parameter provided."
    " Please try again with a valid table-class value: [STANDARD, STANDARD_INFREQUENT_ACCESS]."
)
SHORT_NAME = (
    f"{E}Value 'ab' at 'tableName' failed to satisfy constraint:"
    " Member must have length greater than or equal to 3"
)


def lsi(name: str = "lsi", **members: Any) -> dict[str, Any]:
    return {"IndexName": name, "KeySchema": [HASH, X_RANGE], "Projection": ALL, **members}


def gsi(name: str = "gsi", **members: Any) -> dict[str, Any]:
    return {"IndexName": name, "KeySchema": [X_HASH], "Projection": ALL, **members}


def projected(type_: str | None, *names: str) -> dict[str, Any]:
    projection: dict[str, Any] = {} if type_ is None else {"ProjectionType": type_}
    return {**projection, **({"NonKeyAttributes": list(names)} if names else {})}


def undefined(key: str, *definitions: str) -> str:
    return (
        f"{P}Some index key attributes are not defined in AttributeDefinitions."
        f" Keys: [{key}], AttributeDefinitions: [{', '.join(definitions)}]"
    )


# A valid table with a local and a global index.
TABLE_TO_BE = {
    "TableName": "refused",
    "KeySchema": [HASH, RANGE],
    "AttributeDefinitions": [PK, SK, X],
    "BillingMode": "PAY_PER_REQUEST",
    LSIS: [lsi()],
    GSIS: [gsi()],
}
CREATION = [
    wrong_type("DeletionProtectionEnabled", "Boolean"),
    Check("table name", {"TableName": "ab"}, SHORT_NAME, fact="tables.40"),
    Check("table class", {"TableClass": "GOLD"}, CLASS, fact="protocol.120"),
    Check(
        "throughput of an on-demand table",
        {"BillingMode": "PAY_PER_REQUEST", "ProvisionedThroughput": UNITS},
        NEITHER,
        fact="tables.45",
    ),
    Check(
        "read units",
        {"BillingMode": "PROVISIONED", "ProvisionedThroughput": dict.fromkeys(UNITS, TOO_MANY)},
        f"Given value {TOO_MANY} for ReadCapacityUnits is out of bounds",
        fact="tables.46",
    ),
    Check(
        "write units",
        {
            "BillingMode": "PROVISIONED",
            "ProvisionedThroughput": {**UNITS, "WriteCapacityUnits": TOO_MANY},
        },
        f"Given value {TOO_MANY} for WriteCapacityUnits is out of bounds",
        fact="tables.46",
    ),
    Check(
        "write units of an index",
        {
            f"{GSIS}.0.IndexName": "gsi",
            f"{GSIS}.0.ProvisionedThroughput": {**UNITS, "WriteCapacityUnits": TOO_MANY},
        },
        f"Given value {TOO_MANY} for WriteCapacityUnits is out of bounds for index gsi",
        fact="tables.47",
    ),
    Check(
        "throughput is there",
        {"BillingMode": "PROVISIONED"},
        f"{P}ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED",
        fact="tables.48",
    ),
    Check(
        "undefined key",
        {"KeySchema": [PK_RANGE], "AttributeDefinitions": [X, Y]},
        undefined("pk", "x", "y"),
        fact="tables.49",
    ),
    Check("no definitions", {"KeySchema": [HASH], "AttributeDefinitions": []}, UNDEFINED, fact="tables.50"),
    Check(
        "undefined sort key",
        {"KeySchema": [RANGE, HASH], "AttributeDefinitions": [PK, X]},
        UNDEFINED,
        fact="tables.50",
    ),
    Check(
        "sort key without definition",
        {"KeySchema": [HASH, PK_RANGE], "AttributeDefinitions": [PK]},
        UNDEFINED,
        fact="tables.50",
    ),
    Check("sort key first", {"KeySchema": [PK_RANGE, HASH]}, FIRST, fact="tables.51"),
    Check("sort key alone", {"KeySchema": [RANGE]}, FIRST, fact="tables.51"),
    Check("key twice", {"KeySchema": [HASH, PK_RANGE]}, SAME, fact="tables.52"),
    Check("two partition keys of one name", {"KeySchema": [HASH, HASH]}, SAME, fact="tables.52"),
    Check(
        "two partition keys",
        {"KeySchema": [HASH, {**RANGE, "KeyType": "HASH"}]},
        SECOND,
        fact="tables.53",
    ),
    Check(
        "definition twice",
        {"AttributeDefinitions": [PK, SK, X, X]},
        "Attribute Name is duplicated: x",
        fact="tables.54",
    ),
    Check("no local indexes", {LSIS: []}, f"{P}List of LocalSecondaryIndexes is empty", fact="tables.55"),
    Check("no global indexes", {GSIS: []}, f"{P}List of GlobalSecondaryIndexes is empty", fact="tables.55"),
    Check(
        "unused definition",
        {"AttributeDefinitions": [PK, SK, X, Y]},
        f"{P}Some AttributeDefinitions are not used. AttributeDefinitions: [pk, sk, x, y], keys used: [pk, sk, x]",
        fact="tables.68",
    ),
    Check(
        "local index without the table's sort key",
        {"KeySchema": [HASH], "AttributeDefinitions": [PK, X]},
        f"{P}Table KeySchema does not have a range key, which is required when specifying a LocalSecondaryIndex",
        fact="tables.56",
    ),
    Check(
        "local index: undefined key",
        {
            f"{LSIS}.0.KeySchema": [HASH, {**X_RANGE, "AttributeName": "z"}],
            "AttributeDefinitions": [PK, SK, X],
        },
        undefined("pk, z", "pk", "sk", "x"),
        fact="tables.159",
    ),
    Check("local index: sort key first", {f"{LSIS}.0.KeySchema": [X_RANGE, HASH]}, FIRST, fact="tables.57"),
    Check(
        "local index: two partition keys",
        {f"{LSIS}.0.KeySchema": [HASH, X_HASH]},
        SECOND,
        fact="tables.57",
    ),
    Check(
        "local index: no sort key",
        {f"{LSIS}.0.KeySchema": [X_HASH]},
        f"{P}Index KeySchema does not have a range key for index: lsi",
        fact="tables.58",
    ),
    Check(
        "local index: partition key",
        {f"{LSIS}.0.KeySchema": [X_HASH, RANGE]},
        f"{P}Index KeySchema does not have the same leading hash key as table KeySchema for index: lsi."
        " index hash key: x, table hash key: pk",
        fact="tables.60",
    ),
    Check(
        "local index: projection type",
        {f"{LSIS}.0.Projection": projected(None)},
        f"{P}Unknown ProjectionType: null",
        fact="tables.78",
    ),
    Check(
        "local index: projected names",
        {f"{LSIS}.0.Projection": projected("KEYS_ONLY", "a")},
        f"{P}ProjectionType is KEYS_ONLY, but NonKeyAttributes is specified",
        fact="tables.79",
    ),
    Check(
        "local index: no projected names",
        {f"{LSIS}.0.Projection": projected("INCLUDE")},
        f"{P}ProjectionType is INCLUDE, but NonKeyAttributes is not specified",
        fact="tables.80",
    ),
    Check("local index twice", {LSIS: [lsi()] * 6}, f"{P}Duplicate index name: lsi", fact="tables.61"),
    Check(
        "six local indexes",
        {LSIS: [lsi(f"lsi{number}") for number in range(6)]},
        f"{P}Number of LocalSecondaryIndexes exceeds per-table limit of 5",
        fact="tables.62",
    ),
    Check(
        "global index: undefined key",
        {f"{GSIS}.0.KeySchema": [{**X_HASH, "AttributeName": "z"}], "AttributeDefinitions": [PK, SK, X]},
        undefined("z", "pk", "sk", "x"),
        fact="tables.63",
    ),
    Check("global index: sort key first", {f"{GSIS}.0.KeySchema": [X_RANGE]}, FIRST, fact="tables.63"),
    Check(
        "global index: partition key after a sort key",
        {f"{GSIS}.0.KeySchema": [X_HASH, RANGE, HASH]},
        f"{P}All HASH key attributes must precede RANGE key attributes in the KeySchema",
        fact="global.21",
    ),
    Check("global index: key twice", {f"{GSIS}.0.KeySchema": [X_HASH, X_RANGE]}, SAME, fact="tables.63"),
    Check(
        "global index: projection type",
        {f"{GSIS}.0.Projection": projected(None)},
        f"{P}Unknown ProjectionType: null",
        fact="tables.78",
    ),
    Check(
        "global index: projected names",
        {f"{GSIS}.0.Projection": projected("ALL", "a")},
        f"{P}ProjectionType is ALL, but NonKeyAttributes is specified",
        fact="tables.79",
    ),
    Check(
        "global index with the name of a local one",
        {f"{GSIS}.0.IndexName": "lsi"},
        f"{P}Duplicate index name: lsi",
        fact="tables.61",
    ),
    Check("global index twice", {GSIS: [gsi()] * 21}, f"{P}Duplicate index name: gsi", fact="tables.61"),
    Check(
        "21 global indexes",
        {GSIS: [gsi(f"gsi{number}", ProvisionedThroughput=UNITS) for number in range(21)]},
        f"{P}GlobalSecondaryIndex count exceeds the per-table limit of 20",
        fact="tables.64",
    ),
    Check(
        "global index: throughput of an on-demand table",
        {f"{GSIS}.0.ProvisionedThroughput": UNITS, "BillingMode": "PAY_PER_REQUEST"},
        f"{P}ProvisionedThroughput should not be specified for index: gsi when BillingMode is PAY_PER_REQUEST",
        fact="tables.65",
    ),
    Check(
        "global index: no throughput",
        {"BillingMode": None, "ProvisionedThroughput": UNITS},
        f"{P}ProvisionedThroughput is not specified for index: gsi",
        fact="tables.66",
    ),
    Check(
        "disabled stream with a view type",
        {"StreamSpecification": {"StreamEnabled": False, "StreamViewType": "KEYS_ONLY"}},
        f"{P}Table is being created with a stream disabled, UpdateViewType should not be specified",
        fact="tables.69",
    ),
    Check(
        "stream without a view type",
        {"StreamSpecification": {"StreamEnabled": True}},
        f"{P}Table is being created with a stream enabled, UpdateViewType is required",
        fact="tables.70",
    ),
    Check(
        "on-demand limits of a provisioned table",
        {
            "BillingMode": "PROVISIONED",
            "ProvisionedThroughput": UNITS,
            GSIS: None,
            "AttributeDefinitions": [PK, SK, X],
            "OnDemandThroughput": {"MaxWriteRequestUnits": 5, "MaxReadRequestUnits": 5},
        },
        f"{P}MaxReadRequestUnits for OnDemandThroughput cannot be specified when table BillingMode is PROVISIONED.",
        fact="tables.71",
    ),
    Check(
        "on-demand limit",
        {"OnDemandThroughput": {"MaxWriteRequestUnits": 0}},
        f"{P}Requested MaxWriteRequestUnits for OnDemandThroughput for table is outside of valid range",
        fact="tables.72",
    ),
    Check(
        "warm throughput",
        {"WarmThroughput": {"WriteUnitsPerSecond": 3_999, "ReadUnitsPerSecond": 11_999}},
        f"{P}Requested ReadUnitsPerSecond for WarmThroughput for table is lower than {INITIAL}",
        fact="tables.74",
    ),
    Check("tags", {"Tags": [{"Key": "k", "Value": "1"}, {"Key": "k", "Value": "2"}]}, None, fact="tables.75"),
    Check("policy", {"ResourcePolicy": "{}"}, None),
    Check("table", {"TableName": TABLE}, f"Table already exists: {TABLE}", code=IN_USE, fact="tables.77"),
]

UPDATE = {"TableName": TABLE}
NOT_FOUND = "Requested resource not found: Table: no.such not found"
NO_INDEX = f"Requested resource not found: Index gsi for table {TABLE}"
SOME_CHANGE = {"OnDemandThroughput": {}}  # it goes with every other change
CHANGES = (
    "DeletionProtectionEnabled",
    "ProvisionedThroughput",
    "BillingMode",
    "StreamSpecification",
    "OnDemandThroughput",
)
FOR_UNITS = {"IndexName": "gsi", "ProvisionedThroughput": UNITS}
UPDATE_REQUEST = [  # errors that do not depend on the table
    wrong_type("DeletionProtectionEnabled", "Boolean"),
    Check("table name", {"TableName": "ab"}, SHORT_NAME, fact="tables.96"),
    Check("table class", {"TableClass": "GOLD"}, CLASS, fact="protocol.120"),
    Check(
        "throughput of an on-demand table",
        {"BillingMode": "PAY_PER_REQUEST", "ProvisionedThroughput": UNITS},
        f"{P}ProvisionedThroughput cannot be specified when BillingMode is PAY_PER_REQUEST",
        fact="tables.97",
    ),
    Check(
        "read units",
        {"ProvisionedThroughput": dict.fromkeys(UNITS, TOO_MANY)},
        f"Given value {TOO_MANY} for ReadCapacityUnits is out of bounds",
        fact="tables.97",
    ),
    Check(
        "nothing to do",
        {**dict.fromkeys(CHANGES), "AttributeDefinitions": [PK], UPDATES: []},
        "At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, GlobalSecondaryIndexUpdates,"
        " SSESpecification, ReplicaUpdates, MultiAccountReplicaReady, ReplicaTransitRoleArn, MultiRegionConsistency,"
        " DeletionProtectionEnabled, OnDemandThroughput, WarmThroughput or TableClass is required",
        fact="tables.98",
    ),
    Check(
        "no updates of indexes",
        {UPDATES: []},
        f"{P}List of GlobalSecondaryIndexUpdates is empty",
        needs=SOME_CHANGE,
        fact="tables.200",
    ),
    Check(
        "empty update of an index",
        {UPDATES: [{"Update": FOR_UNITS}, {"Delete": {"IndexName": "gsi"}}, {}]},
        f"{P}One of GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create,"
        " GlobalSecondaryIndexUpdate.Delete must not be null",
        fact="tables.99",
    ),
    Check(
        "two actions in one element",
        {UPDATES: [{"Update": {**FOR_UNITS, "WarmThroughput": {}}, "Delete": {"IndexName": "gsi"}}]},
        f"{P}Only one global secondary index action is allowed per GlobalSecondaryIndexUpdate object",
        fact="tables.99",
    ),
    Check(
        "empty warm throughput of an index",
        {UPDATES: [{"Update": {"IndexName": "gsi", "WarmThroughput": {}}}] * 2},
        f"{P}WarmThroughput must have at least one of ReadUnitsPerSecond or WriteUnitsPerSecond specified for"
        " index: gsi",
        fact="tables.201",
    ),
    Check(
        "two updates of an index",
        {
            UPDATES: [{"Create": gsi(KeySchema=[HASH])}, {"Delete": {"IndexName": "gsi"}}],
            "AttributeDefinitions": [X],
        },
        f"{P}Only one global secondary index update per index is allowed simultaneously. Index: gsi",
        fact="tables.100",
    ),
    Check("table", {"TableName": "no.such"}, NOT_FOUND, needs=SOME_CHANGE, code=RNF, fact="tables.85"),
]
UPDATES_TO_COME = [
    Check(
        "changes of two indexes",
        {
            UPDATES: [{"Update": FOR_UNITS}, {"Delete": {"IndexName": "old"}}, {"Create": gsi("new")}],
            "AttributeDefinitions": [X],
        },
        "Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table",
        code=LIMIT,
        fact="tables.109",
    ),
    Check(
        "index's throughput of a missing index",
        {UPDATES: [{"Update": {**FOR_UNITS, "ProvisionedThroughput": dict.fromkeys(UNITS, TOO_MANY)}}]},
        NO_INDEX,
        code=RNF,
        fact="tables.161",
    ),
    Check(
        "update of a missing index", {UPDATES: [{"Update": FOR_UNITS}]}, NO_INDEX, code=RNF, fact="tables.108"
    ),
    Check(
        "deletion of a missing index",
        {UPDATES: [{"Delete": {"IndexName": "gsi"}}]},
        NO_INDEX,
        code=RNF,
        fact="tables.110",
    ),
    Check(
        "no definitions for an index",
        {UPDATES: [{"Create": gsi()}], "AttributeDefinitions": None},
        f"{P}AttributeDefinitions is not specified for index: gsi",
        fact="tables.101",
    ),
    Check(
        "undefined key of an index",
        {UPDATES: [{"Create": gsi(KeySchema=[HASH])}], "AttributeDefinitions": [X]},
        undefined("pk", "x"),
        fact="tables.101",
    ),
    Check(
        "definitions with two types",
        {UPDATES: [{"Create": gsi()}], "AttributeDefinitions": [PK, PK, X, {**X, "AttributeType": "B"}]},
        "Attribute Name is duplicated: x",
        fact="tables.280",
    ),
    Check(
        "stream",
        {"StreamSpecification": {"StreamEnabled": False}, "OnDemandThroughput": None},
        f"Table has no stream to disable: TableName: {TABLE}",
        fact="tables.125",
    ),
]
NO_THROUGHPUT = Check(
    "no throughput",
    {"BillingMode": "PROVISIONED", "ProvisionedThroughput": None},
    f"{P}ProvisionedThroughput must be specified when BillingMode is PROVISIONED",
    fact="tables.103",
)
UPDATE_PROVISIONED = [
    *UPDATE_REQUEST,
    NO_THROUGHPUT,
    Check(
        "on-demand limits of a provisioned table",
        {"OnDemandThroughput": {"MaxWriteRequestUnits": 5, "MaxReadRequestUnits": 5}},
        f"{P}MaxReadRequestUnits for OnDemandThroughput cannot be specified when the table BillingMode is PROVISIONED",
        fact="tables.105",
    ),
    Check(
        "unchanged throughput",
        {"ProvisionedThroughput": UNITS},
        "The provisioned throughput for the table will not change. The requested value equals the current value."
        " Current ReadCapacityUnits provisioned for the table: 5. Requested ReadCapacityUnits: 5."
        " Current WriteCapacityUnits provisioned for the table: 5. Requested WriteCapacityUnits: 5."
        " Refer to the Amazon DynamoDB Developer Guide for current limits and how to request higher limits.",
        fact="tables.106",
    ),
    *UPDATES_TO_COME,
]
UPDATE_ON_DEMAND = [
    *UPDATE_REQUEST,
    Check(
        "throughput of a table that stays on-demand",
        {"ProvisionedThroughput": UNITS, "BillingMode": None},
        NEITHER,
        fact="tables.102",
    ),
    NO_THROUGHPUT,
    *UPDATES_TO_COME[:-1],
    Check(
        "on-demand limit",
        {"OnDemandThroughput": {"MaxReadRequestUnits": -2}, "BillingMode": None},
        f"{P}Requested MaxReadRequestUnits for OnDemandThroughput for table is outside of valid range",
        fact="tables.72",
    ),
]
# Most pairs of these cannot be changed together; it is not known whether that is checked before the table.
KINDS = ({"ProvisionedThroughput", "BillingMode"}, {"StreamSpecification"}, {UPDATES})
ORDERS = (
    Order("CreateTable", TABLE_TO_BE, CREATION),
    Order("UpdateTable", UPDATE, UPDATE_PROVISIONED, table="provisioned", alternatives=KINDS),
    Order("UpdateTable", UPDATE, UPDATE_ON_DEMAND, alternatives=KINDS),
)
