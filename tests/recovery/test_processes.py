"""Claims about `trinamo dev --processes`: each node in a process of its own, killed while clients write."""

import json
import os
import random
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from dynamodb.support.clients import connect, create_table
from dynamodb.support.server import Server, command, is_running, serving, wait_until
from recovery.cluster_view import alive, stragglers
from recovery.writers import History, broken_promises, writing
from templates.declaring import resource

pytestmark = pytest.mark.slow

WRITERS = 3
RETURN_SECONDS_MAX = 30.0
TABLE = "killed"


def pids(server: Server) -> dict[str, Any]:
    """Return the process of each node, None for one that does not answer."""
    return {node["id"]: node["pid"] for node in server.view("cluster")["nodes"]}


def is_redundant(server: Server) -> bool:
    """Whether each partition has a leader and three replicas that vote. Before that, the end of another process may lose data."""
    return all(
        partition["leader"]
        and len(partition["replicas"]) == 3
        and all(each["role"] != "learner" for each in partition["replicas"])
        for partition in server.view("cluster")["partitions"]
    )


def progress(histories: list[History]) -> None:
    """Wait until a write of each writer is acknowledged."""
    seen = [len(history.acknowledged_at) for history in histories]
    wait_until(
        lambda: all(len(each.acknowledged_at) > before for each, before in zip(histories, seen, strict=True)),
        "every writer goes on",
        RETURN_SECONDS_MAX,
    )


@contextmanager
def shown_on_failure(server: Server) -> Iterator[None]:
    """Add the status of the cluster and its log to a failure, which may be too rare to be repeated."""
    try:
        yield
    except AssertionError as error:
        error.add_note(f"{server.view('cluster')}\n{server.complaints()}")
        raise


def kill_again_and_again(kills: int, *flags: str) -> None:
    """End processes under load, every second one with SIGTERM. Each returns and catches up before the next is ended."""
    rng = random.Random(f"{kills} {flags}")
    histories = [History(f"writer {number}") for number in range(WRITERS)]
    with serving("--processes", "--partitions", "3", *flags) as server:
        assert len(set(pids(server).values()) | {server.process.pid}) == 4
        create_table(connect(server.url), TABLE, sort_type="N")
        with writing(server.url, TABLE, histories), shown_on_failure(server):
            progress(histories)
            for turn in range(kills):
                node, pid = rng.choice(sorted(pids(server).items()))
                os.kill(pid, signal.SIGTERM if turn % 2 else signal.SIGKILL)
                progress(histories)
                wait_until(
                    lambda: pids(server)[node] not in (None, pid),  # noqa: B023 - this round's
                    f"{node} runs again",
                    RETURN_SECONDS_MAX,
                )
                wait_until(lambda: all(alive(server).values()), "all nodes are alive", RETURN_SECONDS_MAX)
                wait_until(lambda: is_redundant(server), f"{node} has its replicas again", RETURN_SECONDS_MAX)
                progress(histories)
        assert broken_promises(connect(server.url), TABLE, histories) == []
        wait_until(lambda: not stragglers(server), "all replicas are equal", RETURN_SECONDS_MAX)
        assert server.stop() == 0, server.complaints()
        assert "cannot rejoin" not in server.complaints()


def test_a_killed_process_returns_and_nothing_acknowledged_is_lost() -> None:
    kill_again_and_again(2)


@pytest.mark.soak
def test_processes_are_killed_again_and_again_in_memory() -> None:
    kill_again_and_again(30)


@pytest.mark.soak
def test_processes_are_killed_again_and_again_with_a_directory(tmp_path: Path) -> None:
    kill_again_and_again(100, "--data", str(tmp_path / "data"), "--durability", "fsync")


def test_the_log_says_why_processes_that_were_killed_at_once_cannot_return() -> None:
    with serving("--processes") as server:
        killed = [pids(server)[node] for node in ("n2", "n3")]
        for number in signal.SIGSTOP, signal.SIGKILL:  # so that neither sees the other end
            for pid in killed:
                os.kill(pid, number)
        reason = "no majority of copies is left"
        wait_until(lambda: reason in server.complaints(), "the reason is logged", 3 * RETURN_SECONDS_MAX)
        assert server.stop() == 0
        assert "Traceback" not in server.complaints()


def table_with_a_partition_on(server: Server, nodes: set[str]) -> str:
    """Create tables until one has such a partition. The placement depends on a table's random ID."""
    for number in range(30):
        create_table(connect(server.url), f"{TABLE}{number}", sort_type="N")
        wait_until(lambda: is_redundant(server), "all replicas vote", RETURN_SECONDS_MAX)
        for partition in server.view("cluster")["partitions"]:
            if nodes <= {each["node"] for each in partition["replicas"]}:
                return partition["table"]
    raise AssertionError(f"no partition was placed on {nodes}")


def test_the_log_names_a_table_that_has_lost_most_copies_of_a_partition() -> None:
    with serving("--processes", "--nodes", "5", "--partitions", "5") as server:
        nodes = {"n4", "n5"}  # the catalog is on the others
        table = table_with_a_partition_on(server, nodes)
        killed = [pids(server)[node] for node in nodes]
        for number in signal.SIGSTOP, signal.SIGKILL:
            for pid in killed:
                os.kill(pid, number)
        wait_until(lambda: f"tables={table}" in server.complaints(), "the table is named", RETURN_SECONDS_MAX)
        assert "lost replicas cannot rejoin" in server.complaints()


def test_a_process_that_cannot_start_names_the_cause_in_one_line(tmp_path: Path) -> None:
    recovery = {"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": 99}
    books = resource("books", PointInTimeRecoverySpecification=recovery)
    (template := tmp_path / "t.json").write_text(json.dumps({"Resources": {"Books": books}}))
    arguments = command("dev", "--port", "0", "--processes", "--init", str(template))
    ended = subprocess.run(arguments, capture_output=True, text=True, timeout=120, check=False)
    [line] = ended.stderr.splitlines()
    assert (ended.returncode, "recoveryPeriodInDays" in line) == (2, True)


def test_no_process_outlives_its_launcher_and_the_data_is_there_again(tmp_path: Path) -> None:
    flags = ("--processes", "--data", str(tmp_path / "data"))
    key = {"pk": {"S": "a"}, "sk": {"N": "1"}}
    with serving(*flags) as server:
        client = connect(server.url)
        create_table(client, TABLE, sort_type="N")
        client.put_item(TableName=TABLE, Item=key)
        children = pids(server).values()
        assert all(map(is_running, children))
        server.kill()
        wait_until(lambda: not any(map(is_running, children)), "all processes end", RETURN_SECONDS_MAX)
    with serving(*flags) as server:
        assert connect(server.url).scan(TableName=TABLE, ConsistentRead=True)["Items"] == [key]
        assert server.stop() == 0, server.complaints()


def test_processes_begin_and_end_with_their_nodes(tmp_path: Path) -> None:
    flags = ("--processes", "--data", str(tmp_path / "data"))
    key = {"pk": {"S": "a"}, "sk": {"N": "1"}}
    with serving(*flags) as server:
        create_table(connect(server.url), TABLE, sort_type="N")
        connect(server.url).put_item(TableName=TABLE, Item=key)
        first = pids(server)["n1"]
        assert server.change("nodes") == {"node": "n4"}
        os.kill(pids(server)["n4"], signal.SIGKILL)
        assert server.remove("nodes/n1") == {"removed": "n1"}
        wait_until(lambda: not is_running(first), "the process of n1 ends", RETURN_SECONDS_MAX)
        wait_until(lambda: is_redundant(server), "all is on the other nodes", RETURN_SECONDS_MAX)
        assert server.stop() == 0, server.complaints()
    with serving(*flags) as server:
        assert list(pids(server)) == ["n2", "n3", "n4"]
        assert connect(server.url).scan(TableName=TABLE, ConsistentRead=True)["Items"] == [key]
