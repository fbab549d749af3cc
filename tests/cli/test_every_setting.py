"""Each path that makes a table from another one or from a file keeps every member of CreateTable, or has an exception here."""

import json
from pathlib import Path

import boto3
import pytest
import urllib3

from cli.calls import output_of, run_in_process
from cli.every_setting import KMS_KEY, TABLES, TERRAFORM, cloudformation_resource
from dynamodb.support.backing_up import defined, units
from dynamodb.support.server import serving
from trinamo.model.tables.create_table import CREATE_TABLE

HOME, AWAY = "us-east-1", "eu-west-1"
REJECTED = {"GlobalTableSourceArn"}  # by CreateTable itself
MODE, GSI_WARM = "GlobalTableSettingsReplicationMode", "GlobalSecondaryIndexes.WarmThroughput"


def members_of(shape, path=""):
    members = getattr(getattr(shape, "element", shape), "members", ())
    return {each for one in members for each in members_of(one.shape, f"{path}.{one.name}")} or {path[1:]}


def values_of(value, path=""):
    """Return the values of each member, such as `Tags.Key`."""
    if not isinstance(value, dict | list):
        return {path[1:]: [value]}
    found = {}
    for each in value:
        inner = values_of(value[each], f"{path}.{each}") if isinstance(value, dict) else values_of(each, path)
        for member, values in inner.items():
            found.setdefault(member, []).extend(values)
    return found


def call(server, operation, region=HOME, **request):
    """Send a request as JSON. An SDK may not know the newest members."""
    scope = f"a/20260101/{region}/dynamodb/aws4_request"
    headers = {
        "X-Amz-Target": f"DynamoDB_20120810.{operation}",
        "X-Amz-Date": "20260101T000000Z",
        "Content-Type": "application/x-amz-json-1.0",
        "Authorization": f"AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=host, Signature=0",
    }
    response = urllib3.request("POST", server.url, body=json.dumps(request), headers=headers, timeout=60)
    assert response.status == 200 or b"PolicyNotFound" in response.data, response.data
    return json.loads(response.data or "{}")


def as_request(server, name, region):
    """Return the description of a table, with the names that CreateTable has for its members."""
    table = call(server, "DescribeTable", region, TableName=name)["Table"]
    table |= table.get("BillingModeSummary", {}) | table.get("TableClassSummary", {})
    table |= call(server, "ListTagsOfResource", region, ResourceArn=table["TableArn"])
    table["AttributeDefinitions"].sort(key=lambda each: each["AttributeName"])
    if policy := call(server, "GetResourcePolicy", region, ResourceArn=table["TableArn"]).get("Policy"):
        table["ResourcePolicy"] = json.dumps(json.loads(policy), sort_keys=True)
    if encryption := table.get("SSEDescription"):
        key = encryption["KMSMasterKeyArn"].rpartition("/")[2]
        table["SSESpecification"] = encryption | {"Enabled": True, "KMSMasterKeyId": key}
    return table


def lost(server, region=HOME, suffix=""):
    """Return the members of `TABLES` that the server's tables lack."""
    members = set()
    for table in TABLES:
        name = table["TableName"] + suffix
        found, wanted = values_of(as_request(server, name, region)), values_of(table | {"TableName": name})
        members |= {member for member in wanted if found.get(member) != wanted[member]}
    return members


def create(server):
    for table in TABLES:
        call(server, "CreateTable", **table)
    assert not lost(server)


def written(content, name="tables.json"):
    Path(name).write_text(json.dumps(content), encoding="utf-8")
    return name


def warnings_of(*words):
    ended = run_in_process(*words)
    assert ended.status == 0, ended
    return ended.stderr


def started(*flags):
    with serving(*flags) as server:
        return lost(server), server.complaints()


# -- The paths. Each returns the lost members, and what the user was told.


def requests(_):
    return started("--init", written({"tables": TABLES}))


def cloudformation(_):
    resources = {table["TableName"]: cloudformation_resource(table) for table in TABLES}
    return started("--init", written({"Resources": resources}))


def terraform(_):
    return started("--init", written({"resource": TERRAFORM}, "main.tf.json"))


def update_tables(_):
    with serving("--data", "data") as server:
        for table in TABLES:
            key = [each["AttributeName"] for each in table["KeySchema"]]
            bare = {name: table[name] for name in ("TableName", "KeySchema")}
            call(
                server,
                "CreateTable",
                **bare,
                AttributeDefinitions=defined(*key),
                ProvisionedThroughput=units(1, 1),
            )
    return started("--data", "data", "--update-tables", "--init", written({"tables": TABLES}))


def like(server):
    told = "".join(warnings_of("table", "create", "--like", written(table)) for table in TABLES)
    return lost(server), told


def copy(server):
    create(server)
    told = warnings_of("copy", server.url, server.url, "--target-region", AWAY)
    return lost(server, AWAY), told


def snapshot(server):
    create(server)
    [saved] = output_of("snapshot")
    call(server, "UpdateTable", TableName="books", DeletionProtectionEnabled=False)
    for table in TABLES:
        call(server, "DeleteTable", TableName=table["TableName"])
    told = warnings_of("restore", saved)
    return lost(server), told


def backup(server):
    create(server)
    for name in (table["TableName"] for table in TABLES):
        arn = call(server, "CreateBackup", TableName=name, BackupName="saved")["BackupDetails"]["BackupArn"]
        call(server, "RestoreTableFromBackup", BackupArn=arn, TargetTableName=f"{name}2")
    return lost(server, suffix="2"), ""


def point_in_time(server):
    create(server)
    recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    for name in (table["TableName"] for table in TABLES):
        call(server, "UpdateContinuousBackups", TableName=name, **recovery)
        names = {"SourceTableName": name, "TargetTableName": f"{name}2"}
        call(server, "RestoreTableToPointInTime", **names, UseLatestRestorableTime=True)
    return lost(server, suffix="2"), ""


def replica(server):
    create(server)
    keys = {"aws_access_key_id": "a", "aws_secret_access_key": "b"}
    scaling = boto3.client("application-autoscaling", HOME, endpoint_url=server.url, **keys)
    metric = {"PredefinedMetricType": "DynamoDBWriteCapacityUtilization"}
    # A provisioned table only gets a replica if its writes have auto scaling.
    for kind, resource, least in ("table", "table/loans", 7), ("index", "table/loans/index/by-shelf", 9):
        target = {"ServiceNamespace": "dynamodb", "ResourceId": resource}
        target["ScalableDimension"] = f"dynamodb:{kind}:WriteCapacityUnits"
        scaling.register_scalable_target(**target, MinCapacity=least, MaxCapacity=20)
        scaling.put_scaling_policy(
            **target,
            PolicyName="writes",
            PolicyType="TargetTrackingScaling",
            TargetTrackingScalingPolicyConfiguration={
                "TargetValue": 50,
                "PredefinedMetricSpecification": metric,
            },
        )
    for table in TABLES:
        key = {"KMSMasterKeyId": KMS_KEY} if "SSESpecification" in table else {}
        updates = [{"Create": {"RegionName": AWAY, **key}}]
        call(server, "UpdateTable", TableName=table["TableName"], ReplicaUpdates=updates)
    return lost(server, AWAY), ""


OF_ONE_TABLE = ("Tags", "ResourcePolicy", "DeletionProtectionEnabled", MODE)
# AWS restores only items, indexes, capacity and encryption.
NOT_RESTORED = (*OF_ONE_TABLE, "StreamSpecification", "TableClass", "WarmThroughput", GSI_WARM)
NOT_LIKE = (
    "SSESpecification",
    "TableClass",
    "Tags",
    "OnDemandThroughput",
    "WarmThroughput",
    "ResourcePolicy",
    MODE,
)
EXCEPTIONS = {
    requests: {},
    cloudformation: {MODE: MODE},
    terraform: dict.fromkeys(("VectorIndexes", MODE)),  # we read no arguments for them
    update_tables: {"LocalSecondaryIndexes": "LSI local"},
    like: {name: name for name in NOT_LIKE} | {GSI_WARM: "WarmThroughput of by-shelf"},
    copy: {
        MODE: "settings replication",
        "ResourcePolicy": "resource policy",
        "WarmThroughput": "warm throughput",
        GSI_WARM: "warm throughput",
    },
    snapshot: {},
    backup: dict.fromkeys(NOT_RESTORED),
    point_in_time: dict.fromkeys(NOT_RESTORED),
    replica: dict.fromkeys(OF_ONE_TABLE),  # each Region has its own, and a global table reports another mode
}
"""The members that each path leaves out, each with the words that tell the user. AWS's operations tell nothing."""


def test_the_tables_have_every_member():
    assert set(values_of(TABLES)) == members_of(CREATE_TABLE) - REJECTED


@pytest.mark.slow
@pytest.mark.parametrize("path", EXCEPTIONS)
def test_a_path_keeps_each_member_or_names_it(path, cluster, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    members, told = path(cluster)
    exceptions = EXCEPTIONS[path]
    named = {
        next((each for each in exceptions if f"{member}.".startswith(f"{each}.")), member)
        for member in members
    }
    assert named == set(exceptions), told
    assert [words for words in exceptions.values() if words and words not in told] == [], told
