"""The load generator: pre-rendered requests over kept-alive connections, as cheaply as Python can.

It runs as a process of its own (`python -m trinamo.selfcheck.bench.harness.generator`, a `Load` as JSON on stdin, a `Sample` on
stdout). Each connection has at most one request in flight, as with the SDKs. An answer that is not a 200 of at least the
expected size is an error. Errors are counted, and the first one is quoted.

1. In a closed loop, a connection sends its next request when it has an answer. A latency begins when the request is written.
2. In an open loop, requests are due at a fixed rate, whatever the server does. A latency begins when the request is due, also
   if it must wait for a free connection or for this process. So a pause of the server counts for every request that it delays.
"""

import gc
import itertools
import json
import math
import os
import select
import socket
import sys
import time
from collections import deque
from collections.abc import Iterable, Iterator

import attrs

from trinamo.selfcheck.bench.harness import payload

RECEIVE_SIZE = 65536
# With this header a server announces that it answers no more requests on the connection.
CLOSING = b"\r\nConnection: close\r\n"
# A server that says nothing for so long is not coming back.
SILENCE_SECONDS_MAX = 10.0
# Each request once: a hundred thousand items are put in this time at a few hundred a second.
LAP_SECONDS_MAX = 300.0
# More lost connections than this are no accident: the measurement ends.
LOST_MAX = 100
# An open loop ends so long after its last request was due. Requests without an answer count with the time that they have waited.
OVERDUE_SECONDS_MAX = 0.5


@attrs.frozen
class Load:
    """What to send. Without `seconds` each request is sent once; with it, they are repeated for so long."""

    host: str
    port: int
    operation: str
    connections: int
    seconds: float | None = None
    items: int = payload.KEYS
    orders: int = payload.ORDERS
    rate: float | None = None
    """The requests per second of an open loop, which needs `seconds`. None means a closed loop."""

    @property
    def address(self) -> str:
        return f"{self.host}:{self.port}"


@attrs.frozen
class Sample:
    """What came back. Errors do not count for rates and latencies."""

    requests: int
    seconds: float
    p50_ms: float
    p99_ms: float
    errors: int
    first_error: str
    generator_seconds: float
    """The CPU time of the load generator."""

    @property
    def rate(self) -> float:
        return self.requests / self.seconds


class Answerless(Exception):
    """The server closes connections or keeps silent; nothing can be measured."""


@attrs.define
class Connections:
    """Sockets by file descriptor, and what has come back on them so far."""

    address: tuple[str, int]
    requests: Iterator[bytes]
    body_size_min: int
    # Named only when it is used: `trinamo --help` imports this module, also on systems without epoll.
    poll: "select.epoll" = attrs.field(factory=lambda: select.epoll())
    sockets: dict[int, socket.socket] = attrs.field(factory=dict)
    free: deque[int] = attrs.field(factory=deque)
    sent: dict[int, float] = attrs.field(factory=dict)
    """When the latency of each request in flight began."""
    partial: dict[int, bytes] = attrs.field(factory=dict)
    latencies: list[float] = attrs.field(factory=list)
    length_name: bytes = b"ontent-Length: "
    lost: int = 0
    errors: int = 0
    first_error: str = ""

    def open(self, count: int) -> None:
        for _ in range(count):
            self.open_one()

    def open_one(self) -> None:
        connection = socket.create_connection(self.address, timeout=SILENCE_SECONDS_MAX)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sockets[connection.fileno()] = connection
        self.poll.register(connection, select.EPOLLIN)
        self.free.append(connection.fileno())

    def send(self, request: bytes, due: float) -> None:
        fd = self.free.popleft()
        self.sent[fd] = due
        written = os.write(fd, request)
        if written < len(request):
            self.sockets[fd].sendall(request[written:])

    def forget(self, fd: int) -> None:
        self.poll.unregister(fd)
        self.partial.pop(fd, None)
        if self.sent.pop(fd, None) is None:
            self.free.remove(fd)
        self.sockets.pop(fd).close()

    def close(self) -> None:
        for fd in list(self.sockets):
            self.forget(fd)
        self.poll.close()

    def run_closed_loop(self, deadline: float) -> None:
        """Keep all connections busy until `deadline`, or until all requests are answered."""
        self.send_to_all()
        while self.sent and time.perf_counter() < deadline:
            ready = self.poll.poll(SILENCE_SECONDS_MAX)
            if not ready:
                raise Answerless(f"no response within {SILENCE_SECONDS_MAX:.0f} s")
            for fd, _ in ready:
                self.receive(fd)
                self.send_to_all()

    def send_to_all(self) -> None:
        while self.free and (request := next(self.requests, None)) is not None:
            self.send(request, time.perf_counter())

    def run_open_loop(self, schedule: Iterator[float], deadline: float) -> list[float]:
        """Send a request at each of these times. Return how long those have waited that have no answer at `deadline`."""
        due = next(schedule, deadline)
        while (due < deadline or self.sent) and (now := time.perf_counter()) < deadline:
            while self.free and due <= now:
                self.send(next(self.requests), due)
                due = next(schedule, deadline)
            until = due if self.free else deadline
            # epoll would round the time up to milliseconds.
            if select.select([self.poll], [], [], max(0.0, until - time.perf_counter()))[0]:
                for fd, _ in self.poll.poll(0):
                    self.receive(fd)
        return [deadline - each for each in (*self.sent.values(), due, *schedule) if each < deadline]

    def receive(self, fd: int) -> None:
        """Read from a connection. If its answer is complete, count it."""
        try:
            answer = os.read(fd, RECEIVE_SIZE)
        except ConnectionResetError:
            answer = b""
        if not answer or fd not in self.sent:
            self.replace_lost(fd)
            return
        answer = self.partial.pop(fd, b"") + answer
        size = self.body_size(answer)
        if size < 0:
            self.partial[fd] = answer
            return
        latency = time.perf_counter() - self.sent.pop(fd)
        self.free.append(fd)
        if answer[9:12] == b"200" and size >= self.body_size_min:
            self.latencies.append(latency)
        else:
            self.count_error(answer)
        if CLOSING in answer:
            self.forget(fd)
            self.open_one()

    def body_size(self, answer: bytes) -> int:
        """The size of the body, or -1 while there is more to come."""
        start = answer.find(self.length_name)
        head_size = answer.find(b"\r\n\r\n") + 4
        if head_size < 4:
            return -1
        if start < 0:
            return self.odd_body_size(answer, head_size)
        size = int(answer[start + 15 : answer.index(b"\r", start)])
        return size if len(answer) >= head_size + size else -1

    def odd_body_size(self, answer: bytes, head_size: int) -> int:
        """Content-Length in another spelling, which is then looked for first, or a chunked body."""
        head = answer[:head_size]
        start = head.lower().find(b"\r\ncontent-length: ")
        if start >= 0:
            self.length_name = head[start + 3 : start + 18]
            return self.body_size(answer)
        if b"chunked" in head.lower():
            return len(answer) - head_size if answer.endswith(b"0\r\n\r\n") else -1
        raise Answerless(f"a response without Content-Length: {head!r}")

    def count_error(self, answer: bytes) -> None:
        self.errors += 1
        if not self.first_error:
            head, _, body = answer.partition(b"\r\n\r\n")
            status = head.partition(b"\r\n")[0]
            self.first_error = f"{status.decode(errors='replace')}: {body[:200].decode(errors='replace')}"

    def replace_lost(self, fd: int) -> None:
        self.forget(fd)
        self.errors += 1
        self.lost += 1
        self.first_error = self.first_error or "connection closed by the server"
        if self.lost > LOST_MAX:
            raise Answerless("the server keeps closing connections")
        self.open_one()


def with_new_tokens(requests: Iterable[bytes]) -> Iterator[bytes]:
    """Give each request a token of its own."""
    placeholder, run = payload.TOKEN.encode(), payload.token_prefix()
    for number, request in enumerate(requests):
        yield request.replace(placeholder, f"{run}{number % 10**7:07d}".encode())


def generate(load: Load) -> Sample:
    """Apply a load and measure it."""
    rendered = payload.requests(load.operation, load.address, load.items, load.orders)
    requests: Iterable[bytes] = rendered if load.seconds is None else itertools.cycle(rendered)
    if payload.TOKEN.encode() in rendered[0]:
        requests = with_new_tokens(requests)
    connections = Connections(
        address=(load.host, load.port),
        requests=iter(requests),
        body_size_min=payload.answer_size_min(load.operation),
    )
    gc.disable()
    try:
        connections.open(load.connections)
        return measure(connections, load)
    finally:
        connections.close()


def measure(connections: Connections, load: Load) -> Sample:
    start, start_cpu = time.perf_counter(), time.process_time()
    unanswered: list[float] = []
    if load.rate is None:
        connections.run_closed_loop(start + (load.seconds or LAP_SECONDS_MAX))
    else:
        assert load.seconds is not None
        count = math.ceil(load.rate * load.seconds)
        due = (start + number / load.rate for number in range(1, count + 1))
        unanswered = connections.run_open_loop(due, start + count / load.rate + OVERDUE_SECONDS_MAX)
    seconds = time.perf_counter() - start
    if load.seconds is None and connections.sent:
        raise Answerless(f"not all requests received a response within {LAP_SECONDS_MAX:.0f} s")
    latencies = sorted(connections.latencies + unanswered)
    return Sample(
        requests=len(connections.latencies),
        seconds=seconds,
        p50_ms=percentile_ms(latencies, 0.50),
        p99_ms=percentile_ms(latencies, 0.99),
        errors=connections.errors,
        first_error=connections.first_error,
        generator_seconds=time.process_time() - start_cpu,
    )


def percentile_ms(ordered: list[float], share: float) -> float:
    """The latency that `share` of the requests did not exceed."""
    if not ordered:
        return 0.0
    return ordered[min(len(ordered) - 1, int(len(ordered) * share))] * 1000


def main() -> int:
    load = Load(**json.load(sys.stdin))
    try:
        sample = generate(load)
    except (Answerless, OSError) as error:
        print(error, file=sys.stderr)
        return 1
    json.dump(attrs.asdict(sample), sys.stdout)
    return 0


if __name__ == "__main__":
    sys.exit(main())
