"""A token permits a retry only where, and only while, DynamoDB honors it."""

import contextlib

import pytest
import trio

from trinamo.client import Add, OutcomeUnknown, connect
from trinamo.client.environment import SystemEnvironment
from trinamo.testing import cluster

KEY = {"id": "bolts"}


class SlowRetries:
    """A network that loses the first response, and delays each later request."""

    def __init__(self, running, delay_s):
        self.running, self.delay_s, self.requests = running, delay_s, 0

    async def call(self, operation, body, **identity):
        self.requests += 1
        if self.requests > 1:
            await trio.sleep(self.delay_s)
        response = await self.running.call(operation, body, **identity)
        return response if self.requests > 1 else None


class LongPauses(SystemEnvironment):
    def __init__(self, pause_s):
        super().__init__()
        self.pause_s = pause_s

    async def sleep(self, seconds):
        await trio.sleep(self.pause_s)


@pytest.mark.slow
@pytest.mark.parametrize(("pause_s", "delay_s"), [(250, 250), (700, 0), (0, 700)])
async def test_a_transaction_is_retried_only_while_its_token_lasts(autojump_clock, pause_s, delay_s):
    outcome = pytest.raises(OutcomeUnknown) if pause_s + delay_s > 600 else contextlib.nullcontext()
    async with cluster(nodes=1) as running, connect(running) as db:
        await db.table("stock").create({"id": "S"})
        async with connect(SlowRetries(running, delay_s), environment=LongPauses(pause_s)) as slow:
            with outcome:
                async with slow.transaction() as t:
                    t.update("stock", KEY, Add("sold", 1))
        assert (await db.table("stock").get(KEY))["sold"] == 1


SALE = {"Statement": "UPDATE stock SET sold = sold + 1 WHERE id = 'bolts'"}


@pytest.mark.parametrize(
    ("operation", "parameters"),
    [
        ("ExecuteStatement", {**SALE, "ClientRequestToken": "t"}),
        ("BatchExecuteStatement", {"Statements": [SALE], "ClientRequestToken": "t"}),
        ("ExecuteTransaction", {"TransactStatements": [SALE], "ClientToken": "t"}),
    ],
)
async def test_a_token_that_the_operation_lacks_permits_no_retry(autojump_clock, operation, parameters):
    async with cluster(nodes=1) as running, connect(running) as db:
        await db.table("stock").create({"id": "S"})
        await db.table("stock").put({**KEY, "sold": 0})
        running.faults.lost_answer(operation=operation, count=1)
        with pytest.raises(OutcomeUnknown):
            await db.call(operation, parameters)
        assert (await db.table("stock").get(KEY))["sold"] == 1
