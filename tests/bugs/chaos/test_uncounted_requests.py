"""The requests of repeats are no usage, but are otherwise like those of the test."""

import pytest

import trinamo.testing
from trinamo.client import connect
from trinamo.model.requests.errors import ApiError
from trinamo.server.calls import call
from trinamo.server.repeats.sessions import uncounted


async def test_a_repeat_is_throttled(autojump_clock):
    async with trinamo.testing.cluster(throttling=True) as cluster, connect(cluster) as db:
        await db.call(
            "CreateTable",
            {
                "TableName": "ships",
                "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
                "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                "ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1},
            },
        )
        server = cluster._cluster
        handle, sender = uncounted(server.layers.engine), (server.account, server.config.region)

        async def fill():
            for _ in range(5):
                put = {"TableName": "ships", "Item": {"id": {"S": "a"}, "log": {"S": "x" * 200_000}}}
                await call(handle, "PutItem", put, sender, background=False)

        with pytest.raises(ApiError, match="provisioned throughput"):
            await fill()
