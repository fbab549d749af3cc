"""On a terminal, commands print tables and sentences. With --json they print what a pipe gets."""

import io
import json
import re
import sys
import time
from datetime import datetime

import pytest

from cli.calls import output_of
from trinamo.cli.main import run

pytestmark = pytest.mark.usefixtures("cluster")


class Terminal(io.StringIO):
    def isatty(self):
        return True


def shown(*arguments):
    """Return what a terminal shows, without styles and with single spaces."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("COLUMNS", "160")
        patch.setattr(sys, "stdout", terminal := Terminal())
        assert run(list(arguments)) == 0
    return " ".join(re.sub("\x1b\\[[0-9;]*m", "", terminal.getvalue()).split())


def test_faults_are_a_table(cluster):
    assert shown("fault", "list") == "No faults are active."
    added = shown("fault", "short-pages", "--table", "notes", "--bytes", "1.5KiB")
    [fault] = json.loads(shown("fault", "list", "--json"))["faults"]
    assert fault["bytes"] == 1536
    assert added.endswith(f"trinamo fault remove {fault['id']} --endpoint {cluster.url}")
    shown("fault", "partition-regions", "--groups", "us-east-1/eu-west-1,eu-west-2", "--seconds", "600")
    listed = shown("fault", "list")
    assert f"{fault['id']} short-pages table=notes bytes=1.5KiB 0 0" in listed
    assert "groups=us-east-1/eu-west-1,eu-west-2 seconds=600 " in listed
    assert shown("fault", "remove", "--all").startswith(f"Removed faults {fault['id']}, ")
    assert shown("fault", "repair") == "There were no faults to remove."


@pytest.mark.slow
def test_actions_on_nodes_are_sentences():
    output_of("table", "create", "notes", "id")
    moved = shown("fault", "transfer", "--table", "notes", "--to", "n2")
    assert re.fullmatch(r"Node n2 now leads partition \w+\.", moved)
    assert shown("fault", "crash", "--node", "n3") == "Node n3 is down."
    assert shown("fault", "restart", "--node", "n3") == "Node n3 is running."


def test_the_clock_shows_the_time_of_the_cluster():
    assert shown("clock").endswith("the same as real time.")
    before = time.time()
    text = shown("clock", "--advance", "49h90.5s")
    assert text.endswith("2d1h1m30.5s ahead of real time.")
    moment = datetime.fromisoformat(re.search(r"\d+-\d+-\d+ [\d:]+", text)[0]).timestamp()
    assert before - 1 <= moment - 176_490.5 <= time.time()
    assert json.loads(shown("clock", "--json")) == {"offset_s": 176_490.5}


@pytest.mark.slow
def test_a_description_has_no_json_and_sizes_have_units():
    output_of("table", "create", "notes", "id", "at:N", "--index", "by-tag=tag", "--stream", "keys")
    output_of("item", "put", "notes", json.dumps({"id": "a", "at": 1, "text": "x" * 3060}))
    text = shown("table", "describe", "notes")
    assert not set("{[") & set(text)
    for part in "KeySchema id:S, at:N", "StreamViewType KEYS_ONLY", "by-tag (GSI) tag:S ALL", "Bytes 3KiB":
        assert part in text
    assert re.search(r"CreationDateTime \d{4}-", text)
    assert "notes id:S, at:N ACTIVE 1 3KiB" in shown("table", "list")
    output_of("backup", "create", "notes")
    assert "3KiB" in shown("backup", "list")
