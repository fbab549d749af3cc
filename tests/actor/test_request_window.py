"""A link bounds its unanswered bytes, so that heartbeats do not wait behind clients' data."""

import attrs
import pytest
import trio
from trio.testing import wait_all_tasks_blocked

from actor.systems import N2, Listener, Ping, Pong, Word, pair
from trinamo.actor import Request
from trinamo.actor.queue_times import QUEUED_MAX_S
from trinamo.actor.request_window import WINDOW_BYTES
from trinamo.base import LinkDown, MailboxFull, OutcomeUnknown, Overloaded


@attrs.frozen
class HalfWindow(Request[Pong]):
    WIRE = "test.actor.half_window"
    number: int

    def data_size(self):
        return WINDOW_BYTES // 2


class Full:
    """A link with two large requests unanswered, and two waiting."""

    def __init__(self, nodes):
        self.nodes, self.listener = nodes, Listener()
        nodes.host(nodes.n2, self.listener)
        self.replies = [self.ask(HalfWindow(each)) for each in range(4)]

    def ask(self, request):
        return self.nodes.n1.ask(N2, "listener", request, self.nodes.n1.world.clock.monotonic() + 5)

    async def arrived(self):
        await wait_all_tasks_blocked()
        return [each.message.number for each in self.listener.heard]

    async def tick(self, seconds, *, peer_sends=True):
        for _ in range(round(seconds * 10)):
            if peer_sends:
                self.nodes.n2.tell("n1", "nobody", Word("alive"))
            await trio.sleep(0.1)
            self.nodes.n1.fail_overdue(self.nodes.n1.world.clock.monotonic())


@pytest.fixture
async def full():
    async with pair() as nodes:
        yield Full(nodes)


async def test_small_messages_pass_the_large_requests_that_wait(autojump_clock, full):
    full.ask(Ping(10))
    full.nodes.n1.tell(N2, "listener", Pong(11))
    assert await full.arrived() == [0, 1, 10, 11]


@pytest.mark.parametrize(("method", "value"), [("resolve", Pong(0)), ("fail", MailboxFull()), ("extend", 1)])
async def test_each_sign_of_arrival_makes_room_for_the_next_request(autojump_clock, full, method, value):
    await full.arrived()
    getattr(full.listener.heard[1].reply, method)(value)
    assert await full.arrived() == [0, 1, 2]


async def test_lost_answers_make_room_and_the_wait_does_not_count_as_a_timeout(autojump_clock, full):
    await full.tick(8)
    assert await full.arrived() == [0, 1, 2, 3]
    assert [each.done for each in full.replies] == [True, True, False, False]


async def test_a_request_that_waits_too_long_is_never_sent(autojump_clock, full):
    *_, last = [full.ask(HalfWindow(each)) for each in range(4, 10)]
    await full.tick(2 * QUEUED_MAX_S)
    with pytest.raises(Overloaded):
        await last.wait()
    assert 9 not in await full.arrived()


@pytest.mark.parametrize("link_ends", [True, False])
async def test_waiting_requests_may_be_retried_when_the_peer_is_gone(autojump_clock, full, link_ends):
    await full.arrived()
    if link_ends:
        full.nodes.network.sever()
    await full.tick(1.5, peer_sends=False)
    for reply, error in zip(full.replies, (OutcomeUnknown, OutcomeUnknown, LinkDown, LinkDown), strict=True):
        with pytest.raises(error):
            await reply.wait()


async def test_a_busy_actor_does_not_hold_back_the_requests_for_another(autojump_clock, full):
    for number in range(4, 20):
        full.ask(HalfWindow(number))
    other = full.nodes.n1.ask(N2, "other", HalfWindow(0), full.replies[0].deadline)
    await full.arrived()
    for each in full.listener.heard[:2]:
        each.reply.resolve(Pong(0))
    await full.arrived()
    assert other.done
