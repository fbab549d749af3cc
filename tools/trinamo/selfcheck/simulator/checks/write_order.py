"""Checks that a leader evaluates clients' writes in their order of arrival (docs/design/evaluation.md, rule 4).

Histories do not show a starved write: work takes no virtual time, so that write never times out.
"""

from collections.abc import Callable
from itertools import count
from typing import Any

from trinamo.actor import Envelope, Reply
from trinamo.partition import Replica
from trinamo.partition.evaluation.proposer import Answer
from trinamo.partition.messages.requests import PartitionRequest


class WriteOrder:
    """Observes one replica from now on, and calls `wrong` with each violation."""

    def __init__(self, replica: Replica, wrong: Callable[[str], None]) -> None:
        self._replica, self._wrong = replica, wrong
        self._numbers = count(1)
        self._arrivals: dict[Reply[Any] | None, int] = {}
        self._last_evaluated = 0
        self._admit, self._evaluate = replica._admit, replica.proposer.evaluate
        replica._admit = self._on_admission  # type: ignore[method-assign]  # of this replica only
        replica.proposer.evaluate = self._on_batch  # type: ignore[method-assign, assignment]  # the same

    def _on_admission(self, envelope: Envelope, message: PartitionRequest[Any], now: float) -> bool:
        if message.is_new_write():  # only the first admission is the arrival
            self._arrivals.setdefault(envelope.reply, next(self._numbers))
        return self._admit(envelope, message, now)

    def _on_batch(self, envelopes: list[Envelope], *more: Any) -> tuple[list[Answer], list[Envelope]]:
        answers, left = self._evaluate(envelopes, *more)
        for envelope in envelopes[: len(envelopes) - len(left)]:
            number = self._arrivals.pop(envelope.reply, self._last_evaluated)
            if number < self._last_evaluated:
                self._wrong(f"{self._replica!r} evaluates a write after one that arrived later")
            self._last_evaluated = number
        return answers, left
