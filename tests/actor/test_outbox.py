"""The outbox: within one process, messages are delivered at the end of a block, without a task."""

from collections.abc import AsyncIterator, Callable
from contextlib import suppress

import pytest
import structlog.testing
import trio
from trio.testing import MockClock, wait_all_tasks_blocked

from actor.systems import N1, N2, Listener, Pair, Ping, Pong, Word, linked, pair
from cluster.clusters import running
from trinamo.actor import BATCH_SIZE_MAX, ActorSystem, CallbackReply, Envelope
from trinamo.actor.link import FLUSHED_SIZE_MAX
from trinamo.base import NodeId, OutcomeUnknown


@pytest.fixture
async def both() -> AsyncIterator[Pair]:
    async with pair() as both:
        yield both


def record(system: ActorSystem) -> list[str]:
    """Return a list that gets the text of each `Word` when the system processes it."""
    texts: list[str] = []
    system.inline(Word, lambda _name, _sender, word: texts.append(word.text))
    return texts


async def test_messages_are_processed_when_the_outermost_block_ends(
    autojump_clock: MockClock, both: Pair
) -> None:
    received = record(both.n2)
    for _ in range(2):
        received.clear()
        with both.n1.outbox:
            with both.n1.outbox:
                both.n1.tell(N2, "any", Word("one"))
            both.n1.tell(N2, "any", Word("two"))
            assert received == []
        assert received == ["one", "two"]


async def direct_listener(both: Pair, answer: Callable[[Envelope], None] = lambda _: None) -> Listener:
    """Return an idle actor of n1 whose mailbox is direct."""
    listener = Listener(answer, mailbox_limit=1_000)
    listener.mailbox.handle_directly(both.n1.outbox, listener.receive)
    both.host(both.n1, listener)
    await wait_all_tasks_blocked()
    return listener


async def test_an_idle_actor_handles_its_messages_when_the_block_ends_and_its_own_follow(
    autojump_clock: MockClock, both: Pair
) -> None:
    received = record(both.n2)
    listener = await direct_listener(both, lambda _: both.n1.tell(N2, "any", Word("handled")))
    with both.n1.outbox:
        for number in range(2):
            both.n1.tell(N1, "listener", Pong(number))
        assert listener.heard == []
    assert [envelope.message for envelope in listener.heard] == [Pong(0), Pong(1)]
    assert received == ["handled"] * 2
    assert listener.mailbox.pop_unhandled() == []


async def test_a_message_of_an_actor_to_itself_is_left_to_its_task(
    autojump_clock: MockClock, both: Pair
) -> None:
    def repeat(envelope: Envelope) -> None:
        if envelope.message == Pong(0):
            both.n1.tell(N1, "listener", Pong(1))

    listener = await direct_listener(both, repeat)
    with both.n1.outbox:
        both.n1.tell(N1, "listener", Pong(0))
    assert len(listener.heard) == 1
    await wait_all_tasks_blocked()
    assert len(listener.heard) == 2


@pytest.mark.parametrize(("before", "within"), [(1, 1), (0, BATCH_SIZE_MAX + 1)])
async def test_messages_are_left_to_an_actor_that_is_not_idle_or_gets_many(
    autojump_clock: MockClock, both: Pair, before: int, within: int
) -> None:
    listener = await direct_listener(both)
    for number in range(before):
        both.n1.tell(N1, "listener", Pong(number))
    with both.n1.outbox:
        for number in range(before, before + within):
            both.n1.tell(N1, "listener", Pong(number))
    assert listener.heard == []
    await wait_all_tasks_blocked()
    assert [envelope.message for envelope in listener.heard] == [*map(Pong, range(before + within))]


async def test_an_answer_arrives_at_once_and_what_results_from_it_is_left_to_the_tasks(
    autojump_clock: MockClock, both: Pair
) -> None:
    numbers: list[int] = []

    def answer(_name: str, sender: NodeId, message: Pong) -> None:
        numbers.append(message.number)
        if message.number < 9:
            (both.n2 if sender == N1 else both.n1).tell(sender, "any", Pong(message.number + 1))

    both.n1.inline(Pong, answer)
    both.n2.inline(Pong, answer)
    with both.n1.outbox:
        both.n1.tell(N2, "any", Pong(0))
    assert numbers == [0, 1]
    await wait_all_tasks_blocked()
    assert numbers == list(range(10))


async def test_the_messages_of_a_block_that_fails_are_left_to_the_tasks(
    autojump_clock: MockClock, both: Pair
) -> None:
    received = record(both.n2)
    with suppress(ValueError), both.n1.outbox:
        both.n1.tell(N2, "any", Word("one"))
        raise ValueError
    assert received == []
    await wait_all_tasks_blocked()
    assert received == ["one"]


async def test_a_large_frame_is_left_to_the_tasks_and_is_not_overtaken(
    autojump_clock: MockClock, both: Pair
) -> None:
    """The small message follows while the large one is queued, is in the channel, or was processed."""
    received = record(both.n2)
    for passes in [0, 1, 2, 3] * 8:  # Trio runs the tasks of a pass in random order
        received.clear()
        with both.n1.outbox:
            both.n1.tell(N2, "any", Word("large", bytes(FLUSHED_SIZE_MAX)))
        assert received == []
        for _ in range(passes):
            await trio.lowlevel.checkpoint()
        with both.n1.outbox:
            both.n1.tell(N2, "any", Word("small"))
        await wait_all_tasks_blocked()
        assert received == ["large", "small"]


async def test_an_exception_of_the_receiver_ends_the_link_and_does_not_reach_the_sender(
    autojump_clock: MockClock, both: Pair
) -> None:
    def fail(_name: str, _sender: NodeId, _word: Word) -> None:
        raise ValueError("planted")

    both.n2.inline(Word, fail)
    outcomes: list[object] = []
    with structlog.testing.capture_logs() as logs, both.n1.outbox:
        both.n1.tell(N2, "any", Word("one"))
        both.n1.send_request(N2, "any", Ping(1), CallbackReply[Pong](1e9, outcomes.append))
    await wait_all_tasks_blocked()
    assert [line["event"] for line in logs] == ["link failed"]
    assert [type(outcome) for outcome in outcomes] == [OutcomeUnknown]
    await linked(both.n1, N2)


async def test_a_crashed_node_processes_nothing(autojump_clock: MockClock, both: Pair) -> None:
    received = record(both.n2)
    with both.n1.outbox:
        both.n1.tell(N2, "any", Word("one"))
        both.network.sever()
    await wait_all_tasks_blocked()
    assert received == []


async def test_injected_network_faults_are_not_bypassed(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        sender, received = cluster.nodes[0].system, record(cluster.nodes[1].system)
        await linked(sender, N2)
        cluster.faults.isolate(N2)
        with sender.outbox:
            sender.tell(N2, "any", Word("one"))
        await wait_all_tasks_blocked()
        assert received == []
