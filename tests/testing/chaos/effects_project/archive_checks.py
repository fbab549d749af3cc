import tempfile
from pathlib import Path

import archive
import pytest


@pytest.fixture
def counts():
    table = archive.table()
    table.meta.client.create_table(
        TableName="counts",
        BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
    )
    table.put_item(Item={"id": "a", "n": 1})
    yield table
    table.delete()


@pytest.mark.parametrize("folder", ["exports/daily", "crowded"])
def test_export(counts, folder):
    archive.export(counts, folder)


def test_allowed(counts):
    archive.export_allowed(counts)


def test_conflicts(counts):
    archive.export_conflicts(counts)


def test_log_and_cache(counts):
    archive.with_log_and_cache(counts)


def test_scratch(counts):
    archive.with_scratch_files(counts)


def test_beside_a_worker(counts):
    archive.libc.close(archive.libc.creat(b"of_another_worker", 0o600))  # like theirs, it costs us no byte
    archive.with_log_and_temporary_file(counts)


def test_partly_allowed(counts):
    archive.export(counts, "partly")
    archive.export_allowed(counts)


def test_delete(counts):
    archive.delete_on_conflict(counts)


def test_overwrite(counts):
    archive.overwrite_on_conflict(counts)


def test_own_outbox(counts):
    Path(tempfile.gettempdir(), "own").write_text("")
    archive.with_lasting_file(counts, "own", "a")


def test_earlier_run(counts):
    archive.with_files_of_an_earlier_run(counts)


def test_native_scratch(counts):
    archive.with_native_scratch_file(counts)


@pytest.mark.parametrize(("name", "mode"), [("outbox", "a"), ("older", "w")])
def test_lasting(counts, name, mode):
    archive.with_lasting_file(counts, name, mode)
