"""Mailboxes, replies and supervision, on one node."""

from itertools import pairwise

import pytest
import trio
from trio.testing import MockClock, wait_all_tasks_blocked

from actor.systems import N1, Listener, Ping, Pong, Word, echo, system
from trinamo.actor import Actor, ActorSystem, Envelope, Mailbox, Reply, supervise
from trinamo.actor.supervision import PAUSE_MAX_S, PAUSE_MIN_S
from trinamo.base import MailboxFull, OutcomeUnknown, Stopped, WrongEpoch
from trinamo.world import MemoryHub, SystemClock


def alone() -> ActorSystem:
    return system(MemoryHub(), N1)[0]


async def test_a_full_mailbox_refuses_asks_and_drops_tells() -> None:
    n1, actor = alone(), Listener(mailbox_limit=2)
    n1.register(actor)
    taken = [n1.ask(N1, "listener", Ping(number), 5.0) for number in range(2)]
    with pytest.raises(MailboxFull):
        await n1.ask(N1, "listener", Ping(2), 5.0).wait()
    n1.tell(N1, "listener", Word("dropped"))
    assert [envelope.message for envelope in actor.mailbox.drain_nowait()] == [Ping(0), Ping(1)]
    assert not any(reply.done for reply in taken)


async def test_messages_are_drained_in_the_order_of_arrival() -> None:
    mailbox = Mailbox()
    envelopes = [Envelope(N1, Ping(number), None) for number in range(3)]
    assert all(mailbox.put(envelope) for envelope in envelopes)
    assert await mailbox.drain() == envelopes
    assert len(mailbox) == 0


async def test_a_cancelled_reader_loses_no_message() -> None:
    mailbox = Mailbox()
    with trio.move_on_after(0):
        await mailbox.drain()
    mailbox.put(Envelope(N1, Ping(1), None))
    assert await mailbox.drain() == [Envelope(N1, Ping(1), None)]


async def test_a_late_answer_does_not_wake_a_cancelled_waiter() -> None:
    reply: Reply[Pong] = Reply(5.0)
    left = trio.Event()

    async def wait() -> None:
        with scope:
            await reply.wait()
        left.set()
        await trio.sleep_forever()

    scope = trio.CancelScope()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(wait)
        await wait_all_tasks_blocked()
        scope.cancel()
        await left.wait()
        reply.resolve(Pong(1))  # would end the task's sleep if the reply still knew the task
        await wait_all_tasks_blocked()
        assert await reply.wait() == Pong(1)
        nursery.cancel_scope.cancel()


async def test_a_request_is_answered_once() -> None:
    reply: Reply[Pong] = Reply(5.0)
    reply.resolve(Pong(1))
    reply.resolve(Pong(2))
    reply.fail(Stopped("too late"))
    assert await reply.wait() == Pong(1)


async def test_a_request_past_its_deadline_has_an_unknown_outcome() -> None:
    n1 = alone()
    n1.register(Listener())
    early, late = (n1.ask(N1, "listener", Ping(number), number) for number in (1, 2))
    n1.fail_overdue(1.0)
    with pytest.raises(OutcomeUnknown, match="in time"):
        await early.wait()
    assert not late.done


async def test_a_request_to_an_unknown_actor_has_the_wrong_epoch() -> None:
    with pytest.raises(WrongEpoch, match="n1 has no 7"):
        await alone().ask(N1, 7, Ping(1), 5.0).wait()


async def test_a_stopped_system_refuses_requests_and_gives_pending_ones_an_unknown_outcome() -> None:
    n1 = alone()
    n1.register(Listener())
    waiting = n1.ask(N1, "listener", Ping(1), 5.0)
    n1.stop()
    with pytest.raises(OutcomeUnknown):
        await waiting.wait()
    with pytest.raises(Stopped):
        await n1.ask(N1, "listener", Ping(2), 5.0).wait()


async def test_inline_messages_are_handled_at_once_and_requests_never() -> None:
    n1, actor, heard = alone(), Listener(), []
    n1.register(actor)
    n1.inline(Ping, lambda _name, sender, message: heard.append((sender, message)))
    n1.tell(N1, "listener", Ping(1))
    assert heard == [(N1, Ping(1))]
    n1.ask(N1, "listener", Ping(2), 5.0)
    assert heard == [(N1, Ping(1))]
    assert [envelope.message for envelope in actor.mailbox.drain_nowait()] == [Ping(2)]


class Faulty(Actor):
    """Fails at every message."""

    def __init__(self) -> None:
        super().__init__("faulty")

    def receive(self, batch: list[Envelope]) -> None:
        raise AssertionError("an invariant is broken")


@pytest.mark.slow
async def test_a_failing_actor_is_started_again_after_growing_pauses(autojump_clock: MockClock) -> None:
    starts: list[float] = []

    class Broken(Faulty):
        async def run(self) -> None:
            starts.append(trio.current_time())
            if len(starts) == 10:
                await SystemClock().sleep_until(trio.current_time() + PAUSE_MAX_S)
            raise AssertionError("an invariant is broken")

    with trio.move_on_after(60):
        await supervise(Broken(), SystemClock())
    pauses = [later - earlier for earlier, later in pairwise(starts)]
    assert pauses[:9] == pytest.approx([min(PAUSE_MIN_S * 2**n, PAUSE_MAX_S) for n in range(9)])
    assert pauses[9:11] == pytest.approx([PAUSE_MAX_S + PAUSE_MIN_S, 2 * PAUSE_MIN_S])


async def test_requests_in_the_mailbox_of_a_failed_actor_were_not_taken(autojump_clock: MockClock) -> None:
    n1 = alone()
    waiting: list[Reply[Pong]] = []

    class Late(Faulty):
        def receive(self, batch: list[Envelope]) -> None:
            waiting.append(n1.ask(N1, "faulty", Ping(2), 5.0))
            super().receive(batch)

    async with trio.open_nursery() as nursery:
        actor = Late()
        n1.register(actor)
        n1.tell(N1, "faulty", Word("break"))
        nursery.start_soon(supervise, actor, SystemClock())
        await wait_all_tasks_blocked()
        assert waiting[0].done
        with pytest.raises(Stopped):
            await waiting[0].wait()
        nursery.cancel_scope.cancel()


async def test_requests_that_a_failed_actor_was_handling_have_an_unknown_outcome_at_once() -> None:
    n1, actor = alone(), Faulty()
    n1.register(actor)
    replies = [n1.ask(N1, "faulty", Ping(number), 5.0) for number in range(2)]
    async with trio.open_nursery() as nursery:
        nursery.start_soon(supervise, actor, SystemClock())
        await wait_all_tasks_blocked()
        for reply in replies:
            assert reply.done
            with pytest.raises(OutcomeUnknown):
                await reply.wait()
        nursery.cancel_scope.cancel()


async def test_requests_that_a_cancelled_actor_was_handling_have_an_unknown_outcome() -> None:
    class Slow(Listener):
        async def run(self) -> None:
            self.receive(await self.mailbox.drain())
            await trio.sleep_forever()

    n1, actor = alone(), Slow()
    n1.register(actor)
    reply = n1.ask(N1, "listener", Ping(1), 5.0)

    async with trio.open_nursery() as nursery:
        nursery.start_soon(supervise, actor, SystemClock())
        await wait_all_tasks_blocked()
        assert not reply.done
        nursery.cancel_scope.cancel()
    assert reply.done
    with pytest.raises(OutcomeUnknown):
        await reply.wait()


async def test_a_local_ask_is_answered() -> None:
    n1, actor = alone(), Listener(echo)
    n1.register(actor)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(actor.run)
        assert await n1.ask(N1, "listener", Ping(7), 5.0).wait() == Pong(7)
        nursery.cancel_scope.cancel()
