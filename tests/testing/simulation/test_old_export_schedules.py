"""A token of 0.14.0 replays a run with exports and restores to the microsecond. That release recorded the checksums."""

import time
import zlib

import boto3
import pytest

from testing.simulation.support import ITEMS, NOWHERE, Runner, add, passes


def checksum(token, nodes):
    table = boto3.Session().resource("dynamodb", **NOWHERE).Table("items")
    db, seen = table.meta.client, []

    def write():
        for number in range(8):
            add(str(number), to=table)
            seen.append(time.time())

    def copy():
        request = {
            "TableArn": db.describe_table(TableName="items")["Table"]["TableArn"],
            "S3Bucket": "exports",
        }
        begin = db.export_table_to_point_in_time(**request)["ExportDescription"]["ExportTime"]
        seen.extend([begin.timestamp(), time.time()])
        db.restore_table_to_point_in_time(
            SourceTableName="items", TargetTableName="copy", UseLatestRestorableTime=True
        )
        write()
        time.sleep(1000)
        db.export_table_to_point_in_time(
            **request,
            ExportType="INCREMENTAL_EXPORT",
            IncrementalExportSpecification={"ExportFromTime": begin},
        )
        seen.append(time.time())

    def test(sim):
        seen.clear()
        db.update_continuous_backups(
            TableName="items", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
        )
        sim.together(write, copy)

    passes(test, Runner(token), nodes=nodes, tables=[ITEMS])
    return zlib.crc32(" ".join(f"{each:.6f}" for each in seen).encode())


@pytest.mark.slow
@pytest.mark.parametrize(("token", "nodes", "recorded"), [("seed5", 1, 507190061), ("seed1", 3, 746584981)])
def test_a_token_of_0_14_replays_exports_and_restores(token, nodes, recorded):
    assert checksum(token, nodes) == recorded
