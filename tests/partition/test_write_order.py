"""A leader evaluates writes in their order of arrival. Otherwise a write could follow its own retry, and undo later writes."""

import trio

from cluster.clusters import until
from partition.test_rejected_requests import deliver
from partition.test_replica import ABSENT, group, put
from trinamo.base import OutcomeUnknown
from trinamo.partition.messages.requests import Write
from trinamo.raft.messages import AppendAck

LARGE = "x" * 300_000  # a condition on such an item ends its batch


def costly(*more):
    return put(b"large", ABSENT), *more


async def test_later_writes_do_not_pass_the_leftovers_of_a_batch(autojump_clock):
    async with group() as one:
        await one.write(put(b"large", None, LARGE))
        replies = []
        for length in range(20):
            replies.append(one.ask_write("n1", *costly(put(b"key", None, "x" * length))))
            await trio.lowlevel.checkpoint()
        results = [(await each.wait()).results[1] for each in replies]
        assert [each.old_size for each in results[1:]] == [each.new_size for each in results[:-1]]


async def test_a_leftover_that_its_sender_has_given_up_is_not_performed(autojump_clock):
    async with group() as one:
        await one.write(put(b"large", None, LARGE))
        writes = Write(1, costly()), Write(1, (put(b"late"),)), Write(1, (put(b"next"),))
        _, late, following = deliver(one.replica("n1"), *writes)
        late.fail(OutcomeUnknown("no response in time"))
        await following.wait()
        assert set(one.rows("n1")) == {b"large", b"next"}


async def test_later_writes_do_not_pass_those_that_waited_for_a_new_leaders_first_commit(autojump_clock):
    async with group() as one:
        await one.until_equal()
        leader, acks = one.replica("n2"), []
        step = leader.step
        leader.step = lambda *got: acks.append(got) if isinstance(got[1], AppendAck) else step(*got)
        one.replica("n1").transfer("n2")
        await until(one.cluster, lambda: bool(acks))
        [early] = deliver(leader, Write(1, (put(b"key", ABSENT),)))
        later = one.ask_write("n2", put(b"key", ABSENT))
        leader.step = step
        step(*acks[0])
        assert [(await each.wait()).results[0].condition_met for each in (early, later)] == [True, False]
