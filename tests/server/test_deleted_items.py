"""The copies of a project's items, which the server makes before a deletion through an alias."""

import json
import re
import shlex
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
import trio

from cli.calls import run_in_process
from dynamodb.support.backing_up import refused
from server.test_alias_regions import project
from server.test_aliases import PROJECT, _terminal, both, create  # noqa: F401
from server.test_initial_changes import template
from server.test_project_load import write
from trinamo.faults.verbs import VERBS
from trinamo.server.launch import deleted_items
from trinamo.server.launch.deleted_items import DeletedItems

FOLDER = Path("deleted")


@asynccontextmanager
async def saving(**settings):
    async with project(**settings) as (db, home):
        layers = db.cluster.layers
        layers.set_engine(DeletedItems(db.cluster, layers.engine, FOLDER, "http://127.0.0.1:1").answer)
        yield db, home


async def recreate(db, *pks):
    for pk in pks:
        await db.PutItem(TableName="tab", Item={"pk": {"S": pk}, "text": {"S": "x" * 300_000}})
    await db.DeleteTable(TableName="tab")
    await db.create()


def copies():
    """Return the keys in each file."""
    files = [each.read_text().splitlines() for each in FOLDER.glob("*")]
    return sorted("".join(sorted(json.loads(line)["Item"]["pk"]["S"] for line in each)) for each in files)


async def test_a_series_of_deletions_gets_one_copy_and_no_copy_is_replaced(capsys, monkeypatch):
    async with saving() as (db, _):
        for pks in "", "abcde", "x", "y":  # five items need two pages
            await recreate(db, *pks)
        saved, skipped = capsys.readouterr().err.splitlines()
        assert ("trinamo import tab" in saved, "not saved again" in skipped) == (True, True)
        assert "further deletions are not logged" in skipped
        monkeypatch.setattr(deleted_items, "PAUSE_S", 0.0)
        await recreate(db, "f")
    for _ in range(2):
        async with saving() as (db, _):
            await recreate(db, "z")
    assert copies() == ["abcde", "f", "z"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("limit", "value", "reason"),
    [
        ("COPY_BYTES_MAX", 1, "they exceed"),
        ("FOLDER_BYTES_MAX", 400_000, "deleted is full"),
        ("FOLDER_FILES_MAX", 1, "deleted is full"),
    ],
)
async def test_at_a_limit_the_log_says_that_there_is_no_copy(capsys, monkeypatch, limit, value, reason):
    for pk in "ab":
        async with saving() as (db, _):
            await recreate(db, pk)
        monkeypatch.setattr(deleted_items, limit, value)
    assert f"its items were not saved: {reason}" in capsys.readouterr().err
    assert copies() == ["a"]


async def test_a_failed_copy_stops_no_deletion(capsys):
    write(FOLDER, "a file")
    async with saving() as (db, _):
        await recreate(db, "a")
    assert "its items were not saved" in capsys.readouterr().err


async def test_the_copy_neither_meets_nor_uses_up_a_fault():
    async with saving() as (db, _):
        db.cluster.injector.add(VERBS["throttle"], {"operation": "Scan", "count": 1})
        await recreate(db, "a")
        await refused(db.Scan(TableName="tab"))
    assert copies() == ["a"]


@pytest.mark.slow
async def test_the_copy_avoids_an_isolated_node(autojump_clock):
    async with saving(nodes=3) as (db, _):
        await db.put("a")
        db.cluster.injector.add(VERBS["throttle"], {"operation": "Scan"})
        db.cluster.faults.isolate("n1")
        await trio.sleep(10)
        assert not db.cluster.nodes[0].has_quorum_contact
        await db.DeleteTable(TableName="tab")
    assert copies() == ["a"]


async def test_a_direct_deletion_and_a_protected_table_need_no_copy(capsys):
    async with saving() as (db, home):
        await recreate(home, "a")
        await db.put("b")
        await db.UpdateTable(TableName="tab", DeletionProtectionEnabled=True)
        await refused(db.DeleteTable(TableName="tab"))
    assert (copies(), capsys.readouterr().err) == ([], "")


@pytest.mark.slow
def test_the_logged_command_restores_the_items(monkeypatch):
    write("stack.json", template(TableName={"Fn::Sub": "tab-${AWS::Region}"}))
    item = {"pk": {"S": "a"}, "photo": {"B": b"\xff\x00"}, "sizes": {"NS": ["1.5"]}}
    with both(*PROJECT, "--data", "my data") as (server, _, db):
        [alias] = db.list_tables()["TableNames"]
        db.put_item(TableName=alias, Item=item)
        db.delete_table(TableName=alias)
        create(db, alias)
        [(variables, command)] = re.findall(r"restores its items: (.*?) trinamo (.*)", server.complaints())
        for each in variables.split():
            monkeypatch.setenv(*each.split("="))
        assert run_in_process(*shlex.split(command)).status == 0
        assert db.scan(TableName=alias)["Items"] == [item]


@pytest.mark.slow
def test_the_log_names_an_unsaved_deletion_and_the_source_of_a_replica():
    with both(*PROJECT) as (server, _, db):
        db.delete_table(TableName="tab")
        assert "without --data, the items of such tables are not saved" in server.complaints()
        create(db, "tab")
        db.update_table(TableName="tab", DeletionProtectionEnabled=True)
        db.update_table(TableName="tab", ReplicaUpdates=[{"Create": {"RegionName": "us-west-2"}}])
        assert "start with --region us-east-1" in server.complaints()
