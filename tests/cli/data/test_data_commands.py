"""`trinamo table`, `item`, `query`, `import` and `export` against a cluster."""

import csv
import functools
import gzip
import json
import os
import pty
import re
import select
import socketserver
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from cli.calls import error_of, output_of, run_in_process
from cli.conftest import use_server
from cli.test_commands import COMMAND, SECONDS_MAX, call
from dynamodb.support.clients import connect, create_table, every_item
from dynamodb.support.server import Server, serving
from real_data import dataset

AIRPORTS = dataset("airports.csv")

EVERY_TYPE: dict[str, Any] = {
    "pk": {"S": "every"},
    "sk": {"S": "type"},
    "empty": {"S": ""},
    "digits": {"N": "-0.12345678901234567890123456789012345678"},
    "big": {"N": "99999999999999999999999999999999999999000000"},
    "bytes": {"B": b"\0\xff"},
    "no bytes": {"B": b""},
    "truth": {"BOOL": False},
    "nothing": {"NULL": True},
    "texts": {"SS": ["b", "a"]},
    "numbers": {"NS": ["2", "1.5"]},
    "byte strings": {"BS": [b"\1", b""]},
    "list": {"L": [{"M": {"ü": {"L": []}}}, {"S": "\n\t\0"}, {"NS": ["0"]}]},
    "map": {"M": {}},
}


client_of = functools.cache(connect)


def items(server: Server, table: str) -> list[Any]:
    """Return the items of a table as boto3 reads them."""
    return every_item(client_of(server.url).scan, TableName=table, ConsistentRead=True)


def ordered(items: list[Any]) -> list[str]:
    """Return items, and the members of their sets, in sorted order."""

    def with_sorted_sets(value: Any) -> Any:
        if isinstance(value, dict):
            return {
                name: sorted(map(repr, held)) if name in ("SS", "NS", "BS") else with_sorted_sets(held)
                for name, held in value.items()
            }
        return [with_sorted_sets(each) for each in value] if isinstance(value, list) else value

    return sorted(repr(sorted(with_sorted_sets(item).items())) for item in items)


@pytest.fixture(scope="module")
def loaded_server() -> Iterator[Server]:
    """A cluster with all airports, and an empty table of orders."""
    with serving() as running, pytest.MonkeyPatch.context() as patch:
        use_server(running, patch)
        ended = run_in_process("import", "airports", str(AIRPORTS), "--create", "state,iata")
        assert ended.stderr.endswith("add --replace --types latitude=N,longitude=N\n")
        assert json.loads(ended.stdout) == {"table": "airports", "items": 3376}
        output_of("table", "create", "orders", "id")
        yield running


@pytest.fixture
def airports(loaded_server: Server, monkeypatch: pytest.MonkeyPatch) -> Server:
    """A cluster with all airports, shared by the tests that only read them. A test removes the tables and faults it adds."""
    use_server(loaded_server, monkeypatch)
    return loaded_server


# Tables.


def test_a_table_is_created_described_listed_and_deleted(cluster: Server) -> None:
    assert output_of("table", "list") == []
    assert output_of("table", "create", "orders", "customer", "placed:N") == []
    assert output_of("table", "list", "--json") == ['"orders"']
    [described] = map(json.loads, output_of("table", "describe", "orders"))
    assert described["TableStatus"] == "ACTIVE"
    assert described["BillingModeSummary"]["BillingMode"] == "PAY_PER_REQUEST"
    assert described["KeySchema"] == [
        {"AttributeName": "customer", "KeyType": "HASH"},
        {"AttributeName": "placed", "KeyType": "RANGE"},
    ]
    assert sorted((each["AttributeName"], each["AttributeType"]) for each in described["AttributeDefinitions"]) == [
        ("customer", "S"),
        ("placed", "N"),
    ]  # fmt: skip
    assert output_of("table", "delete", "orders") == []
    assert output_of("table", "list") == []


@pytest.mark.slow
def test_a_table_can_be_created_like_another(cluster: Server, tmp_path: Path) -> None:
    client = client_of(cluster.url)
    client.create_table(
        TableName="model",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "B"}],
        ProvisionedThroughput={"ReadCapacityUnits": 3, "WriteCapacityUnits": 4},
    )
    path = tmp_path / "model.json"
    path.write_text(output_of("table", "describe", "model")[0])
    output_of("table", "create", "--like", str(path), "--name", "copy")
    created = client.describe_table(TableName="copy")["Table"]
    assert created["KeySchema"] == [{"AttributeName": "id", "KeyType": "HASH"}]
    assert created["AttributeDefinitions"] == [{"AttributeName": "id", "AttributeType": "B"}]
    assert created["ProvisionedThroughput"]["WriteCapacityUnits"] == 4
    assert "ResourceInUseException" in error_of("table", "create", "--like", str(path), status=1)


def test_a_table_like_another_has_its_vector_indexes(cluster: Server, tmp_path: Path) -> None:
    client = client_of(cluster.url)
    definition = {
        "IndexName": "vec",
        "VectorAttribute": {"AttributeName": "v"},
        "SearchSchema": [{"AttributeName": "kind", "SearchSchemaElementType": "INLINE_FILTER"}],
        "Projection": {"ProjectionType": "ALL"},
        "Dimensions": 2,
        "DistanceFunction": "COSINE",
    }
    client.create_table(
        TableName="model",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("id", "kind")],
        BillingMode="PAY_PER_REQUEST",
        VectorIndexes=[definition],
    )
    path = tmp_path / "model.json"
    path.write_text(output_of("table", "describe", "model")[0])
    output_of("table", "create", "--like", str(path), "--name", "copy")
    [created] = client.describe_table(TableName="copy")["Table"]["VectorIndexes"]
    assert {name: created[name] for name in definition} == definition


@pytest.mark.slow
def test_all_pages_of_tables_are_listed(cluster: Server) -> None:
    client = client_of(cluster.url)
    for number in range(102):
        create_table(client, f"t{number:03}", sort=None)
    assert output_of("table", "list") == [f'"t{number:03}"' for number in range(102)]


# Items.


def test_an_item_is_put_read_updated_and_deleted(cluster: Server) -> None:
    create_table(client_of(cluster.url), "notes")
    key = '{"pk": "a", "sk": "b"}'
    output_of("item", "put", "notes", '{"pk": "a", "sk": "b", "n": 1.50, "l": [null, {"x": true}], "ü": ""}')
    assert output_of("item", "get", "notes", key, "--consistent") == [
        '{"pk": "a", "sk": "b", "n": 1.5, "l": [null, {"x": true}], "ü": ""}'
    ]
    changes = 'SET n = n + 1, l[1].x = "y" ADD tags <<"t">> REMOVE `ü`'
    [changed] = output_of("item", "update", "notes", key, changes, "--if", "n < 2")
    assert json.loads(changed) == {
        "pk": "a",
        "sk": "b",
        "n": 2.5,
        "l": [None, {"x": "y"}],
        "tags": {"$SS": ["t"]},
    }
    refusal = error_of("item", "update", "notes", key, "SET n = 0", "--if", "n < 2", status=1)
    assert refusal == "trinamo: ConditionalCheckFailedException: The conditional request failed\n"
    output_of("item", "delete", "notes", key, "--if", "attribute_exists(n)")
    output_of("item", "delete", "notes", key)
    assert (
        error_of("item", "get", "notes", key, status=1) == "trinamo: table notes has no item with this key\n"
    )


def test_an_item_can_be_read_from_stdin_in_dynamodb_json(cluster: Server) -> None:
    create_table(client_of(cluster.url), "notes")
    item = {"pk": {"S": "a"}, "sk": {"S": "b"}, "b": {"B": "AAE="}, "ns": {"NS": ["1"]}}
    output_of("item", "put", "notes", "-", "--dynamodb-json", stdin=json.dumps(item).encode())
    key = json.dumps({name: item[name] for name in ("pk", "sk")})
    [shown] = output_of("item", "get", "notes", key, "--dynamodb-json")
    assert json.loads(shown) == item


# Transactions.

SALE = [
    '{"put": "orders", "item": {"id": "a", "n": 2}, "if": "attribute_not_exists(id)"}',
    '{"update": "stock", "key": {"id": "tea"}, "changes": "SET left = left - 2", "if": "left >= 2"}',
    '{"delete": "carts", "key": {"id": "ann"}}',
    '{"check": "stock", "key": {"id": "milk"}, "if": "attribute_not_exists(id)"}',
]


@pytest.fixture
def shop(cluster: Server) -> Server:
    """A cluster with three pieces of tea in stock, and a cart."""
    for table in ("orders", "stock", "carts"):
        output_of("table", "create", table, "id")
    output_of("item", "put", "stock", '{"id": "tea", "left": 3}')
    output_of("item", "put", "carts", '{"id": "ann"}')
    return cluster


@pytest.mark.slow
def test_the_actions_in_a_file_are_performed_together_or_not_at_all(shop: Server, tmp_path: Path) -> None:
    path = tmp_path / "sale.jsonl"
    path.write_text("\n".join(SALE))
    shop.change("faults", verb="conflict", table="stock", count=1)
    shop.change("faults", verb="fail_after", operation="TransactWriteItems", count=1)
    assert output_of("item", "transact", str(path)) == []
    assert [items(shop, table) for table in ("orders", "stock", "carts")] == [
        [{"id": {"S": "a"}, "n": {"N": "2"}}],
        [{"id": {"S": "tea"}, "left": {"N": "1"}}],
        [],
    ]
    refusal = "(put orders): The conditional request failed; action 2 (update stock): The conditional request failed"
    assert error_of("item", "transact", str(path), status=1) == (
        f"trinamo: nothing was written: action 1 {refusal}\n"
    )


@pytest.mark.slow
def test_actions_are_read_from_a_json_array_in_dynamodb_json(shop: Server) -> None:
    actions = [{"put": "orders", "item": {"id": {"S": "a"}, "tags": {"SS": ["new"]}}}]
    output_of("item", "transact", "-", "--dynamodb-json", stdin=json.dumps(actions, indent=1).encode())
    assert items(shop, "orders") == [{"id": {"S": "a"}, "tags": {"SS": ["new"]}}]


@pytest.mark.parametrize(
    ("action", "reason"),
    [
        ("5", 'an action must name its table with "put", "update", "delete" or "check"'),
        (
            '{"put": "a", "delete": "b"}',
            'an action must name its table with "put", "update", "delete" or "check"',
        ),
        ('{"put": "a"}', '"put" needs "item"'),
        ('{"delete": "a", "key": {}, "changes": ""}', '"delete" does not accept "changes"'),
        ('{"delete": 5, "key": {}}', '"delete" is not a string'),
        ('{"delete": "a", "key": []}', "an item must be a JSON object"),
        ('{"check": "a", "key": {}, "if": "a = [1"}', "this is not JSON"),
    ],
)
def test_an_invalid_action_is_named_by_its_position(action: str, reason: str) -> None:
    text = f"{SALE[0]}\n{action}\n".encode()
    message = error_of("item", "transact", "-", status=1, stdin=text)
    assert message.startswith(f"trinamo: -: action 2: {reason}")


def test_a_file_must_hold_actions() -> None:
    assert error_of("item", "transact", "-", status=1) == "trinamo: - has no actions\n"
    message = error_of("item", "transact", "missing.jsonl", status=1)
    assert message == "trinamo: missing.jsonl: No such file or directory\n"
    message = error_of("item", "transact", "-", status=1, stdin="\n".join(SALE[:1] * 101).encode())
    assert message == "trinamo: - has 101 actions; a transaction can have at most 100\n"
    message = error_of("item", "transact", "-", status=1, stdin=f"{SALE[0]}\n{{".encode())
    assert message.startswith("trinamo: -:2: this is not JSON")


# Queries.


@pytest.mark.slow
def test_query_shows_the_items_of_a_key(airports: Server) -> None:
    found = [json.loads(line) for line in output_of("query", "airports", 'state = "RI"')]
    assert [each["iata"] for each in found] == ["BID", "OQU", "PVD", "SFZ", "UUU", "WST"]
    assert found[2]["name"] == "Theodore F Green State"


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (('state = "RI" AND begins_with(iata, "P")',), ["PVD"]),
        (('state = "RI" AND iata BETWEEN "B" AND "P"',), ["BID", "OQU"]),
        (('state = "RI"', "--descending", "--limit", "2"), ["WST", "UUU"]),
        (('state = "RI"', "--filter", 'contains(city, "ort") AND NOT country IN ("X")'), ["OQU", "UUU"]),
        (('state = "RI"', "--filter", 'name <> "x"', "--limit", "1"), ["BID"]),
        (('state = "none"',), []),
    ],
)
def test_queries(airports: Server, arguments: tuple[str, ...], expected: list[str]) -> None:
    found = output_of("query", "airports", *arguments, "--select", "iata")
    assert [json.loads(line) for line in found] == [{"iata": code} for code in expected]


def test_a_scan_shows_the_items_that_match_a_filter(airports: Server) -> None:
    condition = 'city = "Newport"  AND state = "RI"'
    found = output_of("scan", "airports", "--filter", condition, "--consistent", "--select", "iata")
    assert found == ['{"iata": "UUU"}']


@pytest.mark.slow
def test_all_pages_are_read(airports: Server) -> None:
    airports.change("faults", verb="small_pages", items=500)
    assert len(output_of("scan", "airports")) == 3376
    assert len(output_of("scan", "airports", "--limit", "1200", "--dynamodb-json")) == 1200
    airports.remove("faults")


# Import and export.


@pytest.mark.slow
@pytest.mark.parametrize("name", ["export", "all.jsonl", "all.tsv.gz"])
def test_an_exported_table_can_be_imported(airports: Server, tmp_path: Path, name: str) -> None:
    path = str(tmp_path / name)
    [summary] = map(json.loads, output_of("export", "airports", path))
    assert summary["items"] == 3376
    ended = run_in_process("import", "again", path, "--create", "state,iata")
    assert (ended.status, ended.stderr) == (0, "")
    with AIRPORTS.open(encoding="utf-8") as file:
        expected = [{name: {"S": cell} for name, cell in row.items()} for row in csv.DictReader(file)]
    found = items(airports, "again")
    assert sorted(found, key=_iata) == sorted(expected, key=_iata)
    output_of("table", "delete", "again")


def _iata(item: Any) -> Any:
    return item["iata"]["S"]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["export", "all.jsonl.gz"])
def test_export_and_import_keep_every_type_exactly(cluster: Server, tmp_path: Path, name: str) -> None:
    client = client_of(cluster.url)
    for table in ("one", "two"):
        create_table(client, f"{table}s")
    client.put_item(TableName="ones", Item=EVERY_TYPE)
    output_of("export", "ones", str(tmp_path / name))
    output_of("import", "twos", str(tmp_path / name))
    assert ordered(items(cluster, "twos")) == ordered(items(cluster, "ones"))
    assert len(items(cluster, "twos")) == 1


def test_a_raw_export_names_the_types_that_import_needs(cluster: Server, tmp_path: Path) -> None:
    client = client_of(cluster.url)
    for table in ("one", "two"):
        create_table(client, f"{table}s")
    item = {name: value for name, value in EVERY_TYPE.items() if not name.startswith(("empty", "no "))}
    client.put_item(TableName="ones", Item=item)
    client.put_item(TableName="ones", Item={"pk": {"S": "other"}, "sk": {"S": "x"}})
    path = str(tmp_path / "all.csv")
    [summary] = map(json.loads, output_of("export", "ones", path, "--raw"))
    types = ",".join(f"{name}={code}" for name, code in summary["types"].items())
    output_of("import", "twos", path, "--types", types)
    assert ordered(items(cluster, "twos")) == ordered(items(cluster, "ones"))


def test_items_that_a_csv_cannot_hold_are_not_exported(cluster: Server, tmp_path: Path) -> None:
    client = client_of(cluster.url)
    create_table(client, "ones")
    client.put_item(TableName="ones", Item=EVERY_TYPE)
    message = error_of("export", "ones", str(tmp_path / "all.csv"), status=1)
    assert "is an empty string in an item, which looks like a missing attribute in a CSV file" in message
    assert list(tmp_path.iterdir()) == []


def test_export_can_be_piped_into_import(cluster: Server) -> None:
    client = client_of(cluster.url)
    create_table(client, "ones")
    create_table(client, "twos")
    client.put_item(TableName="ones", Item=EVERY_TYPE)
    exported = run_in_process("export", "ones", "-")
    assert (exported.status, exported.stderr) == (0, "")
    output_of("import", "twos", "-", stdin=exported.stdout.encode())
    assert ordered(items(cluster, "twos")) == ordered(items(cluster, "ones"))


def test_key_columns_get_their_type_from_the_table(cluster: Server, tmp_path: Path) -> None:
    path = tmp_path / "n.csv"
    path.write_text("id,n\n1,2\n")
    ended = run_in_process("import", "numbers", str(path), "--create", "id:N")
    assert ended.status == 0
    assert ended.stderr.endswith("were imported as strings; to change that, add --replace --types n=N\n")
    assert items(cluster, "numbers") == [{"id": {"N": "1"}, "n": {"S": "2"}}]


def test_equal_items_with_the_same_key_are_counted(cluster: Server, tmp_path: Path) -> None:
    path = tmp_path / "f.jsonl"
    lines = [{"id": f"{number % 3}", "n": number % 3} for number in range(40)]
    path.write_text("\n".join(map(json.dumps, lines)))
    ended = run_in_process("import", "twice", str(path), "--plain", "--create", "id")
    assert (json.loads(ended.stdout), ended.stderr) == ({"table": "twice", "items": 40, "replaced": 37}, "")
    assert ordered(items(cluster, "twice")) == ordered([{"id": {"S": n}, "n": {"N": n}} for n in "012"])


def test_incremental_exports_put_and_delete_items(cluster: Server, tmp_path: Path) -> None:
    create_table(client_of(cluster.url), "kept", sort=None)
    for pk in "ab":
        output_of("item", "put", "kept", json.dumps({"pk": pk}))
    path = tmp_path / "changes.json.gz"
    changes = [
        {"Keys": {"pk": {"S": "a"}}, "OldImage": {"pk": {"S": "a"}}},
        {"Keys": {"pk": {"S": "c"}}, "NewImage": {"pk": {"S": "c"}, "n": {"N": "1"}}},
    ]
    with gzip.open(path, "wt") as file:
        file.write("\n".join(map(json.dumps, changes)))
    output_of("import", "kept", str(path))
    assert ordered(items(cluster, "kept")) == ordered(
        [{"pk": {"S": "b"}}, {"pk": {"S": "c"}, "n": {"N": "1"}}]
    )


def test_import_names_the_line_of_an_invalid_item(cluster: Server, tmp_path: Path) -> None:
    path = tmp_path / "f.jsonl"
    lines = [{"id": str(number)} for number in range(28)] + [{"other": "x"}, {"id": "y"}]
    path.write_text("\n".join(map(json.dumps, lines)))
    message = error_of("import", "some", str(path), "--plain", "--create", "id", status=1)
    assert message.startswith(f"trinamo: {path}:29: the item lacks the key id; it has other")
    assert output_of("table", "list") == []


# Trouble.


@pytest.mark.slow
def test_unprocessed_and_throttled_writes_are_retried(cluster: Server, tmp_path: Path) -> None:
    output_of("table", "create", "orders", "id")
    cluster.change("faults", verb="unprocessed", table="orders", items=3, count=2)
    cluster.change("faults", verb="throttle", table="orders", count=2)
    path = tmp_path / "f.jsonl"
    path.write_text("".join(json.dumps({"id": str(number)}) + "\n" for number in range(60)))
    output_of("import", "orders", str(path), "--plain")
    assert len(items(cluster, "orders")) == 60


@pytest.mark.slow
def test_idempotent_requests_are_retried_after_a_lost_answer(cluster: Server) -> None:
    output_of("table", "create", "orders", "id")
    for verb in ("fail_after", "drop_reply"):
        cluster.change("faults", verb=verb, operation="PutItem", count=1)
    output_of("item", "put", "orders", '{"id": "a"}')
    assert output_of("scan", "orders") == ['{"id": "a"}']


def test_a_table_is_created_with_a_stream_and_a_time_to_live(cluster: Server) -> None:
    output_of("table", "create", "orders", "id", "--stream", "new-and-old", "--ttl", "expires")
    client = client_of(cluster.url)
    described = client.describe_table(TableName="orders")["Table"]
    assert described["StreamSpecification"] == {
        "StreamEnabled": True,
        "StreamViewType": "NEW_AND_OLD_IMAGES",
    }
    expiry = client.describe_time_to_live(TableName="orders")["TimeToLiveDescription"]
    assert expiry == {"TimeToLiveStatus": "ENABLED", "AttributeName": "expires"}


@pytest.mark.slow
def test_tables_are_restored_from_a_snapshot_and_removed(cluster: Server) -> None:
    output_of("table", "create", "orders", "id")
    output_of("table", "create", "orders", "id", "--region", "eu-west-1")
    output_of("item", "put", "orders", '{"id": "a"}')
    [id_] = output_of("snapshot")
    output_of("item", "delete", "orders", '{"id": "a"}')
    output_of("restore", id_)
    assert output_of("scan", "orders") == ['{"id": "a"}']
    output_of("reset", "--region", "eu-west-1")
    assert output_of("table", "list", "--region", "eu-west-1") == []
    assert output_of("table", "list") == ['"orders"']
    output_of("reset")
    assert output_of("table", "list") == []
    assert "there is no snapshot" in error_of("restore", id_, status=1)


@pytest.mark.parametrize("verb", ["fail_after", "drop_reply"])
def test_other_requests_are_not_retried_after_a_lost_answer(cluster: Server, verb: str) -> None:
    output_of("table", "create", "orders", "id")
    cluster.change("faults", verb=verb, operation="UpdateItem", count=1)
    message = error_of("item", "update", "orders", '{"id": "a"}', "ADD n 1", status=1)
    assert message.startswith("trinamo: the outcome is unknown: ")
    assert output_of("scan", "orders") == ['{"id": "a", "n": 1}']


@pytest.mark.slow
def test_a_server_that_is_not_dynamodb_is_an_error(cluster: Server) -> None:
    with serving_text(b"<html>hello</html>") as url:
        message = error_of("table", "list", "--endpoint", url, status=1)
    assert "this is not DynamoDB: 200 <html>hello</html>" in message


@contextmanager
def serving_text(text: bytes) -> Iterator[str]:
    """A web server that answers every request with `text`."""
    answer = b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%b" % (len(text), text)

    class Answer(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            self.rfile.readline()
            self.wfile.write(answer)

    with socketserver.TCPServer(("127.0.0.1", 0), Answer) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
            thread.join()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "status", "reason"),
    [
        (("table", "describe", "none"), 1, "ResourceNotFoundException: Requested resource not found"),
        (("table", "create", "one"), 2, "specify the table name, the partition key and"),
        (("table", "create", "one", "a", "b", "c"), 2, "specify the table name, the partition key and"),
        (("table", "create", "one", "a:X"), 2, "'a:X' is not a key attribute: write NAME, NAME:S, NAME:N or NAME:B"),
        (("table", "create", "one", "a", "--index", "b"), 2, "'b' is not an index"),
        (("table", "create", "one", "a:N", "--index", "b=a:S"), 2, "a cannot be both N and S"),
        (("table", "create", "one", "a", "--index", "b=c,d,e"), 2, "a key has one or two attributes, not 3"),
        (("table", "create", "one", "a", "--like", __file__), 2, "--like takes the key and the indexes from the file"),
        (("table", "create", "--like", __file__), 2, "does not describe a table"),
        (("table", "delete", "orders", "--aws", "eu-west-1"), 2, "this deletes a table on AWS in eu-west-1: confirm with --yes"),
        (("table", "delete", "orders", "--endpoint", "https://dynamodb.eu-west-1.amazonaws.com"), 2, "this deletes a table on https://dynamodb.eu"),
        (("table", "list", "--aws", "eu-west-1", "--region", "us-east-1"), 2, "--aws already specifies the Region"),
        (("table", "melt"), 2, "No such command 'melt'"),
        (("item", "put", "orders", "nonsense"), 2, "'nonsense' is not an item"),
        (("item", "put", "orders", '{"id": "\\ud800"}'), 1, "the request is not valid Unicode"),
        (("item", "put", "orders", '{"id": 1}', "--dynamodb-json"), 2, "id is not DynamoDB JSON"),
        (("item", "put", "orders", '{"id": {"M": [1]}}', "--dynamodb-json"), 1, "misplaced array"),
        (("item", "put", "orders", '{"id": 1}'), 1, "ValidationException"),
        (("item", "put", "orders", '{"id": "a"}', "--if", "id = 'a"), 2, "invalid syntax, at \"'a\""),
        (("query", "orders", "id = "), 1, "Invalid KeyConditionExpression: Syntax error"),
        (("query", "orders"), 2, "CONDITION"),
        (("scan", "orders", "--limit", "0"), 2, "0 is not in the range x>=1"),
        (("export", "none", "x.csv"), 1, "Requested resource not found"),
        (("export", "orders", "x.bin"), 2, "the name of x.bin does not end with .csv"),
        (("export", "orders", "x.csv", "--plain"), 2, "--plain applies only to JSON"),
        (("export", "orders", "x", "--plain"), 2, "--plain needs a file"),
        (("export", "orders", "x.json", "--delimiter", ";"), 2, "--types, --delimiter, --empty-strings,"),
        (("export", "orders", "x.csv", "--delimiter", ";;"), 2, "one character"),
        (("export", "orders", "/nonexistent/x.json"), 1, "No such file or directory"),
        (("import", "none", __file__, "--format", "json"), 1, "Requested resource not found"),
        (("import", "orders", __file__), 1, "is Python, which is not supported"),
        (("import", "orders", "/nonexistent"), 2, "'/nonexistent' does not exist"),
        (("import", "orders", "/", "--format", "csv"), 2, "--format applies to a single file"),
        (("import", "orders", "-", "--types", "a=Z"), 2, "'a=Z' is not NAME=TYPE"),
        (("import", "orders", __file__, "--format", "json"), 1, "contains neither JSON lines nor a JSON value"),
        (("table", "list", "--aws", "eu-west-1"), 1, "AWS needs credentials"),
        (("table", "list", "--aws", "eu-west-1", "--endpoint", "http://x"), 2, "--aws and --endpoint cannot be used together"),
        (("table", "list", "--profile", "none"), 1, "profile none has no aws_access_key_id"),
        (("table", "list", "--endpoint", "localhost:8000"), 2, "'localhost:8000' is not an endpoint URL"),
        (("table", "list", "--endpoint", "http://[::1"), 2, "is not a URL"),
        (("table", "list", "--endpoint", "http://127.0.0.1:9"), 1, "no service answers at http://127.0.0.1:9: start a server with `trinamo dev`"),
    ],
)  # fmt: skip
def test_errors_are_one_line_on_stderr(
    airports: Server, arguments: tuple[str, ...], status: int, reason: str, tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:  # fmt: skip
    monkeypatch.chdir(tmp_path)
    assert reason in error_of(*arguments, status=status)


# As processes.


@pytest.mark.slow
def test_table_commands_import_no_unnecessary_modules() -> None:
    script = """
import sys
from trinamo.cli.main import run
status = run(["table", "list", "--endpoint", "http://127.0.0.1:9"])
assert status == 1, status
print(*sorted(sys.modules))
"""
    shown = subprocess.run(
        [sys.executable, "-c", script], capture_output=True, text=True, timeout=SECONDS_MAX, check=True
    ).stdout.split()
    assert "trinamo.cli.common.service" in shown
    assert not {
        "rich",
        "trio",
        "structlog",
        "trinamo.gateway",
        "trinamo.model.values.items",
        "trinamo.selfcheck.bench",
    } & set(shown)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "unnecessary"),
    [
        ("import orders items.jsonl", {"trio", "trinamo.copying"}),
        ("export orders -", {"trio", "trinamo.copying"}),
        ("copy URL URL --table orders=copied", set()),
    ],
)
def test_commands_that_move_items_load_no_reader_of_templates(
    cluster: Server, tmp_path: Path, words: str, unnecessary: set[str]
) -> None:
    output_of("table", "create", "orders", "id")
    (tmp_path / "items.jsonl").write_text('{"id": {"S": "a"}}\n', encoding="utf-8")
    script = "import sys; from trinamo.cli.main import run; assert not run(sys.argv[1:]); print(*sys.modules)"
    command = [sys.executable, "-c", script, *words.replace("URL", cluster.url).split()]
    ended = subprocess.run(
        command, cwd=tmp_path, capture_output=True, text=True, timeout=SECONDS_MAX, check=True
    )
    shown = set(ended.stdout.split())
    assert "trinamo.cli.main" in shown
    assert not {"trinamo.templates", "trinamo.gateway.operations", *unnecessary} & shown


@pytest.mark.slow
def test_results_are_json_in_a_pipe(airports: Server) -> None:
    ended = call("query", "airports", 'state = "RI" AND iata = "PVD"', "--select", "iata, latitude")
    assert (ended.returncode, ended.stderr) == (0, "")
    assert json.loads(ended.stdout) == {"iata": "PVD", "latitude": "41.72399917"}


def on_terminal(*arguments: str) -> str:
    """Return the output of a command on a terminal of 100 columns."""
    ours, theirs = pty.openpty()
    environment = {**os.environ, "COLUMNS": "100", "TERM": "xterm-256color"}
    environment.pop("NO_COLOR", None)
    with subprocess.Popen(
        [*COMMAND, *arguments], stdin=theirs, stdout=theirs, stderr=theirs, env=environment
    ) as process:
        os.close(theirs)
        shown = b""
        try:
            while select.select([ours], [], [], SECONDS_MAX)[0]:
                shown += os.read(ours, 65_536)
        except OSError:
            pass  # the other side is closed: how Linux ends a terminal
        finally:
            os.close(ours)
            process.kill()
    return shown.decode().replace("\r\n", "\n")


@pytest.mark.slow
def test_a_table_that_is_wider_than_the_terminal_has_one_attribute_a_line(cluster: Server) -> None:
    output_of("table", "create", "orders", "id", "place")
    key, text = "k" * 150, "t" * 150
    output_of("item", "put", "orders", json.dumps({"id": key, "place": "x", "text": text, "n": 1}))
    output_of("item", "put", "orders", json.dumps({"id": "short", "place": "y"}))
    shown = re.sub("\x1b\\[[0-9;]*m", "", on_terminal("scan", "orders"))
    lines = [line.split() for line in shown.splitlines()]
    assert ["id", key] in lines  # whole and on one line, so that it can be copied
    assert ["text", "t" * 59 + "…"] in lines
    assert [["id", "short"], ["place", "y"], []] in [lines[at : at + 3] for at in range(len(lines))]


@pytest.mark.slow
def test_results_are_tables_on_a_terminal(airports: Server) -> None:
    shown = on_terminal("query", "airports", 'state = "RI"', "--select", "name,state,iata,city")
    assert "\x1b[1;32mstate" in shown
    assert shown.index("state") < shown.index("iata") < shown.index("city")
    assert "Theodore F" in shown
    assert shown.endswith("6 items\n")
    assert '"state"' not in shown


@pytest.mark.slow
def test_control_characters_in_items_do_not_reach_the_terminal(cluster: Server) -> None:
    output_of("table", "create", "orders", "id")
    output_of("item", "put", "orders", '{"id": "a\\u001b[2Jb\\nc", "\\u001b]0;x": ["\\u009b2J"]}')
    shown = on_terminal("scan", "orders")
    assert r"a\x1b[2Jb\nc" in shown
    assert "\x1b[2J" not in shown
    assert "\x1b]" not in shown
    assert "\x9b" not in shown


@pytest.mark.slow
def test_a_terminal_shows_the_first_100_items(airports: Server) -> None:
    shown = on_terminal("scan", "airports", "--select", "iata")
    assert shown.endswith("the first 100 items; --limit shows more\n")
    assert on_terminal("scan", "airports", "--select", "iata", "--json").count("\n") == 3376


@pytest.mark.slow
def test_import_and_export_show_their_progress_on_a_terminal(airports: Server, tmp_path: Path) -> None:
    path = tmp_path / "all.jsonl"
    shown = on_terminal("export", "airports", str(path))
    assert "export airports" in shown
    assert "3376/3376" in shown
    assert f"exported 3,376 items into {path} in " in shown
    shown = on_terminal("import", "airports", str(path))
    assert "import into airports" in shown
    assert "imported 3,376 items into airports in " in shown


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("trinamo ta", ["table"]),
        ("trinamo table de", ["delete", "describe"]),
        ("trinamo query air", ["airports"]),
    ],
)
def test_shell_completion(
    airports: Server, words: str, expected: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("_TRINAMO_COMPLETE", "bash_complete")
    monkeypatch.setenv("COMP_WORDS", words)
    monkeypatch.setenv("COMP_CWORD", str(words.count(" ")))
    ended = call()
    assert [line.partition(",")[2] for line in ended.stdout.splitlines()] == expected
    assert ended.stderr == ""
