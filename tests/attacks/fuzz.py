"""`python -m attacks.fuzz [--count N] [--jobs N]`: sends mutated requests, calls and messages to the code that reads them.

Most run in this process, over streams that never wait, so a case takes some 100 µs. With `--sockets`, others go to servers in
processes of their own, which takes six times as long. So 10 million cases and 500,000 over sockets take about 20 minutes of CPU time.

With `--items`, requests for one item go to the fast path and to the general path, which must agree (`both_paths.py`). Such a case
takes about 15 ms.

Each case has a random generator of its own, and can be repeated alone: `--only KIND NUMBER`. A case fails if it raises an unexpected
exception. In this command, but not in tests, it also fails if it takes more than `SECONDS_MAX` of CPU time.
"""

import argparse
import contextlib
import gzip
import math
import random
import resource
import socket
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from typing import Any, Final
from urllib.parse import urlsplit

import cbor2
import orjson
import structlog
import trio
import trio.testing

from attacks.both_paths import open_both_paths
from attacks.conftest import peak_mb
from cluster.clusters import HERE
from dynamodb.fuzzing.fuzz import Fuzz, mutated_body
from dynamodb.support.raw import send, target
from dynamodb.support.server import serving
from gateway.http.raw_client import AUTHORIZATION, WALL_START, TrioClock, post
from gateway.http.test_control import Recorder
from trinamo.base import WireError
from trinamo.gateway.connections import ConnectionServer
from trinamo.gateway.control_router import ControlPolicy, ControlRouter
from trinamo.gateway.control_routes import ControlRequest, RouteTable
from trinamo.gateway.dispatcher import Dispatcher
from trinamo.gateway.http import Admission, ApiRequest, HttpServer
from trinamo.gateway.http.protocol import DYNAMODB, FAST_OPERATIONS
from trinamo.gateway.http.sigv4 import Credentials, Secret
from trinamo.gateway.tcp_port import CallServer
from trinamo.node import node as node  # so that the messages of all packages are known
from trinamo.wire import decode_payload, encode_frame, from_wire, to_wire
from trinamo.wire.calls import CALLS_VERSION, Hello, OperationCall, Proof
from trinamo.wire.message import _registry

SECONDS_MAX: Final = 0.5  # a request has at most 16 MB; far more than any case here should take
SECONDS_MAX_OVER_SOCKETS: Final = 30.0
BATCH: Final = 10_000
ITEMS_BATCH: Final = 1_000  # each has clusters of its own, whose logs grow because their time stands still
SOCKETS_BATCH: Final = 50_000  # each has a server of its own
ITEM_BODY_MAX: Final = 100_000  # far more than the fast path takes
KEYS: Final[Credentials] = {"AKIDEXAMPLE": Secret("secret")}

JSON_TYPE: Final = "Content-Type: application/json"
REQUESTS: Final = (
    post(),
    post(body=b'{"TableName": "orders", "Key": {"id": {"S": "a"}}}', headers=("Accept-Encoding: gzip",)),
    post(body=gzip.compress(b'{"TableName": "orders"}', mtime=0), headers=("Content-Encoding: gzip",)),
    post(headers=("Origin: http://localhost:3000", "Referer: http://localhost:3000/")),
    post(headers=("Connection: Upgrade", "Upgrade: h2c", "Expect: 100-continue")),
    post().replace(b"Content-Length: 2\r\n", b"Transfer-Encoding: chunked\r\n").replace(b"{}", b"2\r\n{}\r\n0\r\n\r\n"),
    post(authorization=None, url="/?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=a%2F20261123%2Fus-east-1"
         "%2Fdynamodb%2Faws4_request&X-Amz-Date=20261123T035700Z&X-Amz-SignedHeaders=host&X-Amz-Signature=0"),
    post(url="http://localhost:8000/", version="1.0"),
    b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
    b"OPTIONS / HTTP/1.1\r\nHost: [::1]:8000\r\nOrigin: http://[::1]\r\nAccess-Control-Request-Method: POST\r\n\r\n",
    b"GET /_trinamo/cluster HTTP/1.1\r\nHost: localhost:8000\r\n\r\n",
    b"DELETE /_trinamo/faults/f1 HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n\r\n",
    post(url="/_trinamo/reset", content_type="application/json", authorization="Bearer token"),
)  # fmt: skip
HTTP_TOKENS: Final = (
    b"\r\n", b"\r\n\r\n", b"\n", b"\0", b"\xff", b" ", b":", b",", b"/", b"?", b"%", b"%zz", b"[", b"]", b"http://[", b"*",
    b"0" * 5_000, b"9" * 30, b"-1", b"{", b"}", b"\"", b"[" * 2_000, b"Content-Length: 5\r\n",
    b"Content-Length: " + b"0" * 5_000 + b"5\r\n", b"Content-Length: 16777216\r\n",
    b"Transfer-Encoding: chunked\r\n", b"Content-Encoding: gzip\r\n", b"Expect: 100-continue\r\n", b"Connection: close\r\n",
    b"Host: \r\n", b"Origin: http://[\r\n", b"Date: x\r\n", b"Date: Mon, 99 Nov 2026 03:57:00 +9999\r\n", b"X-Amz-Date: \r\n",
    b"Authorization: AWS4-\r\n", b"Authorization: " + AUTHORIZATION.encode() + b"\r\n", b"HTTP/1.1", b"HTTP/9.9", b"CONNECT", b"HEAD",
)  # fmt: skip
ITEM_TARGETS: Final = tuple(f"{DYNAMODB}.{name}" for name in sorted(FAST_OPERATIONS))
ITEM_HEADERS: Final = (
    "Accept-Encoding: gzip",
    "Origin: http://localhost:3000",
    "Origin: http://example.com",
    "Expect: 100-continue",
)
HELLO: Final = to_wire(Hello(CALLS_VERSION, "AKIDEXAMPLE", "us-east-1", None))
CALLS: Final = (
    cbor2.dumps([HELLO]),
    cbor2.dumps(
        [
            HELLO,
            to_wire(OperationCall(1, "GetItem", b"{}")),
            to_wire(OperationCall(2, "PutItem", b'{"a": 1}')),
        ]
    ),
    cbor2.dumps([to_wire(Proof(bytes(32)))]),
)
CBOR_TOKENS: Final = (
    *(bytes([head]) for head in range(0x18, 0x100, 8)), b"\xd8\x1c", b"\xd8\x1d\x00", b"\xc2\x5a\x00\x00\x10\x00", b"\xfb" + b"\xff" * 8,
    b"\x1b" + b"\xff" * 8, b"\x3b" + b"\xff" * 8, b"\x9b" + b"\xff" * 8, b"\x5b" + b"\xff" * 8, b"\x81" * 500, b"\x80" * 500, b"\xf7",
)  # fmt: skip
SCALARS: Final = (
    None,
    True,
    False,
    0,
    1,
    -1,
    2**64 - 1,
    -(2**64),
    1.5,
    float("nan"),
    "",
    "n1",
    "\0",
    "x" * 100,
    b"",
    b"raw" * 9,
)


class Failed(Exception):
    """A case did what no input may cause."""


def below(rng: random.Random, end: int) -> int:
    """Return a number from 0 to `end` - 1. `randrange` and `choice` of the generator take several times as long."""
    return int(rng.random() * end)


def choice[T](rng: random.Random, options: Sequence[T]) -> T:
    return options[int(rng.random() * len(options))]


def mutate(rng: random.Random, data: bytes, tokens: Sequence[bytes]) -> bytes:
    """Return the data with up to four random changes."""
    for _ in range(below(rng, 5)):
        at = below(rng, len(data) + 1)
        if below(rng, 2):
            at = data.find(b"\n", at) + 1  # the next line, for headers
        end = min(len(data), at + choice(rng, (1, 1, 2, 8, 64)))
        match below(rng, 6):
            case 0:
                data = data[:at] + data[end:]
            case 1:
                data = data[:at] + choice(rng, tokens) + data[at:]
            case 2:
                data = data[:at] + choice(rng, tokens) + data[end:]
            case 3:
                data = data[:at] + data[at:end] * choice(rng, (2, 3, 100)) + data[end:]
            case 4:
                data = data[:at] + rng.randbytes(end - at) + data[end:]
            case 5:
                data = data[:at]
    return data


def http_case(rng: random.Random) -> bytes:
    """Return what a client sends to the HTTP port."""
    return b"".join(mutate(rng, choice(rng, REQUESTS), HTTP_TOKENS) for _ in range(choice(rng, (1, 1, 1, 2))))


def calls_case(rng: random.Random) -> bytes:
    """Return what a client sends to the TCP port."""
    payloads = [mutate(rng, choice(rng, CALLS), CBOR_TOKENS) for _ in range(choice(rng, (1, 2, 3)))]
    data = encode_frame(CALLS[0]) * below(rng, 2) + b"".join(map(encode_frame, payloads))
    return data if below(rng, 9) else mutate(rng, data, CBOR_TOKENS)


def items_case(rng: random.Random, fuzz: Fuzz) -> list[bytes]:
    """Return a PutItem and more requests for its item, in the pieces in which a client sends them."""
    pieces, unsent = [], b""
    targets = [f"{DYNAMODB}.PutItem", *(choice(rng, ITEM_TARGETS) for _ in range(1 + below(rng, 5)))]
    for number, operation in enumerate(targets, 1):
        tree = fuzz.plausible(rng, operation) | {"TableName": HERE.name}
        key = {"pk": {"S": "a"}}
        if operation.endswith(".Query"):
            tree["KeyConditions"] = {"pk": {"ComparisonOperator": "EQ", "AttributeValueList": [key["pk"]]}}
        else:
            tree |= {"Item": tree["Item"] | key} if "Item" in tree else {"Key": key}
        body = mutated_body(rng, tree)[:ITEM_BODY_MAX] if below(rng, 2) else orjson.dumps(tree)
        request = post(operation, body, headers=() if below(rng, 6) else (choice(rng, ITEM_HEADERS),))
        if number == len(targets) and not below(rng, 3):  # only the last: the connection may end with it
            request = mutate(rng, request, HTTP_TOKENS)
        unsent += request
        if not below(rng, 3):
            cut = below(rng, len(unsent))
            pieces.append(unsent[:cut])
            unsent = unsent[cut:]
        if below(rng, 6):
            pieces.append(unsent)
            unsent = b""
    return [piece for piece in (*pieces, unsent) if piece]


class ReplayedStream:
    """A connection whose peer has sent some pieces, and reads everything."""

    def __init__(self, pieces: Sequence[bytes]) -> None:
        self._pieces = list(pieces[::-1])

    async def receive_some(self, max_bytes: int, /) -> bytes:
        return self._pieces.pop() if self._pieces else b""

    async def send_all(self, data: bytes, /) -> None:
        return

    async def send_eof(self) -> None:
        return

    async def aclose(self) -> None:
        return


class Clock(TrioClock):
    """Trio's clock, with a wall clock that stands still: worker threads read it too."""

    def wall(self) -> float:
        return WALL_START


class Control(Recorder):
    """Performs control requests without effect."""

    async def fault(self, request: ControlRequest) -> dict[str, Any]:
        return request.parameters


async def answer(request: ApiRequest) -> bytes:
    return b'{"Item": {"id": {"S": "a"}}}' * (1 + len(request.parameters))


class Readers:
    """The servers and readers that get the cases, by kind."""

    def __init__(self) -> None:
        clock, rng = Clock(), random.Random(1)
        self._control = Control()
        self._http: list[HttpServer] = []
        self._calls: list[CallServer] = []
        for keys in (None, KEYS):
            admission = Admission(clock, credentials=keys)
            policy = ControlPolicy(token="token", authenticate=admission.authenticate if keys else None)
            router = ControlRouter(RouteTable(self._control), policy)
            self._http.append(HttpServer(clock, rng, admission, answer, router.answer))
            self._calls.append(CallServer(clock, rng, Dispatcher(answer), credentials=keys))
        self.kinds: dict[str, Callable[[random.Random], Awaitable[None]]] = {
            "http": self._send_http,
            "calls": self._send_calls,
            "message": self._decode_message,
        }

    async def _send_http(self, rng: random.Random) -> None:
        await self._serve(choice(rng, self._http), rng, http_case(rng))
        self._control.done.clear()

    async def _send_calls(self, rng: random.Random) -> None:
        await self._serve(choice(rng, self._calls), rng, calls_case(rng))

    async def _serve(self, server: ConnectionServer[Any], rng: random.Random, data: bytes) -> None:
        cut = below(rng, len(data) + 1) if below(rng, 2) else 0
        await server.serve_connection(ReplayedStream([piece for piece in (data[:cut], data[cut:]) if piece]))
        if server.statistics().failures:
            raise Failed("the server met an unexpected exception")

    async def _decode_message(self, rng: random.Random) -> None:
        def value(depth: int) -> Any:
            if below(rng, 3) or depth > 3:
                return choice(rng, SCALARS)
            inner = [value(depth + 1) for _ in range(below(rng, 4))]
            return inner if below(rng, 3) else {"n1": inner}

        tree = [choice(rng, NAMES), *(value(0) for _ in range(below(rng, 8)))]
        try:
            from_wire(decode_payload(mutate(rng, cbor2.dumps(tree), CBOR_TOKENS)))
        except WireError:
            return


NAMES: Final = sorted(_registry)


NUMBERS: Final = {"http": 0, "calls": 1, "message": 2, "sockets": 3, "items": 4}
"""The kinds of cases. A text as the seed of a random generator would take longer."""


@contextlib.asynccontextmanager
async def open_kind(kind: str) -> AsyncIterator[Callable[[random.Random], Awaitable[None]]]:
    """Yield the function that runs one case of a kind."""
    if kind == "items":
        fuzz = Fuzz(0)
        async with open_both_paths(Clock()) as paths:
            yield lambda rng: paths.compare(rng, items_case(rng, fuzz))
    else:
        yield Readers().kinds[kind]


async def run(kind: str, numbers: Sequence[int], seconds_max: float = SECONDS_MAX) -> float:
    """Run cases of one kind, and return the CPU time of the slowest. Raises `Failed` with the command that repeats the case."""
    slowest = 0.0
    async with open_kind(kind) as run_case:
        for number in numbers:
            begin = time.thread_time()
            try:
                await run_case(random.Random(number * len(NUMBERS) + NUMBERS[kind]))
                slowest = max(slowest, time.thread_time() - begin)
                if slowest > seconds_max:
                    raise Failed(f"it took {slowest:.1f} s")
            except Exception as error:
                raise Failed(f"{error!r}: python -m attacks.fuzz --only {kind} {number}") from error
    return slowest


def run_batch(kind: str, first: int, count: int, seconds_max: float = math.inf) -> tuple[float, int]:
    """Run cases in this process. Return the CPU time of the slowest, and the most memory that the process had, in MB."""
    with structlog.testing.capture_logs():
        clock = trio.testing.MockClock(autojump_threshold=0)
        slowest = trio.run(run, kind, range(first, first + count), seconds_max, clock=clock)
    return slowest, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss >> 10


def run_over_sockets(first: int, count: int) -> int:
    """Send cases to a server in a process of its own. Return the most memory that it had, in MB.

    Raises `Failed` if it logs an unexpected exception, and `OSError` or an `AssertionError` if it does not answer.
    """
    with serving("--tcp-port", "0") as server:
        ports = urlsplit(server.url).port, int(server.ready_line.rpartition(":")[2].rstrip(")"))
        for number in range(first, first + count):
            rng = random.Random(number * len(NUMBERS) + NUMBERS["sockets"])
            port, case = choice(rng, list(zip(ports, (http_case, calls_case), strict=True)))
            with (
                socket.create_connection(("127.0.0.1", port), timeout=SECONDS_MAX_OVER_SOCKETS) as connection,
                contextlib.suppress(BrokenPipeError, ConnectionResetError),
            ):  # it refuses before it has read all
                connection.sendall(case(rng))
                connection.shutdown(socket.SHUT_WR)
                while connection.recv(65_536):
                    pass
        if "Traceback" in server.complaints():
            raise Failed(server.complaints())
        assert send(server.url, b"{}", target("ListTables")).status == 200
        return peak_mb(server)


def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(prog="python -m attacks.fuzz", description=__doc__)
    parser.add_argument("--count", type=int, default=100_000, help="cases of all kinds together")
    parser.add_argument(
        "--sockets", type=int, default=0, help="cases to send to a server in a process of its own"
    )
    parser.add_argument("--items", type=int, default=0, help="cases to send to the fast and the general path")
    parser.add_argument("--first", type=int, default=0, help="the number of the first case")
    parser.add_argument("--jobs", type=int, default=2, help="processes")
    parser.add_argument("--only", nargs=2, metavar=("KIND", "NUMBER"), help="run one case, with its log")
    options = parser.parse_args(arguments)
    if options.only:
        trio.run(
            run, options.only[0], [int(options.only[1])], clock=trio.testing.MockClock(autojump_threshold=0)
        )
        return 0
    kinds = ("http", "http", "calls", "message")
    per_kind = options.count // len(kinds)
    with ProcessPoolExecutor(options.jobs) as pool:
        over_sockets = [
            pool.submit(run_over_sockets, options.first + start, min(SOCKETS_BATCH, options.sockets - start))
            for start in range(0, options.sockets, SOCKETS_BATCH)
        ]
        in_process = [
            pool.submit(
                run_batch,
                kind,
                options.first + place * per_kind + start,
                min(BATCH, per_kind - start),
                SECONDS_MAX,
            )
            for place, kind in enumerate(kinds)
            for start in range(0, per_kind, BATCH)
        ]
        on_both_paths = [
            pool.submit(
                run_batch,
                "items",
                options.first + start,
                min(ITEMS_BATCH, options.items - start),
                SECONDS_MAX,
            )
            for start in range(0, options.items, ITEMS_BATCH)
        ]
        if in_process:
            slowest, memory = map(max, zip(*(batch.result() for batch in in_process), strict=True))
            print(
                f"{per_kind * len(kinds):,} cases passed; the slowest took {slowest * 1000:.0f} ms,"
                f" and a process had {memory} MB"
            )
        if on_both_paths:
            slowest = max(batch.result()[0] for batch in on_both_paths)
            print(f"{options.items:,} cases on both paths passed; the slowest took {slowest * 1000:.0f} ms")
        if over_sockets:
            memory = max(batch.result() for batch in over_sockets)
            print(f"{options.sockets:,} cases over sockets passed; a server had at most {memory} MB")
    return 0


if __name__ == "__main__":
    sys.exit(main())
