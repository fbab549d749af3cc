"""Writes on a small simulated disk whose flushes are late."""

import pytest
import trio

from sim.test_server_start import NODES, three_nodes
from trinamo.model.requests.errors import ApiError
from trinamo.sim.world.deterministic import run_deterministically

pytestmark = pytest.mark.slow

SPARE = 4 << 20
TABLE = {
    "TableName": "large",
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
}


def test_what_is_accepted_during_a_burst_fits_on_the_disk():
    run_deterministically("burst", burst)


async def burst():
    cluster, accepted = three_nodes(), []

    async def write(writer):
        with pytest.raises(ApiError, match="The disk is almost full"):  # noqa: PT012 - one of them is refused
            for number in range(100):
                item = {"pk": {"S": f"{writer} {number}"}, "v": {"S": "x" * 20_000}}
                await cluster.perform(NODES[writer % 3], "PutItem", {"TableName": "large", "Item": item})
                accepted.append(item)

    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        await cluster.perform(NODES[0], "CreateTable", TABLE)
        async with trio.open_nursery() as writers:
            for writer in range(24):
                writers.start_soon(write, writer)
            excess = await cluster.small_disk.shrink(SPARE, seconds=2.0)
        assert excess == 0
        assert 6 * 20_000 * len(accepted) > SPARE / 2, "writes are not refused much too early"
        nursery.cancel_scope.cancel()
