"""Answers small requests for one item by callbacks, while the task of their connection sleeps.

    received bytes -> RequestReader -> Admission -> fast path (`trinamo.gateway.fast_path`) -> Renderer -> socket

The task (`server.py`) is woken for everything else: another kind of request, an error, pipelining, a full socket, a stop. It
waits for the result of a request in flight, and finds it in `HttpConnection.result`.
"""

import functools
from collections.abc import Iterator
from typing import Final

import trio

from trinamo.gateway.connections import (
    IDLE,
    SENDING,
    Connection,
    ConnectionServer,
)
from trinamo.gateway.http.compression import COMPRESSED_SIZE_MIN
from trinamo.gateway.http.connection import ANSWERING, RECEIVING, HttpConnection, takes_gzip
from trinamo.gateway.http.protocol import (
    FAST_OPERATIONS,
    JSON_1_0,
    TARGETS,
    Admission,
    ApiRequest,
    Done,
    StartFast,
)
from trinamo.gateway.http.request_log import (
    RequestLog,
    Subject,
    subject_of,
)
from trinamo.gateway.http.responses import Renderer
from trinamo.gateway.memory_budget import (
    SMALL_SIZE,
    MemoryBudget,
    memory_of,
)
from trinamo.model.requests.errors import ApiError
from trinamo.world import Clock
from trinamo.world.stream import FeedingStream

_FAST_MEMORY: Final = {
    target: memory_of(operation.name, SMALL_SIZE)
    for target, operation in TARGETS.items()
    if operation.name in {*FAST_OPERATIONS, "ExecuteStatement"}
}


_Received = tuple[HttpConnection, FeedingStream, Done]
"""A connection that has received one request, and the function for its result."""
_Rendered = tuple[HttpConnection, FeedingStream, bytes]


class FastServer:
    """Serves the idle connections of an HTTP server."""

    def __init__(
        self,
        server: ConnectionServer[HttpConnection],
        start_fast: StartFast,
        *,
        clock: Clock,
        budget: MemoryBudget,
        admission: Admission,
        renderer: Renderer,
        request_log: RequestLog | None,
    ) -> None:
        self._server = server
        self._start_fast = start_fast
        self._clock = clock
        self._budget = budget
        self._admission = admission
        self._renderer = renderer
        self._request_log = request_log
        self._received: list[_Received] = []  # for the next call of `start_fast`
        self._unanswered = 0  # requests of the last call
        self._rendered: list[_Rendered] = []  # for the next call of `_send_all`

    async def serve(self, connection: HttpConnection, stream: FeedingStream) -> bool:
        """Sleep while the fast path answers requests, then finish what it has begun.

        Returns True if the caller must look at the reader again, and False if it must receive more bytes first.
        """
        done = functools.partial(self._on_result, connection, stream)
        try:
            await stream.feed(functools.partial(self._on_received, connection, stream, done))
        finally:
            connection.finished = None if connection.in_flight is None else trio.Event()
        if connection.finished is not None:
            await connection.finished.wait()
            connection.finished = None
        if connection.unsent:
            await stream.send_all(connection.unsent)
            connection.unsent = b""
            self._become_idle(connection)
            return True
        reader = connection.reader
        return bool(reader.requests) or reader.partial or reader.refusal is not None

    def _on_received(
        self, connection: HttpConnection, stream: FeedingStream, done: Done, received: bytes
    ) -> None:
        """Parse received bytes. Wake the task unless they are one request, or the beginning of a small one."""
        reader = connection.reader
        reader.receive(received)
        if reader.refusal is None and connection.in_flight is None:
            if not reader.partial:
                if len(reader.requests) == 1:
                    self._received.append((connection, stream, done))
                    if len(self._received) == 1:
                        stream.defer(self._begin_all, self._received)
                    return
            elif not reader.requests and reader.has_plain_head and reader.body_size <= SMALL_SIZE:
                if connection.phase is IDLE:  # boto3 sends head and body separately
                    connection.phase, connection.since = RECEIVING, self._server.now
                return
        stream.wake_receiver()

    def _begin_all(self, received: list[_Received]) -> None:
        """Begin the requests of all connections that were ready together. Their writes share log entries and frames."""
        self._received, self._unanswered = [], 0
        try:
            self._start_fast(self._admit_each(received))
        except Exception as error:  # noqa: BLE001 - a bug: it is not known which of the requests will get a result
            self._server.report(error)
            for connection, _, _ in received:
                connection.cancel()

    def _admit_each(self, received: list[_Received]) -> Iterator[tuple[ApiRequest, Done]]:
        """Yield the requests for the fast path, and wake the tasks of the others.

        Each body is decoded when the one before was used. So it reuses memory that is in the processor's cache.
        """
        now = self._clock.monotonic()
        for connection, stream, done in received:
            try:
                request = self._admit(connection, now)
            except Exception as error:  # noqa: BLE001 - it ends this connection, not the others
                stream.fail_feed(error)
                continue
            if request is None:
                stream.wake_receiver()
            else:
                self._unanswered += 1
                yield request, done

    def _admit(self, connection: HttpConnection, now: float) -> ApiRequest | None:
        """Return the request of a connection if the fast path may perform it."""
        connection.phase = ANSWERING
        request = connection.reader.requests[0]
        layout, headers = request.layout, request.headers
        memory = _FAST_MEMORY.get(headers.get(layout.amz_target, b""))
        is_plain = (
            layout.is_plain
            and request.keep_alive
            and request.url == b"/"
            and headers.get(layout.content_type) == JSON_1_0
        )
        if memory is not None and is_plain and len(request.body) <= SMALL_SIZE:
            connection.started = now
            admitted = self._admission.admit(request, JSON_1_0)
            if type(admitted) is ApiRequest and self._budget.acquire_nowait(memory):
                connection.held += memory
                connection.in_flight = subject_of(admitted), admitted
                return admitted
        return None

    def _on_result(
        self, connection: HttpConnection, stream: FeedingStream, result: bytes | ApiError | None
    ) -> None:
        """Send a result of the fast path, or leave the request to the task."""
        assert connection.in_flight is not None
        (subject, performed), connection.in_flight = connection.in_flight, None
        connection.receipt, connection.sandbox_name = performed.receipt, performed.sandbox_name
        self._unanswered -= 1
        try:
            if connection.finished is not None:
                connection.result = result
                connection.finished.set()
            elif type(result) is not bytes or not self._send_result(connection, stream, subject, result):
                connection.result = result
                stream.wake_receiver()
        except Exception as error:  # noqa: BLE001 - it ends this connection, and must not reach the replica
            self._server.report(error)
            connection.cancel()

    def _send_result(
        self, connection: HttpConnection, stream: FeedingStream, subject: Subject, body: bytes
    ) -> bool:
        """Send the response to the only request of a connection. Returns False if the connection's task must do that."""
        requests, started = connection.reader.requests, connection.started
        assert started is not None
        if (
            self._server.stopping
            or len(requests) > 1
            or (len(body) >= COMPRESSED_SIZE_MIN and takes_gzip(requests[0]))
        ):
            return False
        request, connection.started = requests.pop(), None
        if self._request_log is not None:
            caller = request.layout.caller and request.headers[request.layout.caller]
            self._request_log.add(
                started,
                subject,
                request.body,
                body,
                (),
                connection.receipt,
                "",
                caller,
                connection.sandbox_name,
            )
        self._server.requests += 1
        rendered = self._rendered
        rendered.append((connection, stream, self._renderer.render(200, JSON_1_0, body, True)))
        if self._unanswered <= 0:
            self._send_all(rendered)  # at once, because a leader applies its writes next
        elif len(rendered) == 1:
            stream.defer(self._send_all, rendered)  # in case other results take longer
        return True

    def _send_all(self, rendered: list[_Rendered]) -> None:
        """Send and remove responses. This is a stage of its own, because a send evicts other code from the processor's caches."""
        for connection, stream, response in rendered:
            try:
                sent = stream.send_nowait(response)
                if sent == len(response):
                    self._become_idle(connection)
                else:
                    self._leave_rest(connection, stream, response[sent:])
            except Exception as error:  # noqa: BLE001 - it ends this connection, not the others
                self._server.report(error)
                connection.cancel()
        rendered.clear()

    def _leave_rest(self, connection: HttpConnection, stream: FeedingStream, rest: bytes) -> None:
        """Let the task send the end of a response."""
        connection.unsent, connection.phase, connection.since = rest, SENDING, self._server.now
        self._server.release_memory(connection, connection.held - len(rest))
        stream.wake_receiver()

    def _become_idle(self, connection: Connection) -> None:
        self._budget.release(connection.held)
        connection.phase, connection.since, connection.held = IDLE, self._server.now, 0
