"""The state of an HTTP connection, which its task (`server.py`) and the callbacks of the fast path (`fast_server.py`) share."""

from typing import Final

import attrs
import trio

from trinamo.gateway.connections import (
    Connection,
    Phase,
)
from trinamo.gateway.http.compression import accepts_gzip
from trinamo.gateway.http.protocol import ApiRequest, Receipt
from trinamo.gateway.http.request_log import (
    Subject,
)
from trinamo.gateway.http.requests import HttpRequest, RequestReader
from trinamo.model.requests.errors import ApiError

# From the first to the last byte of a request: 16 MB at 280 KB/s.
RECEIVING: Final = Phase("receiving", 60.0, 5.0, is_replaceable=True)
ANSWERING: Final = Phase("answering", float("inf"))


@attrs.define(eq=False)
class HttpConnection(Connection):
    """A connection, its received requests, and what the fast path has done with the first of them."""

    reader: RequestReader = attrs.Factory(RequestReader)
    started: float | None = None
    """When the fast path began the request, and those that arrived with it."""
    in_flight: tuple[Subject, ApiRequest] | None = None
    """What the request log needs of the request, while the fast path performs it."""
    finished: trio.Event | None = None
    """Set when the request in flight has its result. It exists only if the connection's task was woken before that."""
    result: bytes | ApiError | None = None
    """The result of the fast path, if it was not sent."""
    receipt: Receipt | None = None
    """What the request with that result has consumed."""
    sandbox_name: str | None = None
    """The sandbox of that request."""
    unsent: bytes = b""
    """The end of a response that did not fit into the socket's buffer."""


def takes_gzip(request: HttpRequest) -> bool:
    """Whether the response to a request may be compressed."""
    return accepts_gzip(request.headers.get(request.layout.accept_encoding, b""))
