"""A kill at any step of a named snapshot or of its restore leaves the old state or the new one."""

import itertools
import shutil
import sys
from pathlib import Path

import pytest

from dynamodb.support import clients
from dynamodb.support.calls import item
from dynamodb.support.server import serving
from migration.snapshot_fixture import SCALED, answers, connect, fill

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform == "win32", reason="it needs SIGKILL")]


def is_killed(data, moment, request, **body):
    """Send a request to a server that is killed at a step. Return False if the request has fewer steps."""
    killer = [sys.executable, "-P", str(Path(__file__).with_name("killed_server.py")), str(moment)]
    with serving("--data", str(data), prefix=killer) as server:
        try:
            server.change(request, **body)
        except ConnectionError:
            assert server.process.wait() == -9
            return True
    return False


@pytest.mark.soak
def test_a_killed_snapshot_is_whole_or_leaves_nothing(tmp_path):
    with serving("--data", str(tmp_path)) as server:
        db = clients.connect(server.url)
        clients.create_table(db, "orders", sort_type="N")
        clients.load(db, "orders", [item(sk, text={"S": "x" * 9000}) for sk in range(3)])
        expected = answers(server.url)
    outcomes = []
    for moment in itertools.count():
        if not is_killed(tmp_path, moment, "snapshot", name="before"):
            break
        with serving("--data", str(tmp_path)) as server:
            files = {path.name for path in tmp_path.glob("snapshots/*")} - {"LOCK"}
            assert files <= {"all.before.snapshot"}
            assert answers(server.url) == expected
            outcomes.append(bool(server.view("snapshot")["snapshots"]))
            if outcomes[-1]:
                server.change("reset", snapshot="before")
                assert answers(server.url) == expected
                server.remove("snapshot/before")
    assert set(outcomes) == {False, True}


@pytest.mark.soak
def test_a_killed_restore_changes_everything_or_nothing(tmp_path):
    with serving("--data", str(tmp_path / "changed")) as server:
        fill(server.url)
        restored = answers(server.url)
        server.change("snapshot", name="before")
        db = connect(server.url)
        db.put_item(TableName="global", Item=item(100))
        db.update_table(TableName="orders", GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by-sk"}}])
        clients.create_table(db, "later")
        connect(server.url, service="application-autoscaling").register_scalable_target(
            **SCALED, MaxCapacity=60
        )
        changed = answers(server.url)
        assert server.stop() == 0
    outcomes = []
    for moment in itertools.count():
        data = shutil.copytree(tmp_path / "changed", tmp_path / str(moment))
        if not is_killed(data, moment, "restore", id="before"):
            break
        with serving("--data", str(data)) as server:
            found = answers(server.url)
            assert found in (changed, restored), moment
            outcomes.append(found == restored)
            server.change("restore", id="before")  # the remains of the first are not in its way
            assert answers(server.url) == restored
    assert set(outcomes) == {False, True}
