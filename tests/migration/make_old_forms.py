"""Writes the small fixtures of `test_old_forms.py`. Each has a form that only some releases stored.

PYTHONPATH=tests python -m migration.make_old_forms NAME...
"""

import json
import sys
import time
from collections.abc import Callable
from typing import Final

from migration.answers import CHINA, Tree
from migration.make_fixtures import RELEASES, Release, recording, running, s, start, stream, wait_for


def write_arns(db: Release) -> Tree:
    """The ARNs of a stream and a backup have the partition `aws` in every Region."""
    db.create("orders", "id:S", owner=CHINA, **stream("KEYS_ONLY"))
    db.put("orders", CHINA, id=s("first"))
    table = db.call("DescribeTable", CHINA, TableName="orders")["Table"]
    backup = db.call("CreateBackup", CHINA, TableName="orders", BackupName="first")["BackupDetails"]
    return {"stream": table["LatestStreamArn"], "backup": backup["BackupArn"]}


def write_bulk_put(db: Release) -> Tree:
    """The job has only the ARN of its table."""
    db.create("orders", "id:S")
    source = {"S3Bucket": "missing", "InputFormat": "DYNAMODB_JSON"}
    request = {"InputS3Configuration": source, "OutputS3Configuration": {"OutputType": []}}
    arn = db.call("StartBulkPutItems", TableName="orders", **request)["BulkOperationDescription"][
        "BulkOperationArn"
    ]
    return db.call("DescribeBulkOperation", BulkOperationArn=arn)


def begin_export(db: Release) -> Tree:
    """The incremental export has no moments. In realistic mode it waits for a second, so the kill comes first."""
    arn = db.create("orders", "id:S")
    wait_for(lambda: db.describe("orders")["TableStatus"] == "ACTIVE")
    db.control("clock", {"advance": "1m"})
    recovery = {"PointInTimeRecoveryEnabled": True}
    db.call("UpdateContinuousBackups", TableName="orders", PointInTimeRecoverySpecification=recovery)
    times = []
    for name in "before", "within", "after":
        db.put("orders", id=s(name))
        db.control("clock", {"advance": "10m"})
        times.append(db.now())
        db.control("clock", {"advance": "10m"})
    period = {"ExportFromTime": times[0], "ExportToTime": times[1]}
    request = {"ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": period}
    return db.call("ExportTableToPointInTime", TableArn=arn, S3Bucket="bucket", **request)


def begin_split(db: Release) -> Tree:
    """Slow links let the kill come after the catalog has the split, and before the split ends."""
    db.create("orders", "id:S")
    for number in range(20):
        db.put("orders", id=s(number))
    items = db.call("Scan", TableName="orders", ConsistentRead=True)["Items"]
    for node in db.control("cluster")["nodes"]:
        db.control("faults", {"verb": "delay", "from": node["id"], "ms": 100})
    start(lambda: db.control("split", {"table": "orders"}))
    time.sleep(1.2)
    return {"items": items}


ONE_NODE: Final = ["--nodes", "1"]
FORMS: Final[dict[str, tuple[str, list[str], Callable[[Release], Tree]]]] = {
    "arns-format5": (RELEASES[5], ONE_NODE, write_arns),
    "bulk-put-0.11.0": ("989756ab", ONE_NODE, write_bulk_put),
    "export-0.14.0": ("78ceb0a6", [*ONE_NODE, "--mode", "realistic", "--s3", "."], begin_export),
    "split-0.2.0": (RELEASES[4], [], begin_split),
    "split-0.18.0": ("c05f3524", [], begin_split),
}

if __name__ == "__main__":
    for fixture in sys.argv[1:]:
        commit, flags, write = FORMS[fixture]
        with recording(f"old_forms/{fixture}", commit) as (code, folder):
            (folder / "bucket").mkdir()
            with running(code, folder, flags, kill=True) as release:
                recorded = {"answers": write(release), "time": time.time()}
            (folder / "answers.json").write_text(json.dumps(recorded, indent=1))
