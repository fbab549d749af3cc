"""The client names what another server says."""

import traceback

import pytest

from client.aws.test_credential_outages import Cloud
from trinamo.client import DynamoError, connect


async def test_the_traceback_shows_the_address_and_text_of_another_server():
    class Firewall(Cloud):
        async def respond(self, request):
            return 403, "Blocked\nby rule 7"

    async with connect("http://127.0.0.1:1", environment=Firewall()) as db:
        with pytest.raises(DynamoError, match="HTTP status 403") as caught:
            await db.list_tables()
    shown = "".join(traceback.format_exception_only(caught.value))
    assert "http://127.0.0.1:1 or a proxy responded: Blocked by rule 7" in shown
