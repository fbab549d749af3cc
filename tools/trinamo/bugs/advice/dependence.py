"""Says whether a write depends on the item that its call has read before. Only values and requests count, and no names.

Requests cannot prove a dependence, so these are the patterns in which programs nearly always have one. A text that is replaced
is not among them. `SET a = :taken` after a check looks just like `SET b = :title` without one, and only chaos can tell them apart.
"""

from decimal import Decimal
from enum import Enum, auto
from typing import Final, NamedTuple

from trinamo.access.writes import ActionEffect
from trinamo.base import Tree
from trinamo.bugs.findings.senders import Sender

TIMESTAMP_MIN: Final = 10**9  # seconds since 1970, in 2001

_COLLECTIONS: Final = frozenset({"L", "M", "SS", "NS", "BS"})


class Read(NamedTuple):
    """`item` is None if there was none."""

    at: float
    sender: Sender
    operation: str
    item: Tree | None
    is_consistent: bool

    @property
    def is_by_key(self) -> bool:
        """A Query or a Scan mostly finds the items to work on, and decides nothing about their values."""
        return self.operation not in ("Query", "Scan")


class Dependence(Enum):
    NONE = auto()
    """Example: the call replaces a text, or sets a timestamp."""
    COMPUTED = auto()
    """The new value is made from the old one. Example: `SET n = :sum`, or a list with one more element."""
    PERMITTED = auto()
    """The old value has allowed the change. Example: `ADD stock :minus_one` after a look at the stock, or a flag that flips."""


def dependence_of(effect: ActionEffect, read: Read) -> Dependence:
    """Judge what an update does to one attribute."""
    old = (read.item or {}).get(effect.attribute)
    if old is None:
        return Dependence.NONE
    if effect.how == "adds to":
        return _of_addition(effect, read)
    if effect.how == "sets" and effect.whole and effect.value not in (None, old):
        return _of_replacement(old, effect.value or {}, read)
    return Dependence.NONE


def _of_addition(effect: ActionEffect, read: Read) -> Dependence:
    """The addition is atomic, but a check before it is not. A counter that only rises has a limit only if it is read with care."""
    was_checked = effect.subtracts or read.is_consistent
    return Dependence.PERMITTED if read.is_by_key and was_checked else Dependence.NONE


def _of_replacement(old: Tree, new: Tree, read: Read) -> Dependence:
    if "BOOL" in old:
        return Dependence.PERMITTED if read.is_by_key else Dependence.NONE
    if "N" in old:
        is_computed = Decimal(old["N"]) < TIMESTAMP_MIN  # a timestamp is set whatever it was
    elif "S" in old:
        is_computed = bool(old["S"]) and new.get("S", "").startswith(old["S"])
    else:
        is_computed = not _COLLECTIONS.isdisjoint(old)
    return Dependence.COMPUTED if is_computed else Dependence.NONE
