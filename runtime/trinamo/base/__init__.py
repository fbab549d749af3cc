"""Identifiers, errors, types and class decorators that every package uses.

It may import no other package.
"""

from trinamo.base.errors import (
    DeadlineExceeded,
    LinkDown,
    LocksRefused,
    MailboxFull,
    MemoryFull,
    NotLeader,
    OperatingError,
    OutcomeUnknown,
    Overloaded,
    ProposalDropped,
    Stopped,
    StorageDamaged,
    StorageError,
    StorageFull,
    WireError,
    WorkIsOver,
    WrongEpoch,
)
from trinamo.base.ids import Index, KeyspaceId, NodeId, PartitionId, Term
from trinamo.base.immutable import frozen, immutable
from trinamo.base.trees import ReadOnlyTree, Tree

__all__ = [
    "DeadlineExceeded",
    "Index",
    "KeyspaceId",
    "LinkDown",
    "LocksRefused",
    "MailboxFull",
    "MemoryFull",
    "NodeId",
    "NotLeader",
    "OperatingError",
    "OutcomeUnknown",
    "Overloaded",
    "PartitionId",
    "ProposalDropped",
    "ReadOnlyTree",
    "Stopped",
    "StorageDamaged",
    "StorageError",
    "StorageFull",
    "Term",
    "Tree",
    "WireError",
    "WorkIsOver",
    "WrongEpoch",
    "frozen",
    "immutable",
]
