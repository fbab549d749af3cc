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


@pytest.mark.parametrize(("name", "mode"), [("outbox", "a"), ("older", "w")])
def test_lasting(counts, name, mode):
    archive.with_lasting_file(counts, name, mode)
