"""The active faults of a cluster, by id, in the order in which they were added."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from trinamo.access.accesses import Access
from trinamo.faults.fault import Fault, Rng
from trinamo.faults.fields import InvalidFault
from trinamo.faults.selection import selects_request
from trinamo.faults.verbs import ALIASES, VERBS, Kind, Verb

FAULTS_MAX: Final = 1_000


class Faults:
    """The active faults. `seeded` makes the random number generator of a fault, `draw_seed` a seed if none is given."""

    def __init__(
        self, monotonic: Callable[[], float], seeded: Callable[[int], Rng], draw_seed: Callable[[], int]
    ) -> None:
        self._monotonic = monotonic
        self._seeded = seeded
        self.draw_seed = draw_seed
        self._faults: dict[str, Fault] = {}
        self._next = 1
        self.affect_requests = False  # read for every request

    def __repr__(self) -> str:
        return f"<Faults {len(self._faults)}>"

    def add(self, verb: Verb, fields: Mapping[str, Any]) -> Fault:
        """Add a fault. Raises `InvalidFault` when there are too many."""
        if len(self._faults) >= FAULTS_MAX:
            raise InvalidFault(f"there are already {FAULTS_MAX} faults; remove some")
        values = dict(fields)
        if "probability" in values:
            # The seed is listed with the fault, so a user can repeat it.
            values.setdefault("seed", self.draw_seed())
        fault = self._make(self._next, verb, values, values.get("seconds"))
        self._faults[fault.id] = fault
        self._update()
        return fault

    def export(self) -> list[tuple[int, str, dict[str, Any], float | None]]:
        """Return the number, verb, fields and remaining seconds of each fault, for `adopt` in another process."""
        now = self._monotonic()
        return [
            (
                int(fault.id[1:]),
                fault.verb.name,
                fault.fields,
                None if fault.ends is None else fault.ends - now,
            )
            for fault in self._faults.values()
        ]

    def adopt(self, exported: Iterable[tuple[int, str, dict[str, Any], float | None]]) -> None:
        """Have the same faults as another process. Those that are here already keep their counts."""
        faults: dict[str, Fault] = {}
        for number, verb, fields, seconds in exported:
            known = VERBS[ALIASES.get(verb, verb)]  # a node of 0.18 sends the alias
            fault = self._faults.get(f"f{number}") or self._make(number, known, fields, seconds)
            faults[fault.id] = fault
        self._faults = faults
        self._update()

    def _make(self, number: int, verb: Verb, fields: dict[str, Any], seconds: float | None) -> Fault:
        self._next = max(self._next, number + 1)
        ends = None if seconds is None else self._monotonic() + seconds
        return Fault(f"f{number}", verb, fields, ends, self._seeded(fields.get("seed", 0)))

    def remove(self, id_: str) -> Fault:
        """Remove a fault. Raises `InvalidFault` if there is none with this id."""
        fault = self._faults.pop(id_, None)
        if fault is None:
            raise InvalidFault(f"there is no fault {id_!r}")
        self._update()
        return fault

    def clear(self, kind: Kind | None = None) -> list[Fault]:
        """Remove all faults, or those of one kind, and return them."""
        removed = [fault for fault in self._faults.values() if kind in (None, fault.verb.kind)]
        for fault in removed:
            del self._faults[fault.id]
        self._update()
        return removed

    def put_back(self, removed: Sequence[Fault]) -> None:
        """Make faults active again that `clear` has returned, with their IDs and counts."""
        self._faults = {fault.id: fault for fault in removed} | self._faults
        self._update()

    def remove_ended(self) -> list[Fault]:
        """Remove the faults whose duration has ended, and return them."""
        now = self._monotonic()
        removed = [fault for fault in self._faults.values() if fault.ends is not None and fault.ends <= now]
        for fault in removed:
            del self._faults[fault.id]
        if removed:
            self._update()
        return removed

    def __iter__(self) -> Iterator[Fault]:
        return iter(list(self._faults.values()))

    def selecting(self, operation: str, parts: Sequence[Access], caller: str) -> list[Fault]:
        """Return the faults that select a request. Whether each affects it is decided by `Fault.fires`."""
        return [
            fault
            for fault in self._faults.values()
            if fault.verb.kind is Kind.REQUEST and selects_request(fault.fields, operation, parts, caller)
        ]

    def of_kind(self, kind: Kind) -> list[Fault]:
        return [fault for fault in self._faults.values() if fault.verb.kind is kind]

    def _update(self) -> None:
        self.affect_requests = any(fault.verb.kind is Kind.REQUEST for fault in self._faults.values())
