"""Makes `Fault.fired` count only the effects that reach the caller.

1. A fault makes its random choice when a request arrives, so that a seed repeats the choices.
2. A fault that changes the response also counts at once, so that concurrent requests cannot exceed its `count`. If an error or
   another fault hides the change, the firing is taken back. The fault then applies to a later request.
3. A fault that loses the response counts only after the request has succeeded. Otherwise a failing request would hold the
   fault's `count` while a concurrent write escapes.
"""

from collections.abc import Hashable, Iterable
from enum import Enum, auto

from trinamo.faults.fault import Fault


class Change(Enum):
    """How a fault changes a response."""

    SKIPPED_PART = auto()
    CANCELLATION = auto()
    STALE_READ = auto()
    SHORT_PAGE = auto()


class Firings:
    """The faults that have chosen one request, whose outcome is not known yet."""

    def __init__(self) -> None:
        self._fired: list[Fault] = []
        self._causes: dict[tuple[Change, Hashable], int] = {}  # positions in `_fired`
        self._losing: list[Fault] = []

    def add(self, fault: Fault, change: Change, parts: Iterable[Hashable] = (None,)) -> None:
        """Record that a fault has fired. It hides earlier firings that made the same change to the same parts."""
        for part in parts:
            self._causes[change, part] = len(self._fired)
        self._fired.append(fault)

    def keep_only(self, *visible: Change) -> None:
        """Take back each firing that caused none of these changes. Call this once, when the outcome is known."""
        kept = {position for (change, _), position in self._causes.items() if change in visible}
        for position, fault in enumerate(self._fired):
            if position not in kept:
                fault.fired -= 1

    def postpone_loss(self, fault: Fault) -> None:
        """Take back the firing of a fault that loses the response, until `fire_loss`."""
        fault.fired -= 1
        self._losing.append(fault)

    def fire_loss(self) -> Fault | None:
        """Count and return the fault that loses a successful response, if any. `lost_answer` goes before `drop_reply`."""
        for fault in sorted(self._losing, key=lambda each: each.name == "drop_reply"):
            if fault.fired != fault.fields.get("count"):
                fault.fired += 1
                return fault
        return None
