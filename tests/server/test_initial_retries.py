"""On a busy machine, an election can fail a request of `--init`."""

import pytest

from dynamodb.support.backing_up import database
from server.test_sandboxes import INITIAL, Client
from trinamo.server.init.loader import InitialLoader


@pytest.mark.parametrize("verb", ["fail_before", "lost_answer"])
async def test_server_errors_are_retried_and_an_existing_table_is_not_filled(autojump_clock, verb):
    async def load():
        for operation in "CreateTable", "BatchWriteItem":
            db.cluster.faults.add(verb, operation=operation, count=1)
        return await InitialLoader(db.cluster.handle, db.cluster.clock, "us-east-1", retries=2).load(INITIAL)

    async with database() as db:
        assert await load() == ["created table notes in us-east-1 with 1 item"]
        assert await Client(db.cluster).notes() == ["initial"]
        await db.DeleteItem(TableName="notes", Key={"pk": {"S": "initial"}})
        assert await load() == ["table notes exists in us-east-1, and is not changed"]
        assert await Client(db.cluster).notes() == []
