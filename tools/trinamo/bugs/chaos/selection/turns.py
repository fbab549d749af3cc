"""Decides which calls are repeated. Most calls open only checks that other calls open too.

1. A call is repeated if it has a need that too few other calls have met. It then takes a turn for all its needs.
2. A call that could not be examined gives its turn back, so that a flaky test hides nothing. After `ATTEMPTS_MAX`
   attempts, the need is given up.
3. If a call was passed over for others, and none of those was examined in the end, the summary lists that call.

* Among calls with requests of the same form, two are examined for each ending and each function that wrote last. A further
  call is examined if it shares an item with a new second caller.
* A call that cannot be repeated gives its turn to the next call. After four such attempts, the remaining calls are listed.
* A call meets at most four new second callers. The other races are listed, unless a later call tries them.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Hashable
from enum import Enum, auto
from typing import Final, NamedTuple

from trinamo.bugs.chaos.coverage import Coverage
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.retractions import Retractions

ATTEMPTS_MAX: Final = 4  # for one need; each attempt costs a run of a test
BOUND: Final = Reason.BOUND
"""The reason for a call or a check that was left out because of a limit on their number."""


class Need(NamedTuple):
    """Something to examine, such as a profile of requests or a pair of callers. `calls` says how many calls are examined
    for it."""

    key: Hashable
    calls: int = 1


class Demand(NamedTuple):
    """The needs of one call. `name` stands for the call in the summary."""

    name: str
    needs: frozenset[Need]


class Standing(Enum):
    """Whether a need still asks for a call."""

    OPEN = auto()
    """Example: the first Query with a filter, after any number of Queries without one."""
    MET = auto()
    """Example: the third case of a parametrized test, which differs only in its values."""
    GIVEN_UP = auto()
    """Example: the fifth call of a function whose repeats have failed in four tests."""


class Turns:
    """Counts the calls that are examined for each need.

    A marker or a stage of the budget leaves some kinds of bugs out, and such a call cannot stand in for one with all
    kinds. So the counters are keyed by a need together with a set of `kinds`.
    """

    def __init__(self, coverage: Coverage, retractions: Retractions) -> None:
        self._coverage = coverage
        self._retractions = retractions
        self._taken: Counter[Hashable] = Counter()
        """Counts the turns that were taken and not given back."""
        self._attempts: Counter[Hashable] = Counter()
        """Counts all turns that were taken."""
        self._passed_over: dict[Hashable, str] = {}
        """The name of the first call that got no turn."""
        self._unfinished: defaultdict[str, set[Hashable]] = defaultdict(set)
        """The needs and checks that each entry of `coverage.unfinished` stands for."""

    def wants(self, demand: Demand, kinds: Collection[str]) -> bool:
        return any(self._standing(need, frozenset(kinds)) is Standing.OPEN for need in demand.needs)

    def take(self, demand: Demand, kinds: Collection[str]) -> bool:
        """Return whether the call is to be examined now."""
        is_wanted = self.wants(demand, kinds)
        for key in ((need, frozenset(kinds)) for need in demand.needs):
            if is_wanted:
                self._taken[key] += 1
                self._attempts[key] += 1
            else:
                self._passed_over.setdefault(key, demand.name)
            self._account_for(key)
        return is_wanted

    def give_back(self, demand: Demand, kinds: Collection[str]) -> None:
        """Say that a call has taken its turn, but could not be examined."""
        for key in ((need, frozenset(kinds)) for need in demand.needs):
            self._taken[key] -= 1
            self._account_for(key)

    def leave_unfinished(self, name: str, key: Hashable, reason: Reason | str) -> None:
        """List `name` in the summary, until `finish` gets the same `key`."""
        self._unfinished[name].add(key)
        if name not in self._coverage.unfinished:
            self._retractions.add(self._coverage.unfinished.pop, name, None)
        self._coverage.unfinished[name] = reason

    def finish(self, name: str, key: Hashable) -> None:
        """Take an entry off the summary, unless it also stands for something else."""
        self._unfinished[name].discard(key)
        if not self._unfinished[name]:
            self._coverage.unfinished.pop(name, None)

    def _standing(self, need: Need, kinds: frozenset[str]) -> Standing:
        if self._taken[need, kinds] >= need.calls:
            return Standing.MET
        return Standing.OPEN if self._attempts[need, kinds] < ATTEMPTS_MAX else Standing.GIVEN_UP

    def _account_for(self, key: Hashable) -> None:
        """List a call that was passed over for others, as long as none of them has been examined."""
        if (name := self._passed_over.get(key)) is None:
            return
        if self._taken[key]:
            self.finish(name, key)
        else:
            self.leave_unfinished(name, key, BOUND)
