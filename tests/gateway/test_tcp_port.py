"""The TCP port: the greeting, many calls at once, and how connections end."""

import random
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import attrs
import orjson
import pytest
import structlog.testing
import trio
import trio.testing

from gateway.http.raw_client import TrioClock
from trinamo.gateway.connections import IDLE
from trinamo.gateway.dispatcher import Dispatcher
from trinamo.gateway.http import ApiRequest, ReplyDropped
from trinamo.gateway.http.sigv4 import Credentials, Secret
from trinamo.gateway.memory_budget import DEFAULT_SIZE
from trinamo.gateway.tcp_port import GREETING, IN_FLIGHT_MAX, SHARES, CallServer
from trinamo.model.requests import errors
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.limits import REQUEST_SIZE_MAX
from trinamo.wire.calls import (
    CALLS_VERSION,
    FROM_SERVICES,
    GREETING_SIZE_MAX,
    Answer,
    Challenge,
    Farewell,
    Hello,
    Lost,
    MessageReader,
    OperationCall,
    Proof,
    Refusal,
    Welcome,
    encode_messages,
    proof,
)
from trinamo.wire.frame import FRAME_SIZE_MAX, encode_frame
from trinamo.wire.message import Message

HELLO = Hello(CALLS_VERSION, "123456789012", "eu-west-1")
SESSION = Hello(CALLS_VERSION, "ASIA", "eu-west-1", "token")
KEYS: Credentials = {"123456789012": Secret("secret"), "ASIA": Secret("other", "token")}


async def obey(request: ApiRequest) -> bytes | ApiError:
    """Answer with `say` and the caller after `after` seconds, or fail as `do` says."""
    what = request.parameters
    await trio.sleep(what.get("after", 0))
    match what.get("do"):
        case "refuse":
            return errors.resource_not_found()
        case "raise":
            raise errors.service_unavailable()
        case "crash":
            raise ZeroDivisionError
        case "drop":
            raise ReplyDropped
        case "write":
            return bytes(what["size"])
    return orjson.dumps([what.get("say"), request.operation, request.account, request.region])


@attrs.define
class Peer:
    """The other end of a connection."""

    stream: trio.abc.Stream
    reader: MessageReader = attrs.field(factory=lambda: MessageReader(FROM_SERVICES))
    received: list[Message] = attrs.field(factory=list)

    async def send(self, *messages: Message) -> None:
        await self.stream.send_all(encode_messages(messages))

    async def next(self) -> Message | None:
        while not self.received:
            data = await self.stream.receive_some(65_536)
            if not data:
                return None
            self.received += self.reader.feed(bytes(data))
        return self.received.pop(0)

    async def rest(self) -> list[Message]:
        found: list[Message] = []
        while (message := await self.next()) is not None:
            found.append(message)
        await self.stream.aclose()
        return found


@attrs.define
class Site:
    server: CallServer
    nursery: trio.Nursery

    def connect(self) -> Peer:
        ours, theirs = trio.testing.memory_stream_pair()
        self.nursery.start_soon(self.server.serve_connection, theirs)
        return Peer(ours)

    async def greeted(self) -> Peer:
        peer = self.connect()
        await peer.send(HELLO)
        assert await peer.next() == Welcome(CALLS_VERSION)
        return peer


@asynccontextmanager
async def running(credentials: Credentials | None = None) -> AsyncIterator[Site]:
    with structlog.testing.capture_logs():
        async with trio.open_nursery() as nursery:
            server = CallServer(TrioClock(), random.Random(1), Dispatcher(obey), credentials=credentials)
            nursery.start_soon(server.serve)
            yield Site(server, nursery)
            nursery.cancel_scope.cancel()


def call(id_: int, operation: str = "GetItem", **what: object) -> OperationCall:
    return OperationCall(id_, operation, orjson.dumps(what))


async def test_a_call_is_for_the_account_and_region_of_the_greeting() -> None:
    async with running() as site:
        peer = await site.greeted()
        await peer.send(call(1, say="a"))
        assert await peer.next() == Answer(1, b'["a","GetItem","123456789012","eu-west-1"]')


async def test_an_empty_region_is_the_default_region_and_any_key_the_default_account() -> None:
    async with running() as site:
        peer = site.connect()
        await peer.send(Hello(CALLS_VERSION, "AKIA", ""), call(1))
        assert await peer.next() == Welcome(CALLS_VERSION)
        assert await peer.next() == Answer(1, b'[null,"GetItem","000000000000","us-east-1"]')


async def test_answers_come_when_they_are_ready(autojump_clock: object) -> None:
    async with running() as site:
        peer = await site.greeted()
        await peer.send(call(1, after=3), call(2, after=1), call(3))
        answers = [await peer.next() for _ in range(3)]
        assert [answer.id for answer in answers if isinstance(answer, Answer)] == [3, 2, 1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("asked", "answer"),
    [
        (call(1, do="refuse"), Refusal(1, 400, errors.resource_not_found().body())),
        (call(1, do="raise"), Refusal(1, 503, errors.service_unavailable().body())),
        (call(1, do="crash"), Refusal(1, 500, errors.internal_server_error().body())),
        (call(1, do="drop"), Lost(1)),
        (call(1, operation="Dance"), Refusal(1, 400, errors.unknown_operation().body())),
        (OperationCall(1, "GetItem", b"{"), Refusal(1, 400, errors.serialization().body())),
        (OperationCall(1, "GetItem", b"[]"), Refusal(1, 400, errors.serialization().body())),
        (OperationCall(1, "GetItem", b" " * (REQUEST_SIZE_MAX + 1)), Refusal(1, 413, b"{}")),
    ],
    ids=["refused", "raised", "crashed", "dropped", "unknown", "no JSON", "no object", "too large"],
)
async def test_errors_are_answered_and_the_connection_stays_open(
    asked: OperationCall, answer: Message
) -> None:
    async with running() as site:
        peer = await site.greeted()
        async with trio.open_nursery() as nursery:  # the large call must be sent while it is received
            nursery.start_soon(peer.send, asked)
            assert await peer.next() == answer
        await peer.send(call(2))
        assert isinstance(await peer.next(), Answer)
        assert site.server.statistics().failures == (b'"crash"' in asked.body)


@pytest.mark.parametrize(
    ("sent", "reason"),
    [
        (encode_messages([call(1)]), "the first message must be Hello"),
        (encode_messages([Hello(2, "", "")]), "this server supports protocol version 1, not 2"),
        (encode_messages([Hello(CALLS_VERSION, "", "a region")]), "that is not a valid Region name"),
        (b"GET / HTTP/1.1\r\n\r\n", "frame announces"),
        (encode_frame(b"x" * (GREETING_SIZE_MAX + 1)), "frame announces"),
        (encode_messages([HELLO, HELLO]), "a caller may only send calls, not Hello"),
        (encode_messages([HELLO, Lost(1)]), "unknown message 'call.lost'"),
        (encode_messages([HELLO]) + encode_frame(b"\xff"), "payload is not CBOR"),
    ],
)
async def test_anything_but_a_call_gets_a_farewell_with_the_reason(sent: bytes, reason: str) -> None:
    async with running() as site:
        peer = site.connect()
        await peer.stream.send_all(sent)
        last = (await peer.rest())[-1]
        assert isinstance(last, Farewell)
        assert last.reason.startswith(reason)
        assert site.server.statistics().refusals == 1


@pytest.mark.slow
async def test_an_answer_larger_than_a_frame_arrives() -> None:
    async with running() as site:
        peer = await site.greeted()
        await peer.send(call(1, do="write", size=FRAME_SIZE_MAX + 1))
        assert await peer.next() == Answer(1, bytes(FRAME_SIZE_MAX + 1))


async def test_calls_before_an_invalid_message_are_answered(autojump_clock: object) -> None:
    async with running() as site:
        peer = await site.greeted()
        await peer.send(call(1, after=2), HELLO)
        assert [type(message) for message in await peer.rest()] == [Answer, Farewell]


async def test_calls_are_performed_after_the_caller_has_left(autojump_clock: object) -> None:
    async with running() as site:
        peer = await site.greeted()
        await peer.send(call(1, after=2))
        await trio.testing.wait_all_tasks_blocked()
        await peer.stream.aclose()
        await trio.sleep(1)
        assert site.server.statistics().requests == 0
        await trio.sleep(2)
        assert (site.server.statistics().requests, site.server.statistics().connections) == (1, 0)


@pytest.mark.slow
async def test_calls_in_flight_are_bounded(autojump_clock: object) -> None:
    async with running() as site:
        peer = await site.greeted()
        for start in range(0, 4 * IN_FLIGHT_MAX, IN_FLIGHT_MAX):
            await peer.send(*(call(start + n, after=1) for n in range(IN_FLIGHT_MAX)))
            await trio.testing.wait_all_tasks_blocked()
        ids = {
            message.id for _ in range(4 * IN_FLIGHT_MAX) if isinstance(message := await peer.next(), Answer)
        }
        assert ids == set(range(4 * IN_FLIGHT_MAX))
        assert trio.current_time() >= 2


@pytest.mark.slow
async def test_the_answers_of_a_caller_that_does_not_read_are_bounded() -> None:
    async with running() as site:
        ours, theirs = trio.testing.lockstep_stream_pair()  # nothing is sent before it is read
        site.nursery.start_soon(site.server.serve_connection, theirs)
        peer = Peer(ours)
        await peer.send(HELLO)
        await peer.next()
        await peer.send(
            *(call(n, "BatchGetItem", do="write", size=10_000_000, keys="k" * 1_000) for n in range(20))
        )
        await trio.testing.wait_all_tasks_blocked()
        assert site.server.statistics().requests * 10_000_000 < 2 * DEFAULT_SIZE / SHARES
        answers = [await peer.next() for _ in range(20)]
        assert {answer.id for answer in answers if isinstance(answer, Answer)} == set(range(20))


async def test_stopping_answers_calls_in_flight_and_sends_a_farewell(autojump_clock: object) -> None:
    async with running() as site:
        idle, busy, silent = await site.greeted(), await site.greeted(), site.connect()
        await busy.send(call(1, after=1))
        await trio.testing.wait_all_tasks_blocked()
        site.server.stop(grace_s=5)
        farewell = Farewell("the service stops")
        assert await idle.rest() == [farewell]
        assert [type(message) for message in await busy.rest()] == [Answer, Farewell]
        assert await silent.rest() == []


async def test_silent_callers_are_disconnected(autojump_clock: object) -> None:
    async with running() as site:
        stranger, idle = site.connect(), await site.greeted()
        assert await stranger.rest() == []
        assert GREETING.limit_s < trio.current_time() < IDLE.limit_s
        assert await idle.rest() == []
        assert site.server.statistics().reaped == 2


@pytest.mark.parametrize(("hello", "secret"), [(HELLO, "secret"), (SESSION, "other")])
async def test_a_caller_that_knows_the_secret_is_welcome(hello: Hello, secret: str) -> None:
    async with running(KEYS) as site:
        peer = site.connect()
        await peer.send(hello)
        challenge = await peer.next()
        assert isinstance(challenge, Challenge)
        await peer.send(Proof(proof(secret, hello, challenge.nonce)), call(1))
        assert await peer.next() == Welcome(CALLS_VERSION)
        assert isinstance(await peer.next(), Answer)


@pytest.mark.parametrize(
    ("hello", "proven", "secret"),
    [
        (HELLO, HELLO, "wrong"),
        (Hello(CALLS_VERSION, "nobody", ""), HELLO, "secret"),
        (Hello(CALLS_VERSION, "ASIA", ""), HELLO, "other"),
        (HELLO, Hello(CALLS_VERSION, "123456789012", "us-east-1"), "secret"),
    ],
    ids=["secret", "key", "session token", "another greeting"],
)
async def test_a_caller_that_does_not_know_the_secret_is_refused(
    hello: Hello, proven: Hello, secret: str
) -> None:
    async with running(KEYS) as site:
        peer = site.connect()
        await peer.send(hello)
        challenge = await peer.next()
        assert isinstance(challenge, Challenge)
        await peer.send(Proof(proof(secret, proven, challenge.nonce)))
        (farewell,) = await peer.rest()
        assert isinstance(farewell, Farewell)
        assert farewell.reason == "the access key, its secret or its session token is invalid"
