"""A small mistake in a command names its cause."""

import json
import time

import anyio
import pytest

from cli.calls import error_of, output_of, run_in_process
from dynamodb.support.clients import connect
from dynamodb.support.server import serving
from trinamo import client

TTL = {"TimeToLiveSpecification": {"AttributeName": "until", "Enabled": True}}
PASSES = {
    "TableName": "passes",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.fixture
def seed(tmp_path):
    """One item has expired, and one expires in an hour."""
    now = int(time.time())
    times = [now - 60, now + 3600, now * 1000, 0, str(now - 60), None]
    path = tmp_path / "passes.json"
    path.write_text(json.dumps([{"id": str(at), "until": each} for at, each in enumerate(times)]))
    return str(path)


@pytest.mark.parametrize(
    ("arguments", "hint"),
    [
        (["dev", __file__], "--init"),
        (["demo"], "trinamo dev --demo"),
        (["fault", "crash", "n1"], "--node n1"),
    ],
)
def test_a_missing_flag_is_named(arguments, hint):
    assert hint in error_of(*arguments, status=2)


def test_a_misspelled_table_is_named(cluster):
    output_of("table", "create", "passes", "id")
    assert "pases in us-east-1: see `trinamo table list`" in error_of("scan", "pases", status=1)
    added = run_in_process("fault", "throttle", "--table", "pases")
    assert added.status == 0
    assert "no table is named pases" in added.stderr
    for name in "passes", "arn:aws:dynamodb:us-east-1:000000000000:table/passes":
        output_of("fault", "throttle", "--table", name)


def test_a_key_in_dynamodb_json_names_its_flag(cluster):
    output_of("table", "create", "passes", "id")
    for verb, *more in ["put"], ["get"], ["delete"], ["update", "SET n = 1"]:
        assert "--dynamodb-json" in error_of("item", verb, "passes", '{"id": {"S": "a"}}', *more, status=1)
    assert "--dynamodb-json" not in error_of("item", "get", "passes", '{"id": 1}', status=1)


@pytest.mark.slow
def test_an_import_counts_expired_items_by_the_clock_of_the_cluster(cluster, seed):
    output_of("import", "passes", seed, "--plain", "--create", "id")
    connect(cluster.url).update_time_to_live(TableName="passes", **TTL)
    assert "TTL deletes 1 of the items" in run_in_process("import", "passes", seed, "--plain").stderr
    cluster.change("clock", advance="2h")
    assert "TTL deletes 2 of the items" in run_in_process("import", "passes", seed, "--plain").stderr


@pytest.mark.slow
def test_a_server_explains_expired_seeds_and_https(tmp_path, seed, monkeypatch):
    for name in "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY":
        monkeypatch.setenv(name, "any")

    async def list_tables(url):
        async with client.connect(url) as db:
            await db.list_tables()

    (tmp_path / "table.json").write_text(json.dumps(PASSES | TTL))
    with serving("--init", str(tmp_path / "table.json"), "--init", f"passes={seed}") as server:
        secure = server.url.replace("http:", "https:")
        for command in ["table", "list"], ["fault", "list"]:
            assert "begin the URL with http://" in error_of(*command, "--endpoint", secure, status=1)
        for backend in "trio", "asyncio":
            with pytest.raises(client.Unreachable, match="begin the URL with http://"):
                anyio.run(list_tables, secure, backend=backend)
        log = server.complaints()
    assert log.count("a client used HTTPS") == 1
    assert "with 6 items; TTL deletes 1 of the items, because their until has passed" in log


@pytest.mark.slow
@pytest.mark.soak  # each attempt of the command waits five seconds for a leader
def test_a_lost_majority_names_the_command_for_nodes():
    with serving() as server:
        output_of("table", "create", "passes", "id", "--endpoint", server.url)
        for node in "n1", "n2":
            server.change("faults", verb="crash", node=node)
        assert "`trinamo nodes`" in error_of("scan", "passes", "--endpoint", server.url, status=1)
