"""Mailboxes: bounded queues with one reader.

A full mailbox refuses a request, and its sender immediately gets `MailboxFull`. A message without an answer is dropped,
which Raft tolerates.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

import trio

from trinamo.actor.outbox import Outbox
from trinamo.actor.reply import Reply
from trinamo.base import NodeId
from trinamo.wire import Message

MAILBOX_SIZE = 8192  # a gateway has at most 4,096 connections; the rest is room for peers
BATCH_SIZE_MAX = 64  # messages; about 1 ms of work, then other tasks run


class Envelope(NamedTuple):
    """A message with its sender. `reply` is None for a message without an answer."""

    sender: NodeId
    message: Message
    reply: Reply[Any] | None


class Mailbox:
    """A queue of messages for one actor."""

    __slots__ = ("_handle", "_outbox", "_queue", "_reader", "_unfinished", "limit")

    def __init__(self, limit: int = MAILBOX_SIZE) -> None:
        self.limit = limit
        self._queue: list[Envelope] = []
        self._unfinished: list[Envelope] = []
        self._reader: trio.lowlevel.Task | None = None
        self._outbox: Outbox | None = None
        self._handle: Callable[[list[Envelope]], None] | None = None

    def __len__(self) -> int:
        return len(self._queue)

    def handle_directly(self, outbox: Outbox, handle: Callable[[list[Envelope]], None]) -> None:
        """Pass messages that arrive within a block of `outbox` to `handle` at its end, if the reader waits in `drain`.

        `handle` must catch the exceptions of the actor, and then cancel the reader. The messages count as unhandled then.
        """
        self._outbox, self._handle = outbox, handle

    def put(self, envelope: Envelope) -> bool:
        """Add a message and return True, or return False if the mailbox is full."""
        if len(self._queue) >= self.limit:
            return False
        self.put_own(envelope)
        return True

    def put_own(self, envelope: Envelope) -> None:
        """Add the result of work that the actor itself began. It is never refused, because the actor limits this work."""
        self._queue.append(envelope)
        outbox = self._outbox
        if outbox is None or not outbox.depth:
            self.wake()
        elif len(self._queue) == 1:
            outbox.mailboxes.append(self)

    def flush(self) -> None:
        """Handle the messages at once if the reader is idle and they are few. Otherwise leave them to the reader."""
        assert self._handle is not None
        if self._reader is None or len(self._queue) > BATCH_SIZE_MAX:
            self.wake()
            return
        self._unfinished, self._queue = self._queue, []
        self._handle(self._unfinished)
        if self._reader is not None:  # otherwise it was cancelled, or it was woken and `drain` replaces them
            self._unfinished = []

    def wake(self) -> None:
        """Let `drain` return, even without messages."""
        reader = self._reader
        if reader is not None:
            self._reader = None
            trio.lowlevel.reschedule(reader)

    async def drain(self) -> list[Envelope]:
        """Wait for messages and return all of them in order of arrival. The messages of the last call count as handled."""
        self._unfinished = []
        if self._queue:
            await trio.lowlevel.checkpoint()
        else:
            self._reader = trio.lowlevel.current_task()
            await trio.lowlevel.wait_task_rescheduled(self._on_cancel)
        queue, self._queue = self._queue, []
        self._unfinished = queue
        return queue

    def drain_nowait(self) -> list[Envelope]:
        """Empty the mailbox without waiting."""
        queue, self._queue = self._queue, []
        return queue

    def resume(self, postponed: list[Envelope]) -> None:
        """Count messages of an earlier `drain` among those of the last one, because the actor handles them now."""
        self._unfinished = postponed + self._unfinished

    def pop_unhandled(self) -> list[Envelope]:
        """Return the messages of the last `drain`, which count as unhandled if the actor ended before the next one."""
        unfinished, self._unfinished = self._unfinished, []
        return unfinished

    def _on_cancel(self, _: Any) -> trio.lowlevel.Abort:
        self._reader = None
        return trio.lowlevel.Abort.SUCCEEDED
