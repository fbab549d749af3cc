"""One HTTP request and its answer, passed between two threads without a socket."""

import socket
import threading
from collections.abc import Mapping
from typing import NamedTuple


class Answer(NamedTuple):
    """An HTTP response. The names of its headers are in lower case."""

    status: int
    headers: dict[str, str]
    body: bytes


class Exchange:
    """The sending thread calls `wait`, and the server's thread `end`."""

    def __init__(self, request: bytes) -> None:
        self.request = request
        self._response: bytes | None = None
        self._pending = threading.Lock()  # held until the end; it wakes a thread faster than an Event
        self._pending.acquire()

    def wait(self, timeout: float | None) -> Answer:
        """Return the answer. After a `TimeoutError` the server still performs the request, as it does over TCP."""
        if not self._pending.acquire(timeout=-1 if timeout is None else timeout):
            raise TimeoutError(f"the cluster did not respond within {timeout} seconds")
        if self._response is None:
            raise ConnectionResetError("the cluster closed the connection without a response")
        return _parse_response(self._response)

    def end(self, response: bytes | None) -> None:
        """Wake the sender. None means that the connection was closed without a response."""
        self._response = response
        self._pending.release()


def render_request(method: str, target: str, headers: Mapping[str, str], body: bytes, host: str) -> bytes:
    """Return the bytes of a request. `host` is for one without that header. Raises `ValueError` for a line break."""
    names = {name.lower(): name for name in headers}
    # The body is sent whole, so our own Content-Length replaces these two headers.
    framing = names.get("content-length"), names.get("transfer-encoding")
    lines = [f"{method} {target} HTTP/1.1", f"Content-Length: {len(body)}"]
    if "host" not in names:
        lines.append(f"Host: {host}")
    lines += [f"{name}: {value}" for name, value in headers.items() if name not in framing]
    head = "\r\n".join(lines)
    # Any further CR or LF comes from one of the values.
    if not head.count("\n") == head.count("\r") == len(lines) - 1:
        raise ValueError("the method, target or a header of the request contains a line break")
    return b"%b\r\n\r\n%b" % (head.encode("latin-1"), body)


def send_over_tcp(address: str, method: str, request: bytes, timeout: float | None) -> Answer:
    """Send a rendered request to `host:port`, with the results and errors of `Exchange.wait`."""
    from http.client import HTTPResponse

    host, _, port = address.rpartition(":")
    with socket.create_connection((host.strip("[]"), int(port)), timeout) as connection:
        connection.sendall(request)
        with HTTPResponse(connection, method=method) as response:
            response.begin()
            headers = {name.lower(): value for name, value in response.getheaders()}
            return Answer(response.status, headers, response.read())


def _parse_response(response: bytes) -> Answer:
    head, _, body = response.partition(b"\r\n\r\n")
    status_line, *lines = head.decode("latin-1").split("\r\n")
    fields = (line.partition(":") for line in lines)
    return Answer(
        int(status_line.split()[1]), {name.lower(): value.strip() for name, _, value in fields}, body
    )
