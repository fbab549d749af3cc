"""Malformed input ends its own connection, and nothing else."""

import re
import socket

import cbor2
import pytest

from dynamodb.support.raw import SECONDS_MAX, dial, read_to_end
from dynamodb.support.server import Server
from trinamo.wire.calls import CALLS_VERSION, FROM_SERVICES, Farewell, Hello, MessageReader
from trinamo.wire.frame import encode_frame
from trinamo.wire.message import to_wire

SHAREABLE, REFERENCE = 28, 29  # CBOR tags with which a value can contain itself
HELLO = to_wire(Hello(CALLS_VERSION, "key", "us-east-1"))


def dial_calls(server: Server) -> socket.socket:
    """Connect to the TCP port for calls."""
    found = re.search(r"tcp://([^:]+):(\d+)", server.ready_line)
    assert found is not None
    return socket.create_connection((found[1], int(found[2])), timeout=SECONDS_MAX)


def cyclic() -> bytes:
    """An array that contains itself."""
    return b"\xd8\x1c\x82\x6acall.hello\xd8\x1d\x00"


@pytest.mark.slow
def test_a_content_length_of_thousands_of_digits_is_refused(attacked: Server) -> None:
    with dial(attacked.url) as connection:
        connection.sendall(b"POST / HTTP/1.1\r\nContent-Length: " + b"0" * 5_000 + b"5\r\n\r\n")
        connection.shutdown(socket.SHUT_WR)
        assert read_to_end(connection).startswith(b"HTTP/1.1 413 ")


@pytest.mark.parametrize(
    "payload",
    [
        cbor2.dumps([["call.hello", 10**400, "key", ""]]),
        cbor2.dumps([["call.hello", 10**5_000, "key", ""]]),
        cbor2.dumps([["call.hello", CALLS_VERSION, 10**5_000, ""]]),
        b"\x81" + cyclic(),
        cyclic(),
        b"\x81" * 8_000 + b"\x80",
        cbor2.dumps([["call.hello", CALLS_VERSION, "key", "", ["nested"] * 1_000]]),
        cbor2.dumps([["call.hello", CALLS_VERSION, "\n" * 4_000, "\n" * 4_000]]),
        cbor2.dumps([[]]),
        cbor2.dumps([["raft.vote"]]),
        cbor2.dumps({}),
    ],
    ids=["400 digits", "5000 digits", "digits as text", "cyclic message", "cyclic", "deep", "wide", "text", "empty", "node", "map"],
)  # fmt: skip
def test_an_invalid_message_before_the_greeting_gets_a_farewell(attacked: Server, payload: bytes) -> None:
    with dial_calls(attacked) as connection:
        connection.sendall(encode_frame(payload))
        connection.shutdown(socket.SHUT_WR)
        (farewell,) = MessageReader(FROM_SERVICES).feed(read_to_end(connection))
        assert isinstance(farewell, Farewell)
        assert len(farewell.reason) < 200
