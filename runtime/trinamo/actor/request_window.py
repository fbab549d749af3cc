"""The flow control of a link: bounds the data of the requests that are sent and not answered.

Heartbeats share the link. Without a bound, they would wait behind all writes that a node's clients have sent.

1. Large requests wait here, and all other messages pass them. Each lane keeps its order. The lanes take turns, so that a busy
   partition does not hold back the others.
2. A request that waits here was not sent. So each error that it gets says that it had no effect.

The bound is about 2 MiB, and a request is large if it has over 1 KB. Transactions and single writes take turns, as partitions do.
"""

from collections import deque
from collections.abc import Callable, Hashable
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

    def __init__(self, bytes_max: int, machine_time: Callable[[], float]) -> None:
        self.small_size = bytes_max // _SMALL_SHARE
        """Requests up to this size need no room."""
        self.unanswered: dict[Reply[Any], int] = {}
        """The size of each request that was sent."""
        self._free = bytes_max
        self._lanes: dict[Hashable, deque[_Held]] = {}  # in the order of their turns; none is empty
        self._times = QueueTimes(machine_time)

    def submit(self, lane: Hashable, send: Callable[[], None], reply: Reply[Any], size: int) -> None:
        """Call `send` as soon as the window has room, or fail `reply`."""
        held = self._lanes.setdefault(lane, deque())
        if len(held) >= MAILBOX_SIZE:
            reply.fail(MailboxFull("too many requests wait for the link"))
        else:
            held.append(_Held(send, reply, size))
            self._send_held()

    def release(self, reply: Reply[Any]) -> None:
        """Give the room of a request to the next ones, because it has ended or has reached the peer's queue."""
        if reply in self.unanswered:
            self._free += self.unanswered.pop(reply)
            self._send_held()

    def tick(self, now: float) -> None:
        """Reject the requests that have waited too long, and release those that have ended without an answer."""
        held = self._held()
        self._times.tick(held, now)
        for reply in held:
            if self._times.waited_s(reply, now) >= QUEUED_MAX_S:
                reply.fail(Overloaded("the link is overloaded"))
        for reply in [each for each in self.unanswered if each.done]:
            self.release(reply)

    def reject_held(self, reason: str) -> None:
        """Fail the waiting requests, so that their senders try another node."""
        held, self._lanes = self._held(), {}
        for reply in held:
            reply.fail(LinkDown(reason))

    def _held(self) -> list[Reply[Any]]:
        return [each.reply for lane in self._lanes.values() for each in lane if not each.reply.done]

    def _send_held(self) -> None:
        while self._lanes and self._free > 0:
            lane = next(iter(self._lanes))
            held = self._lanes.pop(lane)
            send, reply, size = held.popleft()
            if held:
                self._lanes[lane] = held
            if not reply.done:
                self._free -= size
                self.unanswered[reply] = size
                send()
