"""A server rejects the changes of a test run to which it does not belong."""

import pytest

from dynamodb.support.server import serving
from testing.test_every_client import NOTES, WORK
from trinamo.base.run_mark import VARIABLE, app_id, began_in, mark_of
from trinamo.client import DynamoError, connect
from trinamo.gateway.http.foreign_runs import ForeignRuns, error_of_change

TESTS = "http://127.0.0.1:40000"
SERVER = ForeignRuns(started=1_000, ports=[8000, 8001])
LATER = 1_000_001
FAR_FUTURE = 1 << 43


@pytest.mark.parametrize(
    ("began", "listed", "host", "is_accepted"),
    [
        (LATER, [], "localhost:8000", False),
        (999_999, [], "localhost:8000", True),
        (LATER, ["http://localhost:8000"], "proxy:9000", True),
        (LATER, ["tcp://[::1]:8001"], "", True),
        (LATER, ["http://localhost:9000"], "localhost:8000", False),
        (LATER, ["http://localhost:9000"], "127.0.0.1:9000", True),  # a container's port
        (LATER, ["https://Trinamo.example:443"], "trinamo.example", True),
        (LATER, ["http://other.example:8000"], "localhost:8000", False),
        (LATER, [], "[:bad", False),
    ],
)
def test_a_run_changes_only_later_and_listed_servers(began, listed, host, is_accepted):
    refusal = SERVER.refusal(f"Boto3/1.40 app/{app_id('shop', mark_of(began, TESTS, listed, ''))} a/b", host)
    assert refusal is None if is_accepted else TESTS in refusal


def test_a_nested_run_keeps_the_start_the_servers_and_the_projects_id():
    outer = app_id("shop", mark_of(LATER, "http://localhost:8000", [], ""))
    inner = app_id(outer, mark_of(began_in({VARIABLE: outer}), TESTS, [], outer))
    assert (SERVER.refusal(inner), inner.count("trinamo"), inner.partition(".")[0]) == (None, 1, "shop")


def test_four_listed_servers_fit_the_size_that_sdks_accept():
    listed = [f"http://host:{port}" for port in range(1, 5)]
    assert len(app_id("a-long-name-of-an-application", mark_of(FAR_FUTURE, TESTS, listed, ""))) <= 50


@pytest.mark.parametrize(
    ("operation", "parameters", "is_change"),
    [
        ("Scan", {}, False),
        ("GetRecords", {}, False),
        ("DescribeScalableTargets", {}, False),
        ("RegisterScalableTarget", {}, True),
        ("CreateBackup", {}, True),
        ("ExecuteStatement", {"Statement": " select * from notes"}, False),
        ("ExecuteStatement", {"Statement": "DELETE FROM notes WHERE id = 'a'"}, True),
        (
            "ExecuteTransaction",
            {"TransactStatements": [{"Statement": "SELECT * FROM notes WHERE id = 'a'"}]},
            False,
        ),
        (
            "BatchExecuteStatement",
            {
                "Statements": [
                    {"Statement": "SELECT * FROM notes"},
                    {"Statement": "INSERT INTO notes VALUE {'id': 'a'}"},
                ]
            },
            True,
        ),
    ],
)
def test_such_a_run_may_still_read(operation, parameters, is_change):
    assert (error_of_change(operation, parameters, "no") is not None) == is_change


@pytest.mark.slow
@pytest.mark.parametrize("flags", [["--nodes", "1"], ["--processes"]], ids=["one process", "processes"])
async def test_our_client_carries_the_mark_over_http_and_tcp(monkeypatch, flags):
    with serving(*flags, "--tcp-port", "0") as server:
        urls = server.url, "tcp://" + server.ready_line.partition("tcp://")[2].rstrip(")")
        async with connect(server.url) as db:
            await db.call("CreateTable", NOTES)
        for listed in [], urls[:1]:
            monkeypatch.setenv(VARIABLE, mark_of(FAR_FUTURE, TESTS, listed, ""))
            for url in urls:
                async with connect(url) as db:
                    assert (await db.call("Scan", {"TableName": "notes"}))["Count"] <= len(listed)
                    writing = db.call("PutItem", {"TableName": "notes", "Item": WORK})
                    if listed:
                        await writing
                    else:
                        with pytest.raises(DynamoError, match=f"may not change this server.*{TESTS}"):
                            await writing
