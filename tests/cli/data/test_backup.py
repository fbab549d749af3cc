"""`trinamo backup` against a cluster, which also takes the place of AWS."""

import io
import json
import sys
from datetime import UTC, datetime

import pytest

from cli.calls import error_of, output_of
from dynamodb.support.clients import connect, create_table
from trinamo.cli.common.target import Target
from trinamo.cli.data import backup_progress
from trinamo.testing import cluster_in_thread


def one(*arguments):
    [line] = output_of(*arguments)
    return json.loads(line)


def ids(table):
    return sorted(json.loads(line)["id"] for line in output_of("scan", table))


@pytest.fixture
def orders(cluster):
    output_of("table", "create", "orders", "id")
    output_of("item", "put", "orders", '{"id": "a"}')
    return cluster


def test_a_backup_is_made_listed_restored_and_deleted(orders):
    made = one("backup", "create", "orders", "--name", "nightly")
    assert made["BackupStatus"] == "AVAILABLE"
    output_of("item", "put", "orders", '{"id": "b"}')
    assert one("backup", "restore", "nightly", "copy")["TableStatus"] == "ACTIVE"
    assert ids("copy") == ["a"]
    second = one("backup", "create", "orders", "--name", "nightly", "--no-wait")
    id_ = second["BackupArn"].rpartition("/")[2]
    assert f"2 backups have the name 'nightly': specify an ID instead; the newest is {id_}" in error_of(
        "backup", "delete", "nightly", status=1
    )
    output_of("backup", "delete", id_)
    assert one("backup", "list", "orders")["BackupArn"] == made["BackupArn"]
    assert "TableAlreadyExistsException" in error_of("backup", "restore", made["BackupArn"], "copy", status=1)
    assert "there is no backup 'weekly' in us-east-1" in error_of(
        "backup", "restore", "weekly", "other", status=1
    )


@pytest.mark.slow
def test_a_table_is_restored_to_a_time_of_the_clusters_clock(orders):
    assert "is not enabled" in error_of("backup", "restore", "orders", "copy", "--at", "latest", status=1)
    begin = one("backup", "recovery", "orders", "--on")["LatestRestorableDateTime"]
    orders.change("clock", advance="1h")
    output_of("item", "put", "orders", '{"id": "b"}')
    orders.change("clock", advance="1h")
    times = {"90m": ["a"], "30m ago": ["a", "b"], "latest": ["a", "b"], str(begin + 60): ["a"]}
    times[datetime.fromtimestamp(begin + 5400, UTC).isoformat()] = ["a", "b"]
    for number, (at, wanted) in enumerate(times.items()):
        output_of("backup", "restore", "orders", f"copy{number}", "--at", at)
        assert ids(f"copy{number}") == wanted, at
    assert "must be within" in error_of("backup", "restore", "orders", "copy", "--at", "3h", status=1)
    assert "--at must be latest" in error_of("backup", "restore", "orders", "copy", "--at", "noon", status=2)


def test_a_backup_on_aws_is_not_deleted_without_confirmation(cluster, monkeypatch):
    monkeypatch.setattr(Target, "open", lambda _: pytest.fail("nothing may be sent"))
    assert "confirm with --yes" in error_of("backup", "delete", "nightly", "--aws", "eu-west-1", status=2)


class Terminal(io.StringIO):
    def isatty(self):
        return True


@pytest.mark.parametrize(("aws", "shown"), [(None, True), ("eu-west-1", False)])
def test_a_terminal_shows_the_items_of_a_copy_unless_it_is_on_aws(monkeypatch, aws, shown):
    answers = [{}, {"copies": [{"arn": "mine", "items": 1200, "source_items": 5000}]}]
    monkeypatch.setattr(backup_progress, "control_request", lambda *_, **__: answers.pop())
    monkeypatch.setattr(backup_progress, "POLL_SECONDS", 0)
    monkeypatch.setattr(sys, "stderr", Terminal())
    monkeypatch.setenv("TERM", "xterm")
    backup_progress.wait_for_copy(
        Target("http://127.0.0.1:1", aws, None), "back up orders", "mine", lambda: True
    )
    text = sys.stderr.getvalue()
    assert ("back up orders" in text, "1,200 of 5,000 items" in text, not answers) == (True, shown, shown)


@pytest.mark.slow
def test_recovery_waits_for_a_table_that_is_being_created(cluster, monkeypatch):
    with cluster_in_thread(nodes=1, mode="realistic") as realistic:
        monkeypatch.setenv("TRINAMO_URL", realistic.url)
        assert "TableNotFoundException" in error_of("backup", "recovery", "orders", "--on", status=1)
        create_table(connect(realistic.url), "orders")
        assert one("backup", "recovery", "orders", "--on")["PointInTimeRecoveryStatus"] == "ENABLED"
