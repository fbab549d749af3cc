"""Claims about `trinamo node`: nodes that are started one by one, over TLS, each with an HTTP port of its own."""

import random
import threading
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

import attrs
import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from dynamodb.support.clients import connect, create_table
from dynamodb.support.server import wait_until
from recovery.accounts import Worker
from recovery.cluster_view import alive, stragglers
from recovery.machines import TABLE, Machines
from recovery.registers import Registers
from recovery.stream_consumer import working
from recovery.test_processes import RETURN_SECONDS_MAX, is_redundant, progress
from recovery.writers import History, broken_promises, writing

pytestmark = pytest.mark.slow

PAUSE_SECONDS = 0.02


@pytest.fixture
def machines(tmp_path: Path) -> Machines:
    return Machines(tmp_path)


def fail_again_and_again(machines: Machines, failures: Sequence[str], *flags: str) -> None:
    """Kill nodes and cut them off, while clients write and read at each. A node returns before the next one fails.

    Nothing acknowledged may be lost, and the history of the items that all clients share must be linearizable.
    """
    rng = random.Random(f"{failures} {flags}")
    histories = [History(f"writer at {node}") for node in ("n1", "n2", "n3")]
    with ExitStack() as stack:
        nodes = machines.start_three(stack, *flags)
        registers = Registers(TABLE)
        clients = [Worker(registers.use, server.url) for server in nodes.values()]
        with ExitStack() as writers:
            writers.enter_context(working([(client.run, (), ()) for client in clients]))
            wait_until(lambda: all(client.done for client in clients), "all clients work", RETURN_SECONDS_MAX)
            for history, server in zip(histories, nodes.values(), strict=True):
                writers.enter_context(writing(server.url, TABLE, [history]))
            progress(histories)
            for failure in failures:
                node = rng.choice(list(nodes))
                if failure == "kill":
                    nodes[node].kill()
                    progress([history for history in histories if not history.name.endswith(node)])
                    nodes[node] = stack.enter_context(machines.running(node, *flags))
                else:
                    nodes[node].change("faults", verb="isolate", node=node)
                    progress(histories)
                    nodes[node].remove("faults")
                wait_until(
                    lambda: all(alive(nodes["n1"]).values()), "all nodes are alive", RETURN_SECONDS_MAX
                )
                progress(histories)
        assert registers.violations() == []
        for server in nodes.values():
            assert broken_promises(connect(server.url), TABLE, histories) == []
        wait_until(lambda: not stragglers(nodes["n1"]), "all replicas are equal", RETURN_SECONDS_MAX)
        for server in nodes.values():
            assert server.stop() == 0, server.complaints()


def test_each_node_knows_how_many_there_are_and_where(machines: Machines) -> None:
    with (
        machines.running("n1") as first,
        machines.running("n2", "--join", machines.address("n1", 7_000)) as second,
    ):
        assert f"(n1 at {machines.address('n1', 7_000)}, 1 node, in " in first.ready_line
        assert f"(n2 at {machines.address('n2', 7_000)}, 2 nodes, in " in second.ready_line
        shown = [node["address"] for node in second.view("cluster")["nodes"]]
        assert shown == [machines.address(node, 7_000) for node in ("n1", "n2")]


def test_nodes_over_tls_lose_nothing_and_stay_linearizable_if_one_is_killed(machines: Machines) -> None:
    fail_again_and_again(machines, ["kill"])


@pytest.mark.soak
def test_nodes_over_tls_are_killed_and_cut_off_again_and_again(machines: Machines) -> None:
    failures = ["kill"] * 100 + ["isolate"] * 20
    random.Random(1).shuffle(failures)
    fail_again_and_again(machines, failures, "--durability", "fsync")


@attrs.define
class User:
    """A program with a boto3 client. It writes and reads a number again and again, until an error."""

    url: str
    name: str
    number: int = 0
    error: str | None = None

    def run(self, stop: threading.Event) -> None:
        table = boto3.resource(
            "dynamodb",
            endpoint_url=self.url,
            region_name="us-east-1",
            aws_access_key_id="test",
            aws_secret_access_key="test",
            config=Config(retries={"mode": "legacy"}),  # the newer default gives up within a second
        ).Table(TABLE)
        key = {"pk": self.name, "sk": 1}
        while self.error is None and not stop.wait(PAUSE_SECONDS):
            try:
                table.put_item(Item={**key, "number": self.number + 1})
                found = table.get_item(Key=key, ConsistentRead=True)["Item"]["number"]
            except (BotoCoreError, ClientError) as error:
                self.error = repr(error)
            else:
                self.number += 1
                if found != self.number:
                    self.error = f"{found} was read after {self.number} was written"


def wait_for(users: Sequence[User]) -> None:
    """Wait until each user has written and read again, or has an error."""
    seen = [user.number for user in users]
    wait_until(
        lambda: all(user.error or user.number > before for user, before in zip(users, seen, strict=True)),
        "every user goes on",
        RETURN_SECONDS_MAX,
    )


@pytest.mark.soak  # boto3 gives up after 25 seconds, within which a node must return
def test_a_rolling_restart_is_invisible_to_boto3_with_its_legacy_retries(machines: Machines) -> None:
    stop = threading.Event()
    with ExitStack() as stack:
        nodes = machines.start_three(stack)
        users = [User(server.url, node) for node, server in nodes.items()]
        threads = [threading.Thread(target=user.run, args=[stop], daemon=True) for user in users]
        stack.callback(stop.set)
        for thread in threads:
            thread.start()
        for node in list(nodes):
            assert nodes[node].stop() == 0, nodes[node].complaints()
            nodes[node] = stack.enter_context(machines.running(node))
            wait_until(lambda: is_redundant(nodes["n1"]), "everything has three replicas", RETURN_SECONDS_MAX)
            wait_for(users)
        stop.set()
        for thread in threads:
            thread.join(RETURN_SECONDS_MAX)
        assert [user.error for user in users] == [None, None, None]


def test_a_node_rejects_a_token_that_is_reused_with_other_options(tmp_path):
    with Machines(tmp_path, ca=None).running("n1") as node:
        client = connect(node.url)
        create_table(client, "tokens", sort=None)
        put = {"Put": {"TableName": "tokens", "Item": {"pk": {"S": "a"}}}}
        request = {"TransactItems": [put], "ClientRequestToken": "once"}
        client.transact_write_items(**request, ReturnItemCollectionMetrics="SIZE")
        with pytest.raises(client.exceptions.IdempotentParameterMismatchException):
            client.transact_write_items(**request, ReturnItemCollectionMetrics="NONE")
