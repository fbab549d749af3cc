"""A snapshot does not wait for the handler that takes it."""

import asyncio

import pytest
import trio
from structlog.testing import capture_logs

from server.runs import running
from server.test_work_in_progress import copying
from trinamo.testing import cluster, cluster_in_thread
from trinamo.triggers import mapping_of

pytestmark = pytest.mark.slow

TABLE = {
    "TableName": "tab",
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "BillingMode": "PAY_PER_REQUEST",
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
}
PUT = {"TableName": "tab", "Item": {"id": {"S": "a"}}}


def assert_no_wait_expired(logs):
    assert not [each for each in logs if "stopped waiting" in each["event"]]


async def test_concurrent_snapshots_wait_only_for_the_other_handlers(autojump_clock):
    async with running(nodes=1) as (user, _):
        taken = []

        async def take(event):
            taken.append(await user.cluster.snapshots.take())

        await copying(user)
        for name in "one", "two":
            await user.cluster.triggers.add("tab", take, mapping_of(), name=name).caught_up()
        await user.write(a="1")
        with trio.fail_after(2):
            await take(None)
        assert len(taken) == 3
        for id_ in taken:
            await user.cluster.snapshots.restore(id_)
            assert await user.items("copies") == {"a": "copy"}


def test_a_handler_in_a_thread_takes_a_snapshot():
    taken = []
    with cluster_in_thread(nodes=1) as own, capture_logs() as logs:
        own.request("CreateTable", TABLE)
        trigger = own.trigger("tab", lambda event: taken.append(own.snapshot()))
        own.request("PutItem", PUT)
        trigger.caught_up()
    assert [id_.partition("-")[0] for id_ in taken] == ["s1"]
    assert_no_wait_expired(logs)


def test_a_handler_under_asyncio_takes_a_snapshot():
    taken = []

    async def main():
        async def take(event):
            taken.append(await own.snapshot())

        async with cluster(nodes=1) as own:
            with capture_logs() as logs:
                await own.request("CreateTable", TABLE)
                trigger = await own.trigger("tab", take)
                await own.request("PutItem", PUT)
                await trigger.caught_up()
        assert_no_wait_expired(logs)

    asyncio.run(main())
    assert [id_.partition("-")[0] for id_ in taken] == ["s1"]
