"""The least that a Python server must do for a trade: `python -m trinamo.selfcheck.bench.harness.bare_server`.

It parses HTTP and JSON, and writes three rows to each of three RocksDB stores in memory: the item, its record in the change
feed, and its entry in the GSI. It has no Trio, Raft or validation, and it cannot read. So it is a limit, not a database.

It listens on a free port of loopback, and prints its URL when it is ready.
"""

import gc
import select
import socket
import zlib
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

import httptools
import orjson

from trinamo.lsm.rocks import RocksEngine
from trinamo.server.launch.serve import COLLECTOR_THRESHOLDS
from trinamo.world.storage import DATA

REPLICAS: Final = 3
BACKLOG: Final = 1024  # the most connections that a benchmark opens
EVENTS_PER_PASS: Final = 32
RECEIVE_SIZE: Final = 65536

Row = tuple[bytes, bytes]

# The headers are those of DynamoDB, whose request IDs have 52 characters.
_RESPONSE: Final = (
    b"HTTP/1.1 %b\r\nContent-Type: application/x-amz-json-1.0\r\nContent-Length: 2\r\n"
    b"x-amzn-RequestId: %052d\r\nx-amz-crc32: %d\r\n\r\n{}"
)


def rows_of_trade(body: bytes, sequence_number: int) -> tuple[Row, Row, Row]:
    """Return the item, the feed record and the index entry for the body of a PutItem."""
    item = orjson.loads(body)["Item"]
    encoded = b"%b" % orjson.dumps(item)  # a copy frees orjson's oversized buffer
    user, at, ticker = item["user"]["S"].encode(), item["at"]["N"].encode(), item["ticker"]["S"].encode()
    key = b"%b%b\0%b" % (zlib.crc32(user).to_bytes(4), user, at)
    return (
        (b"i" + key, encoded),
        (b"f" + sequence_number.to_bytes(8), key + encoded),
        (b"x%b\0%b\0%b" % (ticker, at, key), encoded),
    )


class Connection:
    """Parses the requests of one socket, and appends each complete one to `requests`."""

    def __init__(self, peer: socket.socket, requests: list[tuple[socket.socket, bytes]]) -> None:
        self.peer = peer
        self._requests = requests
        self._headers: dict[bytes, bytes] = {}
        self._chunks: list[bytes] = []
        # The parser calls these built-in methods without a Python frame.
        self.on_header = self._headers.setdefault
        self.on_body = self._chunks.append
        self._parser = httptools.HttpRequestParser(self)

    def on_message_complete(self) -> None:
        self._requests.append((self.peer, b"".join(self._chunks)))
        self._chunks.clear()
        self._headers.clear()

    def receive(self) -> bool:
        """Parse what has arrived, and return whether the connection is still usable."""
        try:
            received = self.peer.recv(RECEIVE_SIZE)
            self._parser.feed_data(received)
        except OSError, httptools.HttpParserError:
            return False
        return bool(received)


class BareServer:
    """Serves the connections of a listener in passes. The trades of one pass share one batch in each store."""

    def __init__(self, listener: socket.socket, stores: Sequence[RocksEngine]) -> None:
        self._listener = listener
        self._stores = stores
        self._connections: dict[int, Connection] = {}
        self._requests: list[tuple[socket.socket, bytes]] = []
        self._sequence_number = 0
        self._poll = select.epoll()
        self._poll.register(listener, select.EPOLLIN)

    def run_pass(self) -> None:
        """Wait until a socket is ready. Then read all ready sockets, store their trades, and respond."""
        for descriptor, _ in self._poll.poll(-1, EVENTS_PER_PASS):
            connection = self._connections.get(descriptor)
            if connection is None:
                self._accept()
            elif not connection.receive():
                self._connections.pop(descriptor).peer.close()
        if self._requests:
            self._respond()

    def close(self) -> None:
        for connection in self._connections.values():
            connection.peer.close()
        self._poll.close()

    def _accept(self) -> None:
        peer, _ = self._listener.accept()
        peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._connections[peer.fileno()] = Connection(peer, self._requests)
        self._poll.register(peer, select.EPOLLIN)

    def _respond(self) -> None:
        rows: list[Row] = []
        responses: list[tuple[socket.socket, bytes]] = []
        for peer, body in self._requests:
            self._sequence_number += 1
            status = b"200 OK"
            try:
                rows += rows_of_trade(body, self._sequence_number)
            except LookupError, TypeError, ValueError:  # the request is not a trade
                status = b"400 Bad Request"
            responses.append((peer, _RESPONSE % (status, self._sequence_number, zlib.crc32(b"{}"))))
        self._requests.clear()
        self._write(rows)
        for peer, response in responses:
            with suppress(OSError):  # a load ends by closing its connections
                peer.sendall(response)

    def _write(self, rows: Sequence[Row]) -> None:
        for store in self._stores:
            batch = store.batch(DATA)
            for key, value in rows:
                batch.put(key, value)
            store.write(batch)


def main() -> None:
    listener = socket.create_server(("127.0.0.1", 0), backlog=BACKLOG)
    server = BareServer(listener, [RocksEngine(None) for _ in range(REPLICAS)])
    gc.freeze()  # the collector has the same settings as in `trinamo dev`
    gc.set_threshold(*COLLECTOR_THRESHOLDS)
    print(f"http://127.0.0.1:{listener.getsockname()[1]}", flush=True)
    while True:
        server.run_pass()


if __name__ == "__main__":
    main()
