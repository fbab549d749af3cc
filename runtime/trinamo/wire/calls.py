"""Calls: the protocol of the TCP port. Many requests at once over one stream of frames, each answered when it is done.

    caller                                   service
    Hello(version, key, region, ...)     →
                                         ←   Challenge(nonce)          where keys are checked
    Proof(digest)                        →
                                         ←   Welcome(version)
    OperationCall(1, operation, body)    →
    OperationCall(2, operation, body)    →
                                         ←   Answer(2, body)
                                         ←   Refusal(1, status, body)
                                         ←   Farewell(reason)          and the stream ends

The payload of a frame is a CBOR array of messages; all waiting messages are sent in one frame. Bodies are opaque bytes.
The JSON of a legal answer may have 150 MB, so a large one is sent in several frames: `Part`s, then the `Answer` with the
rest.

1. No two unanswered calls of a stream have the same id. Answers come in the order in which they are ready.
2. A call without an answer at the `Farewell` was not performed. If the stream ends without a `Farewell`, it may have been.
   `Lost` says the same of a single call.
3. Anything else is a `WireError`. The service that receives it sends a `Farewell` and ends the stream.
4. Each side decodes only the messages that the other may send: `FROM_CALLERS` and `FROM_SERVICES`.
"""

import hmac
from collections.abc import Iterable, Iterator
from typing import Any, Final

import cbor2

from trinamo.base import WireError, frozen
from trinamo.wire.frame import FRAME_SIZE_MAX, FrameDecoder, encode_frame
from trinamo.wire.message import Message, from_wire, to_wire
from trinamo.wire.payload import check_count, decode_payload

CALLS_VERSION: Final = 1
GREETING_SIZE_MAX: Final = 8_192
"""Size of a frame before the `Welcome`, which bounds the memory of unknown callers. Session tokens have about 1,000
characters."""
FRAME_SIZE: Final = 262_144
"""A frame ends when its messages exceed this, so that short answers do not wait for long ones."""
PART_SIZE: Final = 1024 * 1024
"""The bytes of an answer in one message."""

_MESSAGE_SIZE: Final = 64  # about the size of a message without its body
_VALUES_MAX: Final = 8 * FRAME_SIZE // _MESSAGE_SIZE  # in one frame: no message has more than 8


@frozen
class Hello(Message):
    """The caller's first message. `key` and `region` select the account and region of the tables; an empty region is
    the default."""

    WIRE = "call.hello"
    version: int
    key: str
    region: str
    token: str | None = None
    mark: str = ""
    """That of the caller's test run (`trinamo.base.run_mark`)."""


@frozen
class Challenge(Message):
    """Asks for a `Proof` that the caller knows its secret key."""

    WIRE = "call.challenge"
    nonce: bytes


@frozen
class Proof(Message):
    """The answer to a challenge: the result of `proof`."""

    WIRE = "call.proof"
    digest: bytes


@frozen
class Welcome(Message):
    """The service takes calls from now on."""

    WIRE = "call.welcome"
    version: int


@frozen
class OperationCall(Message):
    """A request for an operation."""

    WIRE = "call.call"
    id: int
    operation: str
    body: bytes


@frozen
class Part(Message):
    """The next bytes of a large answer. Others follow."""

    WIRE = "call.part"
    id: int
    body: bytes


@frozen
class Answer(Message):
    """The result of an operation that succeeded."""

    WIRE = "call.answer"
    id: int
    body: bytes


@frozen
class Refusal(Message):
    """The error of an operation, which was not performed. With status 500 its outcome is unknown."""

    WIRE = "call.refusal"
    id: int
    status: int
    body: bytes


@frozen
class Lost(Message):
    """No answer will come, and the outcome is unknown."""

    WIRE = "call.lost"
    id: int


@frozen
class Farewell(Message):
    """The last message of a service, with a reason in words."""

    WIRE = "call.farewell"
    reason: str


FROM_CALLERS: Final = frozenset[type[Message]]({Hello, Proof, OperationCall})
FROM_SERVICES: Final = frozenset[type[Message]]({Challenge, Welcome, Part, Answer, Refusal, Lost, Farewell})


def proof(secret: str, hello: Hello, nonce: bytes) -> bytes:
    """Return the digest that proves knowledge of `secret`. It is valid only for this identity and this nonce."""
    signed = [nonce, hello.WIRE, hello.version, hello.key, hello.region, hello.token]
    return hmac.digest(secret.encode(), b"trinamo call " + cbor2.dumps(signed), "sha256")


def encode_messages(messages: Iterable[Message]) -> bytes:
    """Return the frames that carry `messages`, in order. Raises `WireError` for a message that is too large for a frame."""
    return b"".join(encode_frames(messages))


def encode_frames(messages: Iterable[Message]) -> Iterator[bytes]:
    """Yield the frames that carry `messages`, in order. Raises `WireError` for a message that is too large for a frame."""
    batch: list[Any] = []
    size = 0
    for message in _divided(messages):
        batch.append(to_wire(message))
        size += _MESSAGE_SIZE
        if isinstance(message, OperationCall | Part | Answer | Refusal):
            size += len(message.body)
        if size > FRAME_SIZE:
            yield encode_frame(cbor2.dumps(batch))
            batch, size = [], 0
    if batch:
        yield encode_frame(cbor2.dumps(batch))


def _divided(messages: Iterable[Message]) -> Iterator[Message]:
    """Yield the messages, large answers in parts."""
    for message in messages:
        if type(message) is Answer and len(message.body) > PART_SIZE:
            starts = range(0, len(message.body), PART_SIZE)
            for start in starts[:-1]:
                yield Part(message.id, message.body[start : start + PART_SIZE])
            yield Answer(message.id, message.body[starts[-1] :])
        else:
            yield message


class MessageReader:
    """Cuts a stream into messages of the `accepted` classes. `size_max` bounds the payload of each frame."""

    __slots__ = ("_accepted", "_frames", "_parts")

    def __init__(self, accepted: frozenset[type[Message]], size_max: int = FRAME_SIZE_MAX) -> None:
        self._accepted = accepted
        self._frames = FrameDecoder(size_max)
        self._parts: dict[int, list[bytes]] = {}  # of answers that are not complete, by the id of the call

    @property
    def announced(self) -> int:
        """The size of the frame that is being received, as far as it is known."""
        return self._frames.announced

    def set_size_max(self, size_max: int) -> None:
        """Change the bound on payloads."""
        self._frames.size_max = size_max

    def feed(self, data: bytes) -> list[Message]:
        """Add received bytes and return the messages that are now complete, in order. Raises `WireError`."""
        messages: list[Message] = []
        for payload in self._frames.feed(data):
            check_count(payload, _VALUES_MAX)
            trees = decode_payload(payload)
            if type(trees) is not list:
                raise WireError("payload is not an array of messages")
            messages += [from_wire(tree, self._accepted) for tree in trees]
        return self._joined(messages) if self._parts or Part in map(type, messages) else messages

    def _joined(self, messages: list[Message]) -> list[Message]:
        """Return the messages, with the parts of answers put together."""
        joined: list[Message] = []
        for message in messages:
            if isinstance(message, Part):
                self._parts.setdefault(message.id, []).append(message.body)
            elif isinstance(message, Answer) and message.id in self._parts:
                joined.append(Answer(message.id, b"".join([*self._parts.pop(message.id), message.body])))
            else:
                joined.append(message)
        return joined
