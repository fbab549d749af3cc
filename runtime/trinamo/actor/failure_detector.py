"""The failure detector: finds peers that send nothing, or that receive nothing. It is accurate to a tick of the node's timer.

A peer that sends but answers nothing counts as silent too. Its heartbeats would keep its followers hibernating, so its silence wakes them,
and they elect a leader. The rebalancer does not replace such a node. A peer is used again after its next heartbeat.
"""

from trinamo.base import NodeId

SILENCE_MAX_S = 1.0
"""A peer that sends nothing for this long is partitioned, paused or gone: healthy nodes exchange heartbeats many times a
second. Longer than an election takes, which is the longest that a request waits at a healthy peer."""


class FailureDetector:
    """Suspects peers that have sent nothing for `SILENCE_MAX_S`."""

    def __init__(self) -> None:
        self._heard: set[NodeId] = set()  # since the last tick
        self._heard_at: dict[NodeId, float] = {}
        self._unanswered_since: dict[NodeId, float] = {}  # the peer's first heartbeat after its last answer
        self.on_frame = self._heard.add
        """Record the sender of a received frame."""

    def tick(self, now: float) -> None:
        """Update the times of the last frames. Called by the node's timer."""
        for peer in self._heard:
            self._heard_at[peer] = now
        self._heard.clear()
        for peer in [peer for peer in self._unanswered_since if self.suspects(peer, now)]:
            del self._unanswered_since[peer]  # a peer that returns gets time for its first answer

    def on_heartbeat(self, peer: NodeId, now: float) -> None:
        """Record a heartbeat that asks for an answer. Its sender's version also answers this node's heartbeats."""
        self._unanswered_since.setdefault(peer, now)

    def on_heartbeat_answer(self, peer: NodeId) -> None:
        """Record that a peer receives this node's messages."""
        self._unanswered_since.pop(peer, None)

    def only_sends(self, peer: NodeId, now: float) -> bool:
        """Return whether the peer sends heartbeats, but has answered none for too long."""
        return self._unanswered_since.get(peer, now) < now - SILENCE_MAX_S

    def suspects(self, peer: NodeId, now: float) -> bool:
        """Return whether the peer has been silent for too long."""
        return self._heard_at.get(peer, 0.0) < now - SILENCE_MAX_S
