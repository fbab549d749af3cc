"""The list of transactions in doubt."""

import pytest
from trio.testing import MockClock

from cluster.clusters import HERE, until
from cluster.test_transactions import KEYS, put, table
from trinamo.gateway.control_routes import Signer
from trinamo.server.control.transactions_in_doubt import transactions_in_doubt
from trinamo.server.service.control_api import routes_of


@pytest.mark.slow
@pytest.mark.parametrize(("prepared", "committed", "state"), [(2, False, "pending"), (4, True, "committed")])
async def test_an_abandoned_transaction_is_in_doubt_until_it_is_finished(
    autojump_clock: MockClock, prepared: int, committed: bool, state: str
) -> None:
    async with table() as one:
        assert await transactions_in_doubt(one.cluster) == {"count": 0, "transactions": []}
        await one.abandon([put(key, 2) for key in KEYS], prepared=prepared, committed=committed)
        shown = await transactions_in_doubt(one.cluster)
        assert shown["count"] == 1
        [transaction] = shown["transactions"]
        assert transaction["age_s"] > 0
        assert (transaction["state"], transaction["locked"]) == (state, {HERE.name: prepared})
        for account, count in (HERE.account, 1), ("9" * 12, 0):
            own = await routes_of(one.cluster).perform("GET", "transactions", signer=Signer(account))
            assert own["count"] == count
        await until(one.cluster, lambda: one.locked() == 0)
        assert (await transactions_in_doubt(one.cluster))["count"] == 0


async def test_the_list_is_empty_if_no_node_is_alive(autojump_clock: MockClock) -> None:
    async with table() as one:
        for node in one.cluster.nodes:
            await one.cluster.faults.crash(node.id)
        assert await transactions_in_doubt(one.cluster) == {"count": 0, "transactions": []}


@pytest.mark.slow
async def test_the_state_is_unknown_without_a_quorum(autojump_clock: MockClock) -> None:
    async with table() as one:
        await one.abandon([put(key, 2) for key in KEYS], prepared=1, committed=False)
        one.cluster.faults.partition(["n1"], ["n2"], ["n3"])
        await until(one.cluster, lambda: not any(node.has_quorum_contact for node in one.cluster.nodes))
        [transaction] = (await transactions_in_doubt(one.cluster))["transactions"]
        assert transaction["state"] == "unknown"
