"""The outbox of a node: delivers the messages of a batch of work at its end, without a pass of the event loop.

    with system.outbox:
        ...  # work that sends messages, and never waits

To wake a task takes as long as to evaluate a write, and a write would wake five: that of its replica, and those that send and
receive the append and its acknowledgement. Instead, at the end of the `with` block,

* each idle actor with a direct mailbox (`Mailbox.handle_directly`) handles the messages that it got within the block, and then
* each link sends one frame (`Channel.send_nowait`). A node of this process answers it at once.

So the appends of many partitions share a frame. The frames are the same as those that the tasks of the links send.

1. No message is handled before the block has ended. So an actor is never entered while it works.
2. A block flushes each mailbox and each link once. Later messages are left to their tasks. So actors cannot hold the event
   loop by answering each other.
3. If a block ends with an exception, its messages are left to the tasks too: its actor must be stopped before it gets an
   answer.
"""

from typing import Protocol


class Destination(Protocol):
    """A mailbox or a link: messages, and a task that handles or sends them."""

    def flush(self) -> None:
        """Handle or send the messages at once if that is possible, and otherwise wake the task."""

    def wake(self) -> None:
        """Leave the messages to the task."""


def _flush_once(destinations: list[Destination]) -> None:
    """Remove and flush the destinations, except those that are added meanwhile."""
    left = len(destinations)
    while left:
        left -= 1
        destinations.pop(0).flush()


class Outbox:
    """A context manager that collects the mailboxes and links with new messages, and flushes them."""

    __slots__ = ("depth", "links", "mailboxes")

    def __init__(self) -> None:
        self.depth = 0
        """The number of blocks that have begun and not ended. If it is 0, a message wakes a task at once."""
        self.mailboxes: list[Destination] = []
        self.links: list[Destination] = []

    def __enter__(self) -> None:
        self.depth += 1

    def __exit__(self, error_type: object, error: object, traceback: object) -> None:
        mailboxes, links = self.mailboxes, self.links
        if self.depth > 1 or not (links or mailboxes):
            self.depth -= 1
            return
        try:
            if error is None:
                if mailboxes:
                    _flush_once(mailboxes)
                _flush_once(links)
        finally:
            self.depth = 0
            while mailboxes or links:
                (mailboxes or links).pop().wake()
