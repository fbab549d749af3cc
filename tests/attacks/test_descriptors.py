"""Connections without end leave enough file descriptors for the database and for new clients."""

import json
from contextlib import ExitStack
from pathlib import Path

import pytest

from dynamodb.support.clients import connect, create_table
from dynamodb.support.raw import dial, send, target
from dynamodb.support.server import serving

DESCRIPTORS = 128


@pytest.mark.slow
def test_more_connections_than_descriptors(tmp_path: Path) -> None:
    with serving("--data", str(tmp_path / "data"), descriptors=DESCRIPTORS) as server, ExitStack() as stack:
        client = connect(server.url)
        create_table(client, "kept", None)
        for _ in range(DESCRIPTORS):
            stack.enter_context(dial(server.url))
            stack.enter_context(dial(server.url)).sendall(b"POST / HTTP/1.1\r\n")
        for number in range(10):
            item = {"TableName": "kept", "Item": {"pk": {"S": str(number)}}}
            assert send(server.url, json.dumps(item).encode(), target("PutItem")).status == 200
        assert client.scan(TableName="kept")["Count"] == 10
        assert server.stop() == 0
        assert server.complaints() == ""
