"""The outbox of a node: sends the messages of a batch of work at its end, without a pass of the event loop.

    with system.outbox:
        ...  # work that sends messages, and never waits

A link has a task that sends and one that receives, so an append and its acknowledgement would take four passes. If the nodes
share a process (`trinamo.world.DirectChannel`), the followers instead process the append at the end of the leader's `with`
block, and the leader their acknowledgements. The frames are the same.

1. No message is processed before the block has ended. So an actor is never entered while it works.
2. Messages that result from the answers are left to the tasks of the links. So two nodes cannot hold the event loop by
   answering each other.
3. If a block ends with an exception, its messages are left to the tasks too: its actor must be stopped before it gets an
   answer.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from trinamo.actor.link import Link


class Outbox:
    """A context manager that collects the links with new messages, and flushes them."""

    __slots__ = ("depth", "links")

    def __init__(self) -> None:
        self.depth = 0
        """The number of blocks that have begun and not ended. Outside of all, a link wakes its task."""
        self.links: list[Link] = []

    def __enter__(self) -> None:
        self.depth += 1

    def __exit__(self, error_type: object, error: object, traceback: object) -> None:
        links = self.links
        try:
            if self.depth == 1 and error is None:
                for _ in range(len(links)):
                    links.pop(0).flush()
        finally:
            self.depth -= 1
            while links and not self.depth:
                links.pop().wake_sender()
