"""Writes that arrive while an entry is being replicated share the next entry."""

import pytest
from trio.testing import wait_all_tasks_blocked

from cluster.clusters import node
from partition.test_replica import ABSENT, group, put
from trinamo.actor import BATCH_SIZE_MAX
from trinamo.base import NotLeader, OutcomeUnknown, Stopped
from trinamo.partition.messages.requests import Write
from trinamo.raft.messages import Append


class Replicating:
    """A leader whose appends stay in transit until `deliver`. Its first write is already proposed."""

    def __init__(self, one):
        self.group, self.leader, self.in_transit = one, one.replica("n1"), []
        self.send, self.before = self.leader.host.send, self.leader.core.last_index
        self.leader.host.send = self.delay_appends

    def delay_appends(self, *sent):
        if isinstance(sent[-1], Append):
            self.in_transit.append(sent)
        else:
            self.send(*sent)

    def deliver(self):
        self.leader.host.send = self.send
        for sent in self.in_transit:
            self.send(*sent)

    @property
    def entries(self):
        return self.leader.core.last_index - self.before

    async def write(self, write, via="n1"):
        sender = node(self.group.cluster, via)
        reply = sender.system.ask("n1", self.group.id, Write(1, (write,)), sender.clock.monotonic() + 5)
        await wait_all_tasks_blocked()
        return reply


@pytest.fixture
async def busy():
    async with group() as one:
        await one.write(put(b"warm"))
        replicating = Replicating(one)
        replicating.first = await replicating.write(put(b"first"))
        assert replicating.entries == 1, "a lone write never waits"
        yield replicating


async def test_writes_from_all_nodes_share_one_entry_in_the_order_of_their_arrival(autojump_clock, busy):
    began = busy.group.cluster.clock.monotonic()
    replies = [await busy.write(put(b"key", ABSENT), via) for via in ("n2", "n3", "n1")]
    replies += [await busy.write(put(via.encode()), via) for via in ("n2", "n3")]
    busy.deliver()
    assert [(await each.wait()).results[0].condition_met for each in replies] == [
        True,
        False,
        False,
        True,
        True,
    ]
    assert (busy.entries, busy.group.cluster.clock.monotonic()) == (2, began)


async def test_a_full_batch_does_not_wait(autojump_clock, busy):
    for number in range(BATCH_SIZE_MAX):
        assert busy.entries == 1
        await busy.write(put(bytes([number])))
    assert busy.entries == 2


async def test_a_write_waits_only_until_the_next_tick(autojump_clock, busy):
    await busy.write(put(b"second"))
    assert busy.entries == 1
    busy.leader.tick(busy.leader.host.clock.monotonic())
    await wait_all_tasks_blocked()
    assert busy.entries == 2
    assert not busy.first.done


async def test_a_waiting_write_may_be_retried_if_its_leader_steps_down(autojump_clock, busy):
    waiting, core = await busy.write(put(b"second"), "n3"), busy.leader.core
    busy.leader.step("n2", Append(core.term + 1, busy.before, core.term, busy.before, ()))
    with pytest.raises(NotLeader):
        await waiting.wait()
    with pytest.raises(OutcomeUnknown):
        await busy.first.wait()
    busy.deliver()
    assert (await busy.group.write(put(b"second", ABSENT))).results[0].condition_met


@pytest.mark.slow
async def test_a_waiting_write_may_be_retried_if_a_transfer_begins(autojump_clock, busy):
    waiting = await busy.write(put(b"second"))
    busy.leader.transfer("n2")
    busy.deliver()
    with pytest.raises(NotLeader):
        await waiting.wait()
    assert (await busy.group.write(put(b"second", ABSENT))).results[0].condition_met


@pytest.mark.slow
@pytest.mark.parametrize(("broken", "error"), [("answer", Stopped), ("evaluate", OutcomeUnknown)])
async def test_a_waiting_write_gets_an_error_at_once_if_its_replica_fails(
    autojump_clock, busy, broken, error
):
    waiting = await busy.write(put(b"second"))
    setattr(busy.leader.proposer, broken, None)
    busy.deliver()
    with pytest.raises(error, match="the actor"):
        await waiting.wait()
