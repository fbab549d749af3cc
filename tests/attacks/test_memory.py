"""Clients that send without end, or do not read, take a bounded part of the memory, and others are served meanwhile."""

import contextlib
import json
import select
import socket
from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from attacks.test_malformed import dial_calls
from dynamodb.support.raw import HEADERS, dial, send, target
from dynamodb.support.server import Server
from trinamo.wire.calls import CALLS_VERSION, Hello, OperationCall, encode_messages

pytestmark = pytest.mark.slow

BODY_SIZE = 16 << 20


def send_nowait(connections: list[socket.socket], data: bytes) -> None:
    """Send data on each connection until all is sent, or the server takes no more for a while."""
    rests = {connection: memoryview(data) for connection in connections}
    for connection in connections:
        connection.setblocking(False)
    while rests and select.select([], list(rests), [], 0.1)[1]:
        for connection, rest in list(rests.items()):
            with contextlib.suppress(BlockingIOError):
                rests[connection] = rest[connection.send(rest[:262_144]) :]
            if not rests[connection]:
                del rests[connection]


def put(server: Server, table: str, key: str, text: str) -> None:
    item = {"pk": {"S": key}, "x": {"S": text}}
    body = json.dumps({"TableName": table, "Item": item}).encode()
    assert send(server.url, body, target("PutItem")).status == 200


@pytest.mark.parametrize("encoding", ["Content-Length: 16777216", "Transfer-Encoding: chunked"])
def test_unfinished_bodies(attacked: Server, encoding: str) -> None:
    head = f"POST / HTTP/1.1\r\n{encoding}\r\n" + "".join(f"{n}: {v}\r\n" for n, v in HEADERS.items())
    chunk = b"FFFF00\r\n" if "chunked" in encoding else b""
    with ExitStack() as stack:
        connections = [stack.enter_context(dial(attacked.url)) for _ in range(60)]
        send_nowait(connections, head.encode() + b"\r\n" + chunk + b" " * (BODY_SIZE - 1024))
        assert send(attacked.url, b"{}", target("ListTables")).status == 200
    large = b"{" + b" " * (BODY_SIZE - 2) + b"}"
    assert send(attacked.url, large, target("ListTables")).status == 200


@pytest.fixture(scope="module")
def large_answers(attacked: Server) -> Iterator[dict[str, bytes]]:
    """Requests whose answers are large, by operation."""
    names = [str(number) for number in range(20)]
    create = {
        "TableName": "unread", "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    }  # fmt: skip
    assert send(attacked.url, json.dumps(create).encode(), target("CreateTable")).status == 200
    for number, name in enumerate(names):
        character = "x" if number > 2 else "\1"  # which takes six bytes in JSON
        put(attacked, "unread", name, 400_000 * character)
    keys = [{"pk": {"S": name}} for name in names]
    yield {
        "GetItem": json.dumps({"TableName": "unread", "Key": keys[0]}).encode(),
        "Scan": b'{"TableName": "unread"}',
        "BatchGetItem": json.dumps({"RequestItems": {"unread": {"Keys": keys}}}).encode(),
    }
    assert send(attacked.url, b'{"TableName": "unread"}', target("DeleteTable")).status == 200


@pytest.mark.parametrize("operation", ["GetItem", "Scan", "BatchGetItem"])
def test_answers_that_are_not_read(attacked: Server, large_answers: dict[str, bytes], operation: str) -> None:
    body = large_answers[operation]
    lines = "".join(f"{name}: {value}\r\n" for name, value in target(operation).items())
    request = f"POST / HTTP/1.1\r\n{lines}Content-Length: {len(body)}\r\n\r\n".encode() + body
    calls = encode_messages(
        [Hello(CALLS_VERSION, "", ""), *(OperationCall(n, operation, body) for n in range(100))]
    )
    with ExitStack() as stack:
        for _ in range(4):
            stack.enter_context(dial_calls(attacked)).sendall(calls)
        for _ in range(100):
            stack.enter_context(dial(attacked.url)).sendall(request)
        for _ in range(50):
            assert send(attacked.url, b"{}", target("ListTables")).status == 200
