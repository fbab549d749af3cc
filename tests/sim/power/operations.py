"""The operations that copy or move data."""

from collections.abc import Callable, Sequence

import attrs
import trio

from sim.power.shop import EU, US, Shop, index
from trinamo.partition.replica.bounds import Bounds
from trinamo.selfcheck.simulator.workloads.workload import declare
from trinamo.sim.names import BUCKET

SHORT_LOGS = Bounds(log_entries_max=8, log_entries_kept=2)


@attrs.frozen
class Operation:
    run: Callable
    after: Sequence[Callable] = ()
    """The steps that prepare it."""
    leaves: str = f"{US}/orders"
    """A table or GSI that the checks must find once the operation is acknowledged."""
    bounds: Bounds = Bounds()
    has_writers: bool = True
    """False if the operation itself discards concurrent writes."""


def on_orders(operation, **request):
    return lambda shop: shop.ask(operation, TableName="orders", **request)


def split(**request):
    return lambda shop: shop.cluster.control("split", {"table": "orders", "region": US, **request})


add_region = on_orders("UpdateTable", ReplicaUpdates=[{"Create": {"RegionName": EU}}])
remove_region = on_orders("UpdateTable", ReplicaUpdates=[{"Delete": {"RegionName": EU}}])
back_up = on_orders("CreateBackup", BackupName="nightly")
enable_pitr = on_orders(
    "UpdateContinuousBackups", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
)
add_index = on_orders(
    "UpdateTable",
    AttributeDefinitions=declare("orders", "k")["AttributeDefinitions"],
    GlobalSecondaryIndexUpdates=[{"Create": index("second")}],
)


async def add_node(shop):
    await shop.cluster.add_node()


async def remove_node(shop):
    await shop.cluster.remove_node("n1")


async def outgrow_logs(shop):
    await shop.write(8)
    await trio.sleep(1)  # logs are truncated in the background


async def leave_node_behind(shop):
    await shop.cluster.crash("n3", machine=False)
    await outgrow_logs(shop)


async def catch_up(shop):
    await shop.cluster.restart("n3")
    while shop.cluster.differences():  # noqa: ASYNC110  # in virtual time
        await trio.sleep(0.1)


async def restore_to_latest_time(shop):
    await shop.ask(
        "RestoreTableToPointInTime",
        SourceTableName="orders",
        TargetTableName="copy",
        UseLatestRestorableTime=True,
    )


async def export(shop):
    await shop.ask("ExportTableToPointInTime", TableArn=shop.arn, S3Bucket=BUCKET)


async def take_snapshot(shop):
    shop.snapshot = await shop.cluster.control("snapshot", {})


async def restore_snapshot(shop):
    await shop.cluster.control("restore", shop.snapshot)


async def expire_stamps(shop):
    await trio.sleep(1.5)


async def expire_transactions(shop):
    await shop.cluster.control("clock", {"advance": "11m"})
    await trio.sleep(1)


OPERATIONS = {
    "replication": Operation(Shop.write, [add_region], f"{EU}/orders"),
    "split": Operation(split()),
    "split of a GSI": Operation(split(index="first")),
    "new node": Operation(add_node),
    "removal of a node": Operation(remove_node, [add_node]),
    "truncation of logs": Operation(outgrow_logs, bounds=SHORT_LOGS),
    "catch-up by log": Operation(catch_up, [add_region, leave_node_behind], f"{EU}/orders"),
    "catch-up by snapshot": Operation(catch_up, [add_region, leave_node_behind], f"{EU}/orders", SHORT_LOGS),
    "new GSI": Operation(add_index, leaves=f"{US}/orders/second"),
    "backup": Operation(back_up, leaves=f"{US}/restored"),
    "restore": Operation(Shop.restore_backups, [back_up], f"{US}/copy"),
    "restore to a time": Operation(restore_to_latest_time, [enable_pitr], f"{US}/copy"),
    "backup of a deleted table": Operation(
        on_orders("DeleteTable"), [enable_pitr], f"{US}/restored", has_writers=False
    ),
    "export": Operation(export, [enable_pitr], f"{US}/imported"),
    "import": Operation(Shop.import_exports, [enable_pitr, export], f"{US}/copy"),
    "new Region": Operation(add_region, leaves=f"{EU}/orders"),
    "removal of a Region": Operation(remove_region, [add_region]),
    "removal of stamps": Operation(expire_stamps, [add_region], f"{EU}/orders", Bounds(stable_after_s=0.5)),
    "restore of a snapshot": Operation(restore_snapshot, [take_snapshot], has_writers=False),
    "cleanup of the ledger": Operation(expire_transactions, [Shop.write]),
}
