"""A stranger on the port of a node learns nothing and changes nothing."""

import contextlib
import socket
from pathlib import Path

import cbor2
import pytest

from dynamodb.support.raw import SECONDS_MAX, read_to_end
from dynamodb.support.server import Server
from trinamo.actor.peers import PROTOCOL_VERSION
from trinamo.node.node import CLUSTER_ID
from trinamo.wire import encode_frame

LISTENING = "0A"


def node_ports(server: Server) -> list[int]:
    """Return the ports of the nodes: those on which the process listens and that it does not announce."""
    process = Path(f"/proc/{server.process.pid}")
    if not process.exists():
        pytest.skip("ports are read from /proc")
    inodes = {str(link.readlink()) for link in (process / "fd").iterdir() if link.is_symlink()}
    rows = [line.split() for line in (process / "net/tcp").read_text().splitlines()[1:]]
    ports = {
        int(row[1].partition(":")[2], 16)
        for row in rows
        if row[3] == LISTENING and f"socket:[{row[9]}]" in inodes
    }
    return sorted(port for port in ports if f":{port}" not in server.ready_line)


def test_a_stranger_cannot_pass_for_a_node(attacked: Server) -> None:
    ports = node_ports(attacked)
    assert len(ports) == 1
    greeting = encode_frame(cbor2.dumps(["trinamo", PROTOCOL_VERSION, CLUSTER_ID, "n2"]))
    request = encode_frame(cbor2.dumps([1, [[1, 0, 1, ["partition.read"]]]]))
    for port in ports:
        with socket.create_connection(("127.0.0.1", port), timeout=SECONDS_MAX) as connection:
            connection.sendall(greeting + request)
            with contextlib.suppress(ConnectionResetError):  # the node did not read all of this
                assert read_to_end(connection) == b""
