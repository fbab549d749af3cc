"""Porcupine, a checker that shares no code with Trinamo, judges the responses of real node processes (`porcupine/`)."""

import json
import os
import random
import signal
import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest

import last_release
from dynamodb.support.clients import connect, create_table
from dynamodb.support.server import wait_until
from recovery.cluster_view import alive, stragglers
from recovery.machines import Machines
from recovery.test_processes import RETURN_SECONDS_MAX, is_redundant
from toolchains import FAST_BUILDS, needs

pytestmark = [pytest.mark.slow, needs("go")]

TABLES = ("left", "right")
# After a split, a writer at a node that is cut off soon waits for another leader. So one cut comes first.
FAULTS = ("cut", "split", "kill", "stop", "cut")


@pytest.fixture
def program(tmp_path):
    path = tmp_path / "checker"
    source = Path(__file__).with_name("porcupine")
    subprocess.run(["go", "build", "-o", path, "."], cwd=source, env=os.environ | FAST_BUILDS, check=True)
    return path


@pytest.fixture
def stack():
    with ExitStack() as opened:
        yield opened


class Run:
    """Three nodes, and the checker's clients at each of them."""

    def __init__(self, stack, machines, *flags):
        self.stack, self.machines, self.flags = stack, machines, flags
        self.nodes = machines.start_three(stack, *flags)
        client = connect(self.nodes["n1"].url)
        for table in TABLES:
            create_table(client, table, sort=None)
            client.get_waiter("table_exists").wait(
                TableName=table, WaiterConfig={"Delay": 0.05, "MaxAttempts": 600}
            )

    def start_clients(self, *command):
        words = [*command, *(server.url for server in self.nodes.values())]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        self.checker = self.stack.enter_context(subprocess.Popen(words, cwd=self.machines.directory, **pipes))
        self.stack.callback(self.checker.kill)
        self.wait_for_calls()

    def wait_for_calls(self):
        print(file=self.checker.stdin, flush=True)
        assert self.checker.stdout.readline() == "continued\n"

    def wait_for_recovery(self):
        first = self.nodes["n1"]
        wait_until(
            lambda: all(alive(first).values()) and is_redundant(first), "all nodes work", RETURN_SECONDS_MAX
        )
        self.wait_for_calls()

    def start_again(self, node):
        self.nodes[node] = self.stack.enter_context(self.machines.running(node, *self.flags))

    def inject(self, fault, rng):
        """Disturb the leader of a partition until the other nodes have served requests without it."""
        partitions = self.nodes["n1"].view("cluster")["partitions"]
        partition = rng.choice([each for each in partitions if each["table"] in TABLES and each["leader"]])
        node = partition["leader"]
        server = self.nodes[node]
        if fault == "split":
            server.change("split", table=partition["table"])
        elif fault == "kill":
            server.kill()
            self.wait_for_calls()
            self.start_again(node)
        elif fault == "stop":
            server.process.send_signal(signal.SIGSTOP)
            self.wait_for_calls()
            server.process.send_signal(signal.SIGCONT)
        else:
            server.change("faults", verb="isolate", node=node)
            self.wait_for_calls()
            server.remove("faults")
        self.wait_for_recovery()

    def report(self):
        return json.loads(self.checker.communicate()[0])

    def assert_linearizable(self):
        report = self.report()
        print(report)
        assert list(report["verdicts"]) == ["Ok"], f"see {self.machines.directory / 'illegal.html'}"
        operations = ("GetItem", "PutItem", "UpdateItem", "TransactGetItems", "TransactWriteItems")
        assert report["calls"].keys() >= {f"{each} succeeded" for each in operations}
        assert report["calls"].keys() >= {
            "UpdateItem condition failed",
            "TransactWriteItems condition failed",
        }
        wait_until(lambda: not stragglers(self.nodes["n1"]), "all replicas are equal", RETURN_SECONDS_MAX)


@pytest.mark.parametrize(
    ("rounds", "durability"),
    [(1, "os"), *(pytest.param(10, each, marks=pytest.mark.soak) for each in ("os", "fsync"))],
)
def test_nodes_stay_linearizable_under_splits_kills_stops_and_cuts(
    program, stack, tmp_path, rounds, durability
):
    run, rng = Run(stack, Machines(tmp_path, ca=None), "--durability", durability), random.Random(rounds)
    run.start_clients(program)
    for fault in FAULTS * rounds:
        run.inject(fault, rng)
    run.assert_linearizable()


@pytest.mark.soak
def test_the_checker_rejects_stale_reads(program, stack, tmp_path):
    run = Run(stack, Machines(tmp_path, ca=None))
    run.nodes["n1"].change("faults", verb="stale_reads", lag_ms=200)
    run.start_clients(program, "-eventual")
    run.wait_for_calls()
    assert "Illegal" in run.report()["verdicts"]


@pytest.mark.soak  # it needs the git history
def test_a_rolling_upgrade_from_the_last_release_loses_nothing(program, stack, tmp_path):
    folders = ("runtime", "actors", "client", "tools")
    last_release.extract(tmp_path / "old", *folders)
    path = os.pathsep.join(str(tmp_path / "old" / each) for each in folders)
    prefix = ["env", "-u", "PYTHONDONTWRITEBYTECODE", f"PYTHONPATH={path}"]
    run, rng = Run(stack, Machines(tmp_path, ca=None, prefix=prefix)), random.Random(0)
    assert (tmp_path / "old/runtime/trinamo/raft/__pycache__").exists(), "the nodes run the old code"
    run.machines = Machines(tmp_path, ca=None)
    run.start_clients(program)
    for node, server in list(run.nodes.items()):
        assert server.stop() == 0, server.complaints()
        run.start_again(node)
        run.wait_for_recovery()
        put = {
            "Put": {
                "TableName": TABLES[0],
                "Item": {"pk": {"S": node}},
                "ConditionExpression": "attribute_not_exists(pk)",
            }
        }
        for name in node, *run.nodes:  # each version replays the transaction of a new node
            connect(run.nodes[name].url).transact_write_items(TransactItems=[put], ClientRequestToken=node)
        run.inject("split", rng)
        run.inject("cut", rng)
    run.assert_linearizable()
