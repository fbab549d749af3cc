"""Links: two actor systems over one network, and peers that send malformed frames."""

from typing import Any

import attrs
import cbor2
import pytest
import structlog.testing
import trio
from trio.testing import MockClock, wait_all_tasks_blocked

from actor.systems import CLUSTER, N1, N2, Listener, Ping, Pong, Word, echo, linked, pair, system
from trinamo.actor import Envelope, Request
from trinamo.actor.failure_detector import SILENCE_MAX_S
from trinamo.actor.peers import BUFFERED_MESSAGES_MAX, PROTOCOL_VERSION
from trinamo.actor.replay_window import WINDOW, ReplayWindow
from trinamo.base import (
    LinkDown,
    MemoryFull,
    NodeId,
    NotLeader,
    OutcomeUnknown,
    ProposalDropped,
    WireError,
    WrongEpoch,
)
from trinamo.wire import FRAME_SIZE_MAX, encode_frame, to_wire
from trinamo.world import Channel, MemoryHub

SOON = 1e9
VAST = Word("vast", bytes(FRAME_SIZE_MAX))


@attrs.frozen
class VastPing(Request[Pong]):
    WIRE = "test.actor.vast_ping"
    raw: bytes


def answer_vast(envelope: Envelope) -> None:
    assert envelope.reply is not None
    envelope.reply.resolve(VAST)


async def test_asks_are_answered_and_tells_arrive_in_order(autojump_clock: MockClock) -> None:
    async with pair() as both:
        actor = Listener(echo)
        both.host(both.n2, actor)
        for number in range(5):
            both.n1.tell(N2, "listener", Word(str(number)))
        assert await both.n1.ask(N2, "listener", Ping(7), SOON).wait() == Pong(7)
        assert [envelope.message for envelope in actor.heard] == [*(Word(str(n)) for n in range(5)), Ping(7)]
        assert {envelope.sender for envelope in actor.heard} == {N1}


@pytest.mark.parametrize(
    "error", [NotLeader(N1), NotLeader(), ProposalDropped("too many"), WrongEpoch("old"), MemoryFull("n2")]
)
async def test_an_error_arrives_unchanged(
    autojump_clock: MockClock, error: NotLeader | ProposalDropped | WrongEpoch
) -> None:
    def refuse(envelope: Envelope) -> None:
        assert envelope.reply is not None
        envelope.reply.fail(error)

    async with pair() as both:
        both.host(both.n2, Listener(refuse))
        with pytest.raises(type(error)) as caught:
            await both.n1.ask(N2, "listener", Ping(7), SOON).wait()
        assert str(caught.value) == str(error)
        assert getattr(caught.value, "leader", None) == getattr(error, "leader", None)


async def test_requests_on_an_ended_link_have_an_unknown_outcome_and_later_ones_are_not_sent(
    autojump_clock: MockClock,
) -> None:
    async with pair() as both:
        both.host(both.n2, Listener())
        asked = both.n1.ask(N2, "listener", Ping(1), SOON)
        await wait_all_tasks_blocked()
        both.network.sever()
        with pytest.raises(OutcomeUnknown, match="link to n2 ended"):
            await asked.wait()
        await wait_all_tasks_blocked()
        with pytest.raises(LinkDown, match="no link to n2"):
            await both.n1.ask(N2, "listener", Ping(2), SOON).wait()


async def test_a_request_past_its_deadline_has_an_unknown_outcome_and_its_late_answer_is_ignored(
    autojump_clock: MockClock,
) -> None:
    async with pair() as both:
        actor = Listener()
        both.host(both.n2, actor)
        asked = both.n1.ask(N2, "listener", Ping(1), 5.0)
        await wait_all_tasks_blocked()
        both.n1.fail_overdue(4.9)
        assert not asked.done
        both.n1.fail_overdue(5.0)
        with pytest.raises(OutcomeUnknown, match="no response from n2 in time"):
            await asked.wait()
        echo(actor.heard[0])
        await wait_all_tasks_blocked()
        assert both.n1.linked(N2)


async def test_requests_to_a_silent_peer_are_given_up(autojump_clock: MockClock) -> None:
    async with pair() as both:
        both.host(both.n1, Listener())
        both.host(both.n2, Listener())  # it takes what it is asked, and never answers
        first = both.n1.ask(N2, "listener", Ping(1), 100.0)
        await wait_all_tasks_blocked()
        both.n1.fail_overdue(10.0)
        both.n1.fail_overdue(10.0 + SILENCE_MAX_S / 2)
        second = both.n1.ask(N2, "listener", Ping(2), 100.0)
        both.n2.tell(N1, "listener", Word("alive"))
        await wait_all_tasks_blocked()
        for moment in (10.0 + SILENCE_MAX_S, 11.0 + SILENCE_MAX_S):
            both.n1.fail_overdue(moment)
            assert not first.done
        both.n1.fail_overdue(11.1 + SILENCE_MAX_S)
        for asked in (first, second):
            with pytest.raises(OutcomeUnknown, match="no response from n2 in time"):
                await asked.wait()
        third = both.n1.ask(N2, "listener", Ping(3), 100.0)
        both.n1.fail_overdue(11.2 + SILENCE_MAX_S)
        assert not third.done  # the peer was silent before the request was sent: it may still answer
        both.n1.fail_overdue(12.3 + SILENCE_MAX_S)
        assert third.done
        await wait_all_tasks_blocked()
        with pytest.raises(OutcomeUnknown):
            await third.wait()


async def test_a_bounded_number_of_messages_waits_for_the_first_link(autojump_clock: MockClock) -> None:
    hub = MemoryHub()
    (n1, _), (n2, _) = system(hub, N1), system(hub, N2)
    for number in range(BUFFERED_MESSAGES_MAX + 1):
        n1.tell(N2, "listener", Word(str(number)))
    actor = Listener(mailbox_limit=2 * BUFFERED_MESSAGES_MAX)
    n2.register(actor)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(n2.run)
        nursery.start_soon(actor.run)
        nursery.start_soon(n1.run)
        await linked(n1, N2)
        assert [envelope.message for envelope in actor.heard] == [
            Word(str(n)) for n in range(BUFFERED_MESSAGES_MAX)
        ]
        nursery.cancel_scope.cancel()


@pytest.mark.slow
async def test_messages_too_large_for_one_frame_are_sent_in_several(autojump_clock: MockClock) -> None:
    async with pair() as both:
        actor = Listener(echo)
        both.host(both.n2, actor)
        raw = bytes(FRAME_SIZE_MAX // 3)
        for number in range(4):
            both.n1.tell(N2, "listener", Word(str(number), raw))
        assert await both.n1.ask(N2, "listener", Ping(1), SOON).wait() == Pong(1)
        heard = [envelope.message for envelope in actor.heard]
        assert [message.text for message in heard if isinstance(message, Word)] == ["0", "1", "2", "3"]


@pytest.mark.slow
async def test_a_message_too_large_for_any_frame_is_dropped_and_the_link_stays(
    autojump_clock: MockClock,
) -> None:
    async with pair() as both:
        actor = Listener(echo)
        both.host(both.n2, actor)
        both.n1.tell(N2, "listener", VAST)
        assert await both.n1.ask(N2, "listener", Ping(1), SOON).wait() == Pong(1)
        assert [envelope.message for envelope in actor.heard] == [Ping(1)]


@pytest.mark.slow
async def test_a_request_or_answer_too_large_for_any_frame_fails_at_once(autojump_clock: MockClock) -> None:
    async with pair() as both:
        both.host(both.n2, Listener(answer_vast))
        with pytest.raises(OutcomeUnknown, match="the response is too large"):
            await both.n1.ask(N2, "listener", Ping(1), SOON).wait()
        with pytest.raises(WireError, match="the request is too large"):
            await both.n1.ask(N2, "listener", VastPing(bytes(FRAME_SIZE_MAX)), SOON).wait()


async def test_an_exception_while_a_message_is_delivered_ends_only_its_link(
    autojump_clock: MockClock,
) -> None:
    def fail(_name: str, _sender: NodeId, _word: Word) -> None:
        raise ZeroDivisionError

    async with pair() as both:
        both.host(both.n2, Listener(echo))
        both.n2.inline(Word, fail)
        with structlog.testing.capture_logs() as logs:
            both.n1.tell(N2, "listener", Word("divide"))
            with pytest.raises(OutcomeUnknown):
                await both.n1.ask(N2, "listener", Ping(1), SOON).wait()
        assert [(log["event"], log["log_level"]) for log in logs] == [("link failed", "error")]
        await linked(both.n1, N2)
        assert await both.n1.ask(N2, "listener", Ping(2), SOON).wait() == Pong(2)


# Malformed frames


def hello(version: int = PROTOCOL_VERSION, cluster: str = CLUSTER, node: object = N2) -> bytes:
    return encode_frame(cbor2.dumps(["trinamo", version, cluster, node]))


def frame(*items: Any, number: int = 1) -> bytes:
    return encode_frame(cbor2.dumps([number, items]))


WORD = to_wire(Word("heard"))
BROKEN = {
    "no header": b"\x00",
    "a length that is not its payload's": b"\x00\x00\x00\x09" + frame()[4:],
    "a checksum that is not its payload's": frame()[:4] + b"\x00\x00\x00\x00" + frame()[8:],
    "a frame cut short": frame([0, "listener", WORD])[:-1],
    "no CBOR": encode_frame(b"\x1c"),
    "CBOR cut short": encode_frame(b"\x82\x01"),
    "CBOR too deep": encode_frame(b"\x81" * 10_000),
    "no array": encode_frame(cbor2.dumps("text")),
    "an item of an unknown form": frame([9, "listener", WORD]),
    "a mistyped message": frame([0, "listener", ["test.actor.word", 7]]),
}


@pytest.mark.parametrize("kind", BROKEN)
async def test_a_corrupt_frame_closes_only_its_link(autojump_clock: MockClock, kind: str) -> None:
    hub = MemoryHub()
    n1, _ = system(hub, N1)
    actor, peer = Listener(), hub.network(N2)
    n1.register(actor)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(n1.run)
        nursery.start_soon(actor.run)
        await wait_all_tasks_blocked()
        bad, good = await peer.connect(N1), await peer.connect(N1)
        for channel in (bad, good):
            await channel.send(hello())
        await bad.send(BROKEN[kind])
        with pytest.raises(LinkDown):
            await bad.receive()
        assert actor.heard == []
        await good.send(frame([0, "listener", WORD]))
        await wait_all_tasks_blocked()
        assert actor.heard == [Envelope(N2, Word("heard"), None)]
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize(
    "greeting",
    [
        hello(version=PROTOCOL_VERSION - 1),
        hello(version=PROTOCOL_VERSION + 2),
        hello(cluster="another"),
        hello(node=2),
        frame(),
        encode_frame(b"\x1c"),
        encode_frame(b"\x81" * 10_000),
        b"\x00",
    ],
)
async def test_a_link_with_an_invalid_greeting_is_closed(autojump_clock: MockClock, greeting: bytes) -> None:
    hub = MemoryHub()
    n1, _ = system(hub, N1)
    actor, peer = Listener(), hub.network(N2)
    n1.register(actor)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(n1.run)
        nursery.start_soon(actor.run)
        await wait_all_tasks_blocked()
        channel = await peer.connect(N1)
        await channel.send(greeting)
        await channel.send(frame([0, "listener", WORD]))
        with pytest.raises(LinkDown):
            await channel.receive()
        assert actor.heard == []
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize("answer", [["test.actor.unheard"], ["test.actor.pong", "seven"]])
async def test_a_malformed_answer_gives_its_request_an_unknown_outcome(
    autojump_clock: MockClock, answer: list[Any]
) -> None:
    hub = MemoryHub()
    n1, _ = system(hub, N1)
    peer = hub.network(NodeId("n2"))

    async def answer_badly(channel: Channel) -> None:
        await channel.receive()  # the greeting
        await channel.receive()  # the ask, the first of its link
        await channel.send(frame([2, 1, answer]))
        await trio.sleep_forever()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(peer.serve, answer_badly)
        nursery.start_soon(n1.run)
        await linked(n1, N2)
        with trio.fail_after(5), pytest.raises(OutcomeUnknown):
            await n1.ask(N2, "listener", Ping(7), SOON).wait()
        nursery.cancel_scope.cancel()


async def test_a_request_from_another_node_is_answered_once(autojump_clock: MockClock) -> None:
    def answer_thrice(envelope: Envelope) -> None:
        assert envelope.reply is not None
        assert not envelope.reply.done
        envelope.reply.resolve(Pong(1))
        assert envelope.reply.done
        envelope.reply.resolve(Pong(2))
        envelope.reply.fail(OutcomeUnknown("too late"))

    hub = MemoryHub()
    n1, _ = system(hub, N1)
    actor, peer = Listener(answer_thrice), hub.network(N2)
    n1.register(actor)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(n1.run)
        nursery.start_soon(actor.run)
        await wait_all_tasks_blocked()
        channel = await peer.connect(N1)
        await channel.send(hello())
        await channel.send(frame([1, "listener", 7, to_wire(Ping(1))]))
        assert await channel.receive() == frame([2, 7, to_wire(Pong(1))])
        await channel.send(frame([1, "listener", 8, to_wire(Ping(1))], number=2))
        assert await channel.receive() == frame([2, 8, to_wire(Pong(1))], number=2)
        nursery.cancel_scope.cancel()


# Versions


@pytest.mark.parametrize("version", [PROTOCOL_VERSION, PROTOCOL_VERSION + 1])
async def test_a_node_of_the_next_version_is_understood(autojump_clock: MockClock, version: int) -> None:
    """It may send fields and messages that are not known here. A request that is not known has no effect."""
    hub = MemoryHub()
    n1, _ = system(hub, N1)
    actor, peer = Listener(lambda envelope: None), hub.network(N2)
    n1.register(actor)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(n1.run)
        nursery.start_soon(actor.run)
        await wait_all_tasks_blocked()
        channel = await peer.connect(N1)
        await channel.send(encode_frame(cbor2.dumps(["trinamo", version, CLUSTER, N2, "new"])))
        unknown = ["test.actor.unheard", 1]
        await channel.send(
            frame([0, "listener", unknown], [1, "listener", 7, unknown], [0, "listener", [*WORD, "new"]])
        )
        with trio.fail_after(5):
            assert await channel.receive() == frame(
                [3, 7, "WireError", "unknown message 'test.actor.unheard'"]
            )
        await wait_all_tasks_blocked()
        assert actor.heard == [Envelope(N2, Word("heard"), None)]
        nursery.cancel_scope.cancel()


# Duplicated frames


async def test_a_duplicated_frame_is_taken_once(autojump_clock: MockClock) -> None:
    hub = MemoryHub()
    n1, _ = system(hub, N1)
    actor, peer = Listener(), hub.network(N2)
    n1.register(actor)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(n1.run)
        nursery.start_soon(actor.run)
        await wait_all_tasks_blocked()
        channel = await peer.connect(N1)
        await channel.send(hello())
        for number in (2, 1, 2, 1, 3):
            await channel.send(frame([0, "listener", to_wire(Word(str(number)))], number=number))
        await wait_all_tasks_blocked()
        assert [envelope.message for envelope in actor.heard] == [Word("2"), Word("1"), Word("3")]
        nursery.cancel_scope.cancel()


def test_a_frame_older_than_the_window_is_dropped() -> None:
    window = ReplayWindow()
    assert window.admit(WINDOW + 1)
    assert not window.admit(1)
    assert window.admit(2)
    assert not window.admit(2)
