"""Tables and changes for the tests of settings, on clusters in the test's event loop (`backing_up.database`)."""

from dynamodb.support.backing_up import defined, keys, refused, units

IN_USE, LIMIT = "ResourceInUseException", "LimitExceededException"
ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/tab"
UPDATES = "GlobalSecondaryIndexUpdates"

STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
NO_STREAM = {"StreamSpecification": {"StreamEnabled": False}}
THROUGHPUT = {"ProvisionedThroughput": units(9, 9)}
TO_ON_DEMAND = {"BillingMode": "PAY_PER_REQUEST"}
CLASS = {"TableClass": "STANDARD_INFREQUENT_ACCESS"}
ENCRYPTION = {"SSESpecification": {"Enabled": True}}
PROTECTION = {"DeletionProtectionEnabled": True}
LIMITS = {"OnDemandThroughput": {"MaxReadRequestUnits": 50}}
WARM = {"WarmThroughput": {"ReadUnitsPerSecond": 15_000}}


def index(name, key="g", **more):
    return {"IndexName": name, "KeySchema": keys(key), "Projection": {"ProjectionType": "ALL"}, **more}


def indexed(*names, provisioned=False):
    """Return the settings of a table with these global indexes. If it is provisioned, all have five units."""
    capacity = {"ProvisionedThroughput": units(5, 5)} if provisioned else {}
    indexes = [index(name, **capacity) for name in names]
    return {"AttributeDefinitions": defined("pk", "g"), "GlobalSecondaryIndexes": indexes, **capacity}


def creation(name="new", **more):
    return {"AttributeDefinitions": defined("h"), UPDATES: [{"Create": index(name, "h", **more)}]}


def deletion(name):
    return {UPDATES: [{"Delete": {"IndexName": name}}]}


def updates(*names, **settings):
    return {UPDATES: [{"Update": {"IndexName": name, **settings}} for name in names]}


def key(name):
    return {"SSESpecification": {"SSEType": "KMS", "KMSMasterKeyId": name}}


def indexes_of(table):
    return {each["IndexName"]: each for each in table.get("GlobalSecondaryIndexes", ())}


async def update(db, change, table="tab"):
    """Return the description in the answer."""
    return (await db.UpdateTable(TableName=table, **change))["TableDescription"]


async def refused_update(db, change, table="tab"):
    return await refused(db.UpdateTable(TableName=table, **change))
