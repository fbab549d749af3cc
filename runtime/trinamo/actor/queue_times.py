"""Keeps requests from timing out while they wait in a queue (docs/design/routing.md, rule 19).

A timeout means that the outcome is unknown. But the owner of a queue knows that its requests have had no effect. So it moves
their deadlines while they wait, and rejects them itself if they wait too long.
"""

from collections.abc import Iterable
from typing import Any, Final

from trinamo.actor.reply import Reply
from trinamo.base import LinkDown, MailboxFull

QUEUED_MAX_S: Final = 10.0  # a write passes two queues at most, and most SDKs wait for 30 s or more
EXTEND_EVERY_S: Final = 0.5
UNEXTENDED_MAX_S: Final = 1.5  # leaves most of the sender's five seconds for the commit


class QueueTimes:
    """How long the requests of one queue have waited. It is accurate to a tick, so that short waits cost nothing."""

    __slots__ = ("_times",)

    def __init__(self) -> None:
        # When each request was first seen, and up to when its wait was added to its deadline.
        self._times: dict[Reply[Any], tuple[float, float]] = {}

    def tick(self, waiting: Iterable[Reply[Any]], now: float) -> None:
        """Extend the deadlines of the requests that wait now. A request whose deadline cannot move is rejected in time."""
        before, self._times = self._times, {}
        for reply in waiting:
            began, extended = before.get(reply, (now, now))
            if reply.is_abandoned(now):  # a late effect could undo the sender's later writes
                reply.fail(LinkDown("the sender is cut off"))
            elif now - extended >= EXTEND_EVERY_S and reply.extend(now - extended):
                extended = now
            elif now - extended >= UNEXTENDED_MAX_S:
                reply.fail(MailboxFull("the request would time out in a queue"))
            self._times[reply] = began, extended

    def waited_s(self, reply: Reply[Any], now: float) -> float:
        """Return how long a request of the last `tick` has waited."""
        return now - self._times[reply][0]
