"""Log entries, and the hard state of a member."""

import enum
from typing import Final

from trinamo.base import Index, NodeId, Term, immutable
from trinamo.wire import Message


class EntryKind(enum.IntEnum):
    """The purpose of an entry."""

    NOOP = 0  # a new leader's first entry, or the one after a learner has lost its log; no payload
    DATA = 1  # the state machine
    CONFIG = 2  # Raft itself: a change of membership


# Every write needs these, and members of an enum are slow to look up.
DATA: Final = EntryKind.DATA
CONFIG: Final = EntryKind.CONFIG


@immutable
class Entry(Message):
    """One entry of the log."""

    WIRE = "raft.entry"
    index: Index
    term: Term
    kind: EntryKind
    payload: bytes


@immutable
class HardState:
    """The state that a member must make durable before it answers (Raft, figure 2)."""

    term: Term = Term(0)
    vote: NodeId | None = None
    commit: Index = Index(0)
