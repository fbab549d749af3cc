"""A change that is committed is answered as done, even if a majority is lost while the gateway waits for its effect."""

from collections.abc import Callable
from typing import Any

import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, node, restart, running
from trinamo.cluster import TableRecord
from trinamo.server.service.cluster import Cluster

pytestmark = pytest.mark.slow

KINESIS_ARN = "arn:aws:kinesis:us-east-1:000000000000:stream/changes"
TABLE: dict[str, Any] = {
    "TableName": HERE.name,
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
}


async def lose_majority_when(cluster: Cluster, pending: Callable[[TableRecord], bool]) -> None:
    """Crash two of three nodes as soon as the first one knows that a change is committed and not yet in force."""
    view = node(cluster, "n1").view
    while not pending(view.tables[HERE]):
        await view.wait_change()
    for name in ("n2", "n3"):
        node(cluster, name).crash()


@pytest.mark.parametrize(
    ("operation", "parameters", "pending"),
    [
        (
            "UpdateTimeToLive",
            {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "at"}},
            lambda record: record.time_to_live_is_changing,
        ),
        (
            "UpdateTable",
            {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}},
            lambda record: record.stream_is_changing,
        ),
        (
            "EnableKinesisStreamingDestination",
            {"StreamArn": KINESIS_ARN},
            lambda record: record.destinations_are_changing,
        ),
    ],
    ids=["time to live", "stream", "Kinesis destination"],
)
async def test_a_committed_change_is_answered_as_done_without_a_majority(
    autojump_clock: MockClock,
    operation: str,
    parameters: dict[str, Any],
    pending: Callable[[TableRecord], bool],
) -> None:
    async with running(nodes=3) as cluster:
        await cluster.ask("CreateTable", TABLE)
        await cluster.ask("DescribeTable", {"TableName": HERE.name})  # waits until the table is ACTIVE
        async with trio.open_nursery() as nursery:
            nursery.start_soon(lose_majority_when, cluster, pending)
            await cluster.ask(operation, {"TableName": HERE.name, **parameters})
        assert [one.id for one in cluster.nodes] == ["n1"], "the majority was lost during the request"
        for name in ("n2", "n3"):
            await restart(cluster, name)
        view = node(cluster, "n1").view
        with trio.fail_after(60):
            while pending(view.tables[HERE]):
                await view.wait_change()
