"""`trinamo fault` and `trinamo clock` against a running cluster."""

import json
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest

from cli.test_commands import call
from dynamodb.support.clients import connect, create_table
from dynamodb.support.server import Server, serving


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    with serving() as running:
        create_table(connect(running.url), "orders", sort_type="N")
        yield running


def output_of(server: Server, *arguments: str) -> Any:
    done = call(*arguments, "--url", server.url)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def error_of(*arguments: str) -> subprocess.CompletedProcess[str]:
    done = call(*arguments)
    assert done.returncode in (1, 2)
    assert done.stdout == ""
    assert done.stderr.count("\n") == 1
    return done


@pytest.mark.slow
def test_a_fault_is_added_listed_and_removed(server: Server) -> None:
    id_ = output_of(server, "fault", "throttle", "--table", "orders", "--probability", "0.5", "--seed", "3")[
        "id"
    ]
    [listed] = output_of(server, "fault", "list")["faults"]
    assert listed == {
        "id": id_,
        "verb": "throttle",
        "table": "orders",
        "probability": 0.5,
        "seed": 3,
        "matched": 0,
        "fired": 0,
    }
    assert output_of(server, "fault", "remove", id_) == {"removed": [id_]}
    assert output_of(server, "fault", "remove", "--all") == {"removed": []}


@pytest.mark.slow
def test_fields_of_every_kind_have_an_option(server: Server) -> None:
    key = {"pk": {"S": "a"}, "sk": {"N": "1"}}
    output_of(server, "fault", "stale-reads", "--key", json.dumps(key), "--lag-ms", "50")
    output_of(server, "fault", "partition", "--groups", "n1,n2/n3", "--seconds", "0.1")
    output_of(server, "fault", "delay", "--from", "n1", "--ms", "1")
    faults = {each["verb"]: each for each in output_of(server, "fault", "list")["faults"]}
    assert faults["stale_reads"]["key"] == key
    assert faults["delay"]["from"] == "n1"
    assert output_of(server, "fault", "repair")["removed"]
    output_of(server, "fault", "remove", "--all")


@pytest.mark.slow
def test_nodes_are_crashed_and_restarted(server: Server) -> None:
    assert output_of(server, "fault", "crash", "--node", "n3") == {"node": "n3", "alive": False}
    assert output_of(server, "fault", "restart", "--node", "n3") == {"node": "n3", "alive": True}


@pytest.mark.slow
def test_the_options_of_nodes_may_come_before_its_verb(server: Server, monkeypatch) -> None:
    monkeypatch.setenv("TRINAMO_URL", "http://127.0.0.1:9")
    assert "there is no node n9" in error_of("nodes", "--endpoint", server.url, "remove", "n9").stderr
    with serving() as own:
        assert call("nodes", "--endpoint", own.url, "add").stdout == "n4\n"


@pytest.mark.slow
def test_the_clock_is_shown_and_advanced(server: Server) -> None:
    assert output_of(server, "clock") == {"offset_s": 0.0}
    assert output_of(server, "clock", "--advance", "1h30m") == {"offset_s": 5400.0}
    assert output_of(server, "clock", "--advance", "90") == {"offset_s": 5490.0}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        (("fault", "crash", "--node", "n9"), "unknown node 'n9'"),
        (("fault", "crash"), "crash needs node"),
        (("fault", "remove", "f99"), "there is no fault 'f99'"),
        (("fault", "remove"), "specify the IDs of the faults to remove, or --all"),
        (("fault", "throttle", "--key", "a"), "the key must be DynamoDB JSON"),
        (("fault", "melt"), "No such command 'melt'"),
        (("clock", "--advance", "yesterday"), "'yesterday' is not a valid duration"),
        (("clock", "--advance", "99999d"), "it must be from 0 seconds to 100 years"),
    ],
)
def test_errors_are_one_line_on_stderr(server: Server, arguments: tuple[str, ...], reason: str) -> None:
    at = () if arguments[1] == "melt" else ("--url", server.url)
    assert reason in error_of(*arguments, *at).stderr


def test_no_answer_is_one_line_on_stderr() -> None:
    assert (
        "no cluster responds at http://127.0.0.1:9" in error_of("clock", "--url", "http://127.0.0.1:9").stderr
    )
