"""The unanswered requests of one link.

A request fails when its deadline has passed. It also fails when its peer is suspected to have failed, if the request is
older than `SILENCE_MAX_S`: a peer that was silent before the request may still answer it.
But no request fails while it is held, because it may still be delivered (`trinamo.actor.expiry`).
"""

from collections import deque
from typing import Any

from trinamo.actor.failure_detector import SILENCE_MAX_S
from trinamo.actor.reply import Reply
from trinamo.base import NodeId, OutcomeUnknown


class PendingRequests:
    """Finds the `Reply` for each answer of a peer."""

    def __init__(self, peer: NodeId) -> None:
        self._peer = peer
        self._replies: dict[int, Reply[Any]] = {}  # by request id
        self._held_until: dict[int, float] = {}
        self._last_id = 0
        # The time of each tick, and the last id then. They tell how old a request is.
        self._ticks: deque[tuple[float, int]] = deque()

    def __len__(self) -> int:
        return len(self._replies)

    def add(self, reply: Reply[Any]) -> int:
        """Add a new request, and return its id."""
        id_ = self._last_id = self._last_id + 1
        self._replies[id_] = reply
        return id_

    def hold(self, id_: int, until: float) -> None:
        """Do not give up a request before a time."""
        self._held_until[id_] = max(until, self._held_until.get(id_, until))

    def pop(self, id_: int) -> Reply[Any] | None:
        """Remove a request and return its reply, None if the request has already failed."""
        if self._held_until:
            self._held_until.pop(id_, None)
        return self._replies.pop(id_, None)

    def get(self, id_: int) -> Reply[Any] | None:
        """Return the reply to a request, None if the request has already failed."""
        return self._replies.get(id_)

    def fail_overdue(self, now: float, *, peer_suspected: bool) -> None:
        """Fail the requests whose time is over. Called at every tick."""
        if not self._replies:
            self._ticks.clear()
            return
        last_lost = self._last_sent_before(now - SILENCE_MAX_S) if peer_suspected else 0
        self._ticks.append((now, self._last_id))
        overdue = [
            id_
            for id_, reply in self._replies.items()
            if reply.deadline <= now or reply.done or id_ <= last_lost
        ]
        self._give_up(overdue, now, f"no response from {self._peer} in time")

    def fail_all(self, now: float) -> None:
        """Fail all requests that are not held, because the link has ended."""
        self._give_up(list(self._replies), now, f"the link to {self._peer} ended")

    def _give_up(self, ids: list[int], now: float, reason: str) -> None:
        for id_ in ids:
            if self._held_until.get(id_, now) > now:
                continue
            reply = self.pop(id_)
            if reply is not None:
                reply.fail(OutcomeUnknown(reason))

    def _last_sent_before(self, moment: float) -> int:
        """Return the id of the last request that was sent before a tick at or before `moment`; 0 if there is none."""
        ticks = self._ticks
        while len(ticks) > 1 and ticks[1][0] <= moment:
            ticks.popleft()
        return ticks[0][1] if ticks and ticks[0][0] <= moment else 0
