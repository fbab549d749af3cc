"""The flow control of a link: bounds the data of the requests that are sent and not answered.

Heartbeats share the link. Without a bound, they would wait behind all writes that a node's clients have sent.

1. Large requests wait here in their order. All other messages pass them.
2. A request that waits here was not sent. So each error that it gets says that it had no effect.
"""

from collections import deque
from collections.abc import Callable
from typing import Any, Final, NamedTuple

from trinamo.actor.mailbox import MAILBOX_SIZE
from trinamo.actor.queue_times import QUEUED_MAX_S, QueueTimes
from trinamo.actor.reply import Reply
from trinamo.base import LinkDown, MailboxFull, Overloaded

WINDOW_BYTES: Final = 2 << 20  # two log entries of the largest size, so that the peer is never idle
_SMALL_SHARE: Final = 2048  # a request with less than this share of the window passes: 1 KB


class _Held(NamedTuple):
    send: Callable[[], None]
    reply: Reply[Any]
    size: int


class RequestWindow:
    """Sends large requests while fewer than `bytes_max` of their bytes are unanswered."""

    def __init__(self, bytes_max: int) -> None:
        self.small_size = bytes_max // _SMALL_SHARE
        """Requests up to this size need no room. So large writes to one partition do not delay small ones to others."""
        self.unanswered: dict[Reply[Any], int] = {}
        """The size of each request that was sent."""
        self._free = bytes_max
        self._held: deque[_Held] = deque()
        self._times = QueueTimes()

    def submit(self, send: Callable[[], None], reply: Reply[Any], size: int) -> None:
        """Call `send` as soon as the window has room, or fail `reply`."""
        if len(self._held) >= MAILBOX_SIZE:
            reply.fail(MailboxFull("too many requests wait for the link"))
        else:
            self._held.append(_Held(send, reply, size))
            self._send_held()

    def release(self, reply: Reply[Any]) -> None:
        """Give the room of a request to the next ones, because it has ended or has reached the peer's queue."""
        if reply in self.unanswered:
            self._free += self.unanswered.pop(reply)
            self._send_held()

    def tick(self, now: float) -> None:
        """Reject the requests that have waited too long, and release those that have ended without an answer."""
        held = self._held
        self._times.tick([each.reply for each in held], now)
        for each in [each for each in held if self._times.waited_s(each.reply, now) >= QUEUED_MAX_S]:
            held.popleft()
            each.reply.fail(Overloaded("the link is overloaded"))
        for reply in [each for each in self.unanswered if each.done]:
            self.release(reply)

    def reject_held(self, reason: str) -> None:
        """Fail the waiting requests, so that their senders try another node."""
        while self._held:
            self._held.popleft().reply.fail(LinkDown(reason))

    def _send_held(self) -> None:
        while self._held and self._free > 0:
            send, reply, size = self._held.popleft()
            if not reply.done:
                self._free -= size
                self.unanswered[reply] = size
                send()
