"""The parts of a repeated call that need no cluster: snapshots of objects, outcomes, and the guard of the network."""

import subprocess
import sys
import time
import uuid
from collections import deque
from dataclasses import dataclass
from datetime import UTC, datetime
from unittest.mock import Mock

import pytest

from trinamo.chaos.facts import differing
from trinamo.testing.chaos.objects import Snapshot
from trinamo.testing.chaos.outcomes import ending_of


@dataclass(slots=True)
class Basket:
    owner: str
    lines: deque


def test_a_snapshot_restores_instances_closures_and_mocks_in_place():
    basket, mock, total = Basket("ann", deque([{"n": 1}])), Mock(side_effect=[1, 2]), 0

    def add():
        nonlocal total
        total += mock()
        basket.owner, basket.lines[0]["n"] = "bob", 2
        basket.lines.append({})

    snapshot = Snapshot.of([add], lambda module: module == __name__)
    add()
    snapshot.restore()
    assert (basket, total, mock.call_count) == (Basket("ann", deque([{"n": 1}])), 0, 0)
    assert mock() == 1


def test_outcomes_differ_in_data_but_not_in_ids_times_or_order():
    def facts(total, tags, later=0):
        at = datetime.fromtimestamp(time.time() + later, UTC)
        body = f'{{"id": "order#{uuid.uuid4()}", "total": {total}}}'
        return ending_of(
            {"body": body, "at": at, "ttl": int(at.timestamp()), "tags": tags}, raised=False
        ).facts

    assert not differing(facts(5, ["a", "b"]), facts(5, ["b", "a"], later=90))
    assert differing(facts(5, []), facts(6, [])) == {("result", "body", "total")}


GUARDED = """
import sys
from pathlib import Path
from trinamo.testing.chaos.callers import Abandoned, Caller
from trinamo.testing.chaos.invocations import Invocation
from trinamo.testing.chaos.waiting import Waiting
from trinamo.testing.stacks import Sources

def look_up(host):
    sys.audit("socket.getaddrinfo", host, 80, 0, 0, 0)  # only the event: nothing is sent
    return sys._getframe()

sources = Sources(Path(), [])
for host in "localhost", "mail.invalid":
    caller = Caller("A", Invocation(look_up(host), (), [], sources), Waiting(sources, skips_back_off=True), 1)
    try:
        print(caller.run().failed)
    except Abandoned as reason:
        print(reason)
"""


@pytest.mark.slow
def test_only_a_repeat_is_stopped_before_it_looks_up_another_host():
    done = subprocess.run([sys.executable, "-c", GUARDED], capture_output=True, text=True, check=False)
    assert done.stdout.split() == ["False", "network"], done.stderr
