"""Operating errors: failures between the parts of a cluster, which a correct program must handle.

Each class has two attributes that decide about retries (docs/design/routing.md, rule 1):

* `retryable`: may the same request be sent again without harm?
* `outcome_known`: is it certain that the request had no effect?

Invariant: `retryable` implies `outcome_known`. A request whose outcome is unknown is never repeated
automatically; only the user can decide that.
"""

from typing import ClassVar

from trinamo.base.ids import NodeId


class OperatingError(Exception):
    """Base of all operating errors. `str(error)` is one line for a person."""

    retryable: ClassVar[bool] = False
    outcome_known: ClassVar[bool] = True


class NotLeader(OperatingError):
    """This replica does not lead its group. `leader` is a hint: the leader as far as this replica knows."""

    retryable = True

    def __init__(self, leader: NodeId | None = None) -> None:
        super().__init__(f"not the leader; try {leader}" if leader else "not the leader")
        self.leader = leader


class WrongEpoch(OperatingError):
    """The sender had an outdated catalog: the partition is not on this node, or has another epoch or range."""

    retryable = True


class MailboxFull(OperatingError):
    """The actor's mailbox is full. The request was not accepted."""

    retryable = True


class Overloaded(MailboxFull):
    """The request has waited in a queue for as long as a request may. It had no effect."""


class LinkDown(OperatingError):
    """No connection to the node; the request was not sent."""

    retryable = True


class ProposalDropped(OperatingError):
    """The group has too many uncommitted bytes, or is transferring its leadership; nothing was proposed."""

    retryable = True


class DeadlineExceeded(OperatingError):
    """The deadline passed before the request was proposed."""


class OutcomeUnknown(OperatingError):
    """The request was sent and its answer was lost: it may have been performed."""

    outcome_known = False


class Stopped(OperatingError):
    """The node or actor is stopping. The request was not accepted."""

    retryable = True


class WireError(OperatingError):
    """Received bytes are not a valid frame or message. The connection must be closed."""


class StorageError(OperatingError):
    """The store failed or is damaged. The request may have been performed in part."""

    outcome_known = False


class StorageDamaged(StorageError):
    """The store is damaged and cannot return what it holds. Another replica may have it."""

    retryable = True
    outcome_known = True


class StorageFull(OperatingError):
    """The disk or the memory is almost full, so new data is refused. The request had no effect."""


class MemoryFull(StorageFull):
    """It is the memory, in which the portable engine keeps its rows."""


class WorkIsOver(OperatingError):
    """The split, index or replica that a request needs is complete, cancelled, deleted or unknown. It had no effect."""


class LocksRefused(OperatingError):
    """The items get no locks now, because of a split or another attempt of the transaction. The request had no effect."""
