"""Actors: one task, one mailbox, one state.

An actor handles messages in `receive`, which is synchronous, so no other task sees a partial change of its state. It
awaits only its mailbox. Work that takes time runs in another task, which sends the result as a message
(docs/design/evaluation.md, rule 6).

A broken invariant raises an exception in `receive` and ends the actor. `trinamo.actor.supervision` restarts it.
"""

from trinamo.actor.mailbox import MAILBOX_SIZE, Envelope, Mailbox
from trinamo.base import OutcomeUnknown, Stopped


class Actor:
    """The base class of actors. Subclasses implement `receive`."""

    def __init__(self, name: int | str, mailbox_limit: int = MAILBOX_SIZE) -> None:
        self.name = name
        self.mailbox = Mailbox(mailbox_limit)

    def receive(self, batch: list[Envelope]) -> None:
        """Handle messages in order. Every request must be answered, now or later."""
        raise NotImplementedError

    def stopped(self) -> None:
        """Called when the actor has ended. It must answer the requests that it has kept for later."""

    async def run(self) -> None:
        """Handle messages until cancelled."""
        drain, receive = self.mailbox.drain, self.receive
        while True:
            receive(await drain())

    def fail_unanswered(self) -> None:
        """Fail all unanswered requests of an actor that has ended: those in the mailbox, and those that it was handling."""
        for envelope in self.mailbox.drain_nowait():
            if envelope.reply is not None:
                envelope.reply.fail(Stopped("the actor has stopped"))
        for envelope in self.mailbox.pop_unhandled():
            if envelope.reply is not None:
                envelope.reply.fail(OutcomeUnknown("the actor ended while it handled the request"))
