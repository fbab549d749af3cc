"""Many boto3 clients transfer money between a few accounts over HTTP, while nodes crash and return."""

import random
import threading
import time
from collections import Counter
from typing import Any

import pytest

from dynamodb.support.clients import connect
from dynamodb.support.server import serving, wait_until
from recovery.accounts import Accounts, Worker
from recovery.stream_consumer import working

NODES = ("n1", "n2", "n3")
ACCOUNTS = 20
READERS = 4
CYCLE_SECONDS = 1.0
PAUSE_SECONDS = 0.2
WAIT_SECONDS_MAX = 30.0


def transfer_while_nodes_crash(clients: int, cycles: int) -> None:
    """Crash a node in every third cycle.

    A read of all accounts conflicts with every transfer, so transfers pause at the end of each cycle.
    """
    accounts, rng, permitted = Accounts(ACCOUNTS), random.Random(clients), threading.Event()
    with serving("--spread-leaders", "--partitions", "4") as server:
        db = connect(server.url)
        accounts.open(db)

        def transfer(number: int) -> Worker:
            def work(client: Any, done: int) -> None:
                permitted.wait(WAIT_SECONDS_MAX)
                accounts.transfer(client, done * clients + number)

            return Worker(work, server.url)

        writers = [transfer(number) for number in range(clients)]
        readers = [Worker(accounts.add_up, server.url) for _ in range(READERS)]
        seconds = 0.0
        with working([(worker.run, (), ()) for worker in (*writers, *readers)]):
            for cycle in range(cycles):
                node = rng.choice(NODES)
                begin = time.monotonic()
                permitted.set()
                if cycle % 3 == 1:
                    server.change("faults", verb="crash", node=node)
                time.sleep(CYCLE_SECONDS)
                if cycle % 3 == 1:
                    server.change("faults", verb="restart", node=node)
                permitted.clear()
                seconds += time.monotonic() - begin
                time.sleep(PAUSE_SECONDS)
            reads = sum(reader.done for reader in readers)
            wait_until(
                lambda: sum(reader.done for reader in readers) > reads, "reads succeed", WAIT_SECONDS_MAX
            )
            permitted.set()  # so that writers can end
        assert [problem for worker in (*writers, *readers) for problem in worker.problems] == []
        wait_until(lambda: not server.view("transactions")["count"], "all are finished", WAIT_SECONDS_MAX)
        assert accounts.add_up(db) is None
        assert server.stop() == 0
    transfers = sum(writer.done for writer in writers)
    errors = sum((writer.errors for writer in writers), start=Counter[str]())
    conflicts = errors.pop("TransactionConflict", 0)
    assert transfers
    print(
        f"\n{clients} clients, {ACCOUNTS} accounts: {transfers} transfers, {transfers / seconds:.0f} a second;"
        f" {conflicts / transfers:.2f} conflicts for each; other errors: {dict(errors)};"
        f" {sum(reader.done for reader in readers)} reads"
    )


@pytest.mark.slow
def test_transfers_keep_the_sum_while_nodes_crash() -> None:
    transfer_while_nodes_crash(clients=8, cycles=4)


@pytest.mark.soak
def test_many_transfers_keep_the_sum_while_nodes_crash_again_and_again() -> None:
    transfer_while_nodes_crash(clients=64, cycles=60)
