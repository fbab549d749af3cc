"""Writes a named snapshot with this version, and the answers that its tables gave.

    PYTHONPATH=tests python -m migration.snapshot_fixture

A file that exists is evidence of what a version wrote, so it is never written again.
"""

import json
import shutil
import tempfile
from pathlib import Path

import boto3

from dynamodb.support import clients
from dynamodb.support.calls import EVERY_TYPE, item
from dynamodb.support.server import serving, wait_until
from trinamo.lsm.layout import FORMAT
from trinamo.server.control.snapshot_file import VERSION

FILES = Path(__file__).with_name("fixtures") / "snapshots"
PRESENT = FILES / f"all.version{VERSION}-format{FORMAT}.snapshot"
ABROAD = "eu-west-1"
SCALED = {
    "ServiceNamespace": "dynamodb",
    "ResourceId": "table/scaled",
    "ScalableDimension": "dynamodb:table:ReadCapacityUnits",
}
_DESCRIBED = ("KeySchema", "AttributeDefinitions", "StreamSpecification", "TableArn")


def connect(url, region="us-east-1", service="dynamodb"):
    keys = {"aws_access_key_id": "test", "aws_secret_access_key": "test"}
    return boto3.client(service, endpoint_url=url, region_name=region, **keys)


def fill(url):
    db = connect(url)
    index = {
        "IndexName": "by-sk",
        "KeySchema": [{"AttributeName": "sk", "KeyType": "HASH"}],
        "Projection": {"ProjectionType": "ALL"},
    }
    stream = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
    tags = [{"Key": "team", "Value": "a"}]
    clients.create_table(db, "orders", sort_type="N", GlobalSecondaryIndexes=[index], Tags=tags)
    clients.create_table(db, "global", sort_type="N", StreamSpecification=stream)
    clients.create_table(db, "scaled", sort_type="N")
    units = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
    db.update_table(TableName="scaled", BillingMode="PROVISIONED", ProvisionedThroughput=units)
    connect(url, service="application-autoscaling").register_scalable_target(
        **SCALED, MinCapacity=5, MaxCapacity=50
    )
    db.update_time_to_live(
        TableName="orders", TimeToLiveSpecification={"Enabled": True, "AttributeName": "t"}
    )
    db.update_continuous_backups(
        TableName="orders", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
    )
    db.update_table(TableName="global", ReplicaUpdates=[{"Create": {"RegionName": ABROAD}}])
    for table in "orders", "global":
        clients.load(db, table, [item(sk, f"p{sk % 3}", **EVERY_TYPE) for sk in range(6)])
        db.delete_item(TableName=table, Key=item(0, "p0"))
    arn = db.create_backup(TableName="orders", BackupName="nightly")["BackupDetails"]["BackupArn"]
    wait_until(lambda: "AVAILABLE" in str(db.describe_backup(BackupArn=arn)), "the backup is complete", 60)


def answers(url):
    """Return what a restore must bring back, as a tree for JSON."""
    found = {}
    for region in "us-east-1", ABROAD:
        db = connect(url, region)
        found[f"backups in {region}"] = [each["BackupArn"] for each in db.list_backups()["BackupSummaries"]]
        for name in db.list_tables()["TableNames"]:
            table = db.describe_table(TableName=name)["Table"]
            recovery = db.describe_continuous_backups(TableName=name)["ContinuousBackupsDescription"]
            found[f"{name} in {region}"] = {
                "definition": {member: table.get(member) for member in _DESCRIBED},
                "replicas": [each["RegionName"] for each in table.get("Replicas", ())],
                "tags": db.list_tags_of_resource(ResourceArn=table["TableArn"])["Tags"],
                "ttl": db.describe_time_to_live(TableName=name)["TimeToLiveDescription"],
                "pitr": recovery["PointInTimeRecoveryDescription"]["PointInTimeRecoveryStatus"],
                "items": db.scan(TableName=name, ConsistentRead=True)["Items"],
                "indexes": {
                    each["IndexName"]: db.scan(TableName=name, IndexName=each["IndexName"])["Count"]
                    for each in table.get("GlobalSecondaryIndexes", ())
                },
            }
    targets = connect(url, service="application-autoscaling").describe_scalable_targets(
        ServiceNamespace="dynamodb"
    )
    found["targets"] = [(each["ResourceId"], each["MaxCapacity"]) for each in targets["ScalableTargets"]]
    return json.loads(json.dumps(found, default=bytes.hex))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as data, serving("--data", data, "--partitions", "2") as server:
        fill(server.url)
        server.change("snapshot", name=PRESENT.name.split(".")[1])
        FILES.mkdir(exist_ok=True)
        expected = json.dumps(answers(server.url), sort_keys=True)
        with PRESENT.with_suffix(".json").open("x", encoding="utf-8") as file:
            file.write(expected + "\n")
        shutil.copy(Path(data, "snapshots", PRESENT.name), PRESENT)
