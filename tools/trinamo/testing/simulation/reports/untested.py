"""The lines in which a pass says what it could not test. They change no verdict. Pure."""

from collections import defaultdict
from collections.abc import Collection, Sequence

from trinamo.testing.simulation.records import Attempt, RunRecord
from trinamo.testing.simulation.reports.report import circumstances


class UnconfirmedReturns:
    """Finds a caller that returns the same whether or not its SDK has given up. It may have swallowed an error.

    It compares the runs of a search. A key is a caller's name with the hash of its result.
    """

    def __init__(self) -> None:
        self._confirmed: set[tuple[str, int]] = set()
        self._unconfirmed: dict[tuple[str, int], str] = {}

    def add(self, record: RunRecord) -> None:
        """Note the results of a run. An unconfirmed result keeps the words that name its first run."""
        for name, outcome in record.outcomes.items():
            if name in record.gave_up:
                self._unconfirmed.setdefault((name, hash(outcome)), circumstances(record))
            else:
                self._confirmed.add((name, hash(outcome)))

    def lines(self) -> list[str]:
        for (name, outcome), when in self._unconfirmed.items():
            if (name, outcome) in self._confirmed:
                advice = "if it can swallow an error, count successes by .result"
                return [f"{when}, {name} returned as usual but was not confirmed; {advice}"]
        return []


def blocked_loop_line(attempts: Sequence[Attempt], callers: Collection[str]) -> str:
    """Return a line if several callers of one `sim.together` have sent blocking requests from one event loop.

    An attempt's `blocked_loop` is the number of the loop in which it was sent without `await`, or 0.
    """
    blockers: defaultdict[int, set[str]] = defaultdict(set)
    for attempt in (each for each in attempts if each.blocked_loop and each.caller in callers):
        names = blockers[attempt.blocked_loop]
        names.add(attempt.caller)
        if len(names) > 1:
            place = "".join(f" at {line}" for line in attempt.lines[:1])
            return (
                f"{' and '.join(sorted(names))} blocked one event loop{place}, so they could not overlap there; "
                "give each caller its own loop or TestClient, or use TestClient without `with`"
            )
    return ""
