"""The client names what DynamoDB ignores, and what another server says."""

import traceback

import pytest

from client.test_credential_outages import Cloud
from trinamo.client import DynamoError, connect
from trinamo.client.codec import losses


async def test_each_ignored_keyword_is_logged_once(thread_cluster, caplog):
    thread_cluster.reset()
    losses.report.cache_clear()
    async with connect(thread_cluster) as db:
        await db.table("rooms").create({"id": "S"}, tags=[])
        await db.table("rooms").alter(DeletionProtectionEnabled=False, stream="new")
        for _ in range(2):
            await db.scan(TableName="rooms", consistent=True, NewerOption=1)
    assert [line.partition(",")[0] for line in caplog.messages] == [
        "CreateTable has no parameter tags",
        "UpdateTable has no parameter stream",
        "Scan has no parameter consistent",
    ]


async def test_the_traceback_shows_the_address_and_text_of_another_server():
    class Firewall(Cloud):
        async def respond(self, request):
            return 403, "Blocked\nby rule 7"

    async with connect("http://127.0.0.1:1", environment=Firewall()) as db:
        with pytest.raises(DynamoError, match="HTTP status 403") as caught:
            await db.list_tables()
    shown = "".join(traceback.format_exception_only(caught.value))
    assert "http://127.0.0.1:1 or a proxy responded: Blocked by rule 7" in shown
