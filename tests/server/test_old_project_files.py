"""A project file of an earlier release lacks fields, or the directory has none. Its tables stay in their Region."""

import json
from pathlib import Path

import pytest

from server.test_aliases import DATA, PROJECT, _terminal, both, keys, put  # noqa: F401 - a fixture
from server.test_initial_changes import EU

pytestmark = pytest.mark.slow

FILE = Path("data/trinamo-project.json")


def remove_later_fields():
    recorded = json.loads(FILE.read_text())
    del recorded["region"], recorded["aliases"]
    FILE.write_text(json.dumps(recorded))


def test_a_file_without_a_region_keeps_the_first_of_its_regions(monkeypatch):
    with both(*PROJECT, *DATA) as (_, home, _):
        put(home, "old")
    remove_later_fields()
    FILE.write_text(json.dumps(json.loads(FILE.read_text()) | {"regions": [EU]}))
    monkeypatch.delenv("AWS_REGION")
    with both(*PROJECT, *DATA) as (server, home, _):
        assert f"the Region is {EU}, from the data directory" in server.complaints()
        assert keys(home) == ["old"]


def test_a_directory_without_a_file_stays_in_us_east_1_whatever_the_profile_says(monkeypatch):
    monkeypatch.delenv("AWS_REGION")
    with both(*PROJECT, *DATA) as (_, _, db):
        put(db, "old")
    FILE.unlink()
    Path("config").write_text(f"[default]\nregion = {EU}\n")
    with both(*PROJECT, *DATA) as (_, abroad, db):
        assert (keys(db), abroad.list_tables()["TableNames"]) == (["old"], [])


def test_the_record_of_a_deleted_copy_in_us_east_1_is_dropped(monkeypatch):
    monkeypatch.delenv("AWS_REGION")
    with both(*PROJECT, *DATA):
        pass
    remove_later_fields()
    flags = *PROJECT, *DATA, "--region", EU
    with both(*flags) as (_, home, db):
        put(home, "new")
        db.delete_table(TableName="tab")
    with both(*flags) as (server, _, db):
        assert keys(db) == ["new"]
        assert "no longer declared" not in server.complaints()
    assert [each["address"][1] for each in json.loads(FILE.read_text())["tables"]] == [EU]
