"""`trinamo dev --trigger`: functions that are called through a URL."""

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from cli.calls import error_of
from cli.test_terminal import shown
from dynamodb.support import clients
from dynamodb.support.calls import item
from dynamodb.support.server import serving, wait_until
from dynamodb.support.streaming import specification
from trinamo.cli.main import trinamo

WAIT_S = 20.0


class Endpoint:
    """A function with a URL: it records the events that it gets, and gives the answers in `answers`."""

    def __init__(self) -> None:
        self.events: list[dict[str, Any]] = []
        self.answers: list[tuple[int, Any]] = []
        self.url = ""

    def answer(self, event: dict[str, Any]) -> tuple[int, Any]:
        self.events.append(event)
        return self.answers.pop(0) if self.answers else (200, None)

    def numbers(self) -> list[int]:
        records = [record for event in self.events for record in event.get("Records", [])]
        return [int(record["dynamodb"]["Keys"]["sk"]["N"]) for record in records]


@contextmanager
def listening() -> Iterator[Endpoint]:
    endpoint = Endpoint()

    class Listener(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            status, reply = endpoint.answer(json.loads(body))
            text = b"" if reply is None else json.dumps(reply).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)

        def log_message(self, *_: Any) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Listener) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        endpoint.url = f"http://127.0.0.1:{server.server_port}/"
        try:
            yield endpoint
        finally:
            server.shutdown()
            thread.join()


@pytest.mark.slow
def test_changes_of_a_table_are_posted_to_a_url_until_accepted() -> None:
    with listening() as endpoint:
        endpoint.answers = [(500, None), (200, {"errorMessage": "no", "errorType": "ValueError"})]
        with serving("--trigger", f"orders={endpoint.url}") as running:
            db = clients.connect(running.url)
            clients.create_table(db, "orders", sort_type="N", **specification("NEW_IMAGE"))
            db.put_item(TableName="orders", Item=item(1))
            wait_until(lambda: len(endpoint.events) == 3, "the event came three times", WAIT_S)
            [trigger] = running.view("triggers")["triggers"]
            assert running.stop() == 0
    assert endpoint.numbers() == [1, 1, 1]
    assert trigger["table"] == "orders"
    assert trigger["failures"] == 2


@pytest.mark.slow
def test_a_file_can_have_all_settings(tmp_path: Path) -> None:
    file = tmp_path / "triggers.json"
    with listening() as endpoint, listening() as destination:
        endpoint.answers = [(500, None)] * 2
        mapping = {
            "Table": "orders",
            "Function": endpoint.url,
            "OnFailure": destination.url,
            "BatchSize": 2,
            "MaximumRetryAttempts": 1,
            "FilterCriteria": {"Filters": [{"Pattern": '{"eventName": ["INSERT"]}'}]},
        }
        file.write_text(json.dumps([mapping]))
        with serving("--trigger", str(file)) as running:
            db = clients.connect(running.url)
            clients.create_table(db, "orders", sort_type="N", **specification("NEW_IMAGE"))
            for number in (1, 2):
                db.put_item(TableName="orders", Item=item(number))
            wait_until(lambda: bool(destination.events), "the discarded records are reported", WAIT_S)
            assert running.stop() == 0
    [note] = destination.events
    assert note["requestContext"]["condition"] == "RetryAttemptsExhausted"
    assert note["requestContext"]["approximateInvokeCount"] == 2


@pytest.mark.slow
def test_a_request_of_lambda_is_taken_and_what_has_no_effect_is_named(tmp_path: Path) -> None:
    file = tmp_path / "triggers.json"
    source = {
        "EventSourceArn": "arn:aws:dynamodb:us-east-1:000000000000:table/orders/stream/2031-01-01T00:00:00.000"
    }
    with listening() as endpoint, listening() as paused:
        mappings = [
            {**source, "FunctionName": paused.url, "Enabled": False},
            {**source, "FunctionName": endpoint.url, "ParallelizationFactor": 3},
        ]
        file.write_text(json.dumps(mappings))
        with serving("--trigger", str(file)) as running:
            db = clients.connect(running.url)
            clients.create_table(db, "orders", sort_type="N", **specification("NEW_IMAGE"))
            db.put_item(TableName="orders", Item=item(1))
            wait_until(lambda: endpoint.numbers() == [1], "the record came", WAIT_S)
            shown = [
                (each["enabled"], each["ignored"], each["calls"])
                for each in running.view("triggers")["triggers"]
            ]
            assert shown == [(False, [], 0), (True, ["ParallelizationFactor"], 1)]
            assert "ParallelizationFactor" in running.complaints()


@pytest.mark.slow
def test_a_trigger_continues_after_the_process_was_killed(tmp_path: Path) -> None:
    with listening() as endpoint:
        flags = ("--data", str(tmp_path), "--trigger", f"orders={endpoint.url}")
        with serving(*flags) as running:
            db = clients.connect(running.url)
            clients.create_table(db, "orders", sort_type="N", **specification("NEW_IMAGE"))
            for number in range(10):
                db.put_item(TableName="orders", Item=item(number))
            wait_until(lambda: set(endpoint.numbers()) == {*range(10)}, "ten records came", WAIT_S)
            db.put_item(TableName="orders", Item=item(10))
            wait_until(lambda: 10 in endpoint.numbers(), "another came", WAIT_S)
            running.kill()
        before = len(endpoint.numbers())
        with serving(*flags) as running:
            db = clients.connect(running.url)
            for number in range(11, 15):
                db.put_item(TableName="orders", Item=item(number))
            wait_until(lambda: {*range(11, 15)} <= {*endpoint.numbers()}, "the others came", WAIT_S)
            assert running.stop() == 0
    again = endpoint.numbers()[before:]
    assert [number for number in again if number > 10] == [11, 12, 13, 14]
    assert set(again) <= {*range(10, 15)}, "all before the last batch was taken for good"


@pytest.mark.slow
@pytest.mark.parametrize("flags", [(), ("--processes",)], ids=str)
def test_a_latest_trigger_gets_the_writes_right_after_the_ready_line(
    tmp_path: Path, flags: tuple[str, ...]
) -> None:
    file, data = tmp_path / "triggers.json", ("--data", str(tmp_path / "data"))
    with serving(*data) as running:
        db = clients.connect(running.url)
        clients.create_table(db, "orders", sort_type="N", **specification("NEW_IMAGE"))
        db.put_item(TableName="orders", Item=item(0))
        assert running.stop() == 0
    with listening() as endpoint:
        file.write_text(
            json.dumps({"Table": "orders", "Function": endpoint.url, "StartingPosition": "LATEST"})
        )
        with serving(*data, *flags, "--trigger", str(file)) as running:
            db = clients.connect(running.url)
            positions = db.scan(TableName="trinamo-triggers", ConsistentRead=True)["Items"]
            assert "start orders" in [each["shard"]["S"] for each in positions]
            db.put_item(TableName="orders", Item=item(1))
            wait_until(lambda: endpoint.numbers() == [1], "only the new record came", WAIT_S)


@pytest.mark.parametrize(
    ("given", "line"),
    [
        ("orders", "orders is neither TABLE=URL nor a file"),
        ("orders=ftp://x/", "ftp://x/ is not an HTTP URL"),
    ],
)
def test_an_invalid_trigger_is_an_error(given: str, line: str) -> None:
    result = CliRunner().invoke(trinamo, ["dev", "--trigger", given])
    assert result.exit_code == 2
    assert line in result.output


@pytest.mark.parametrize(
    ("tree", "line"),
    [
        (1, "a trigger must be an object"),
        ({"Table": "orders"}, "a trigger needs a Table, and a Function that is an HTTP URL"),
        ({"Table": 1}, "Table must be a string"),
        ({"Table": "orders", "Function": "http://x/", "BatchSize": 0}, "the batch size must be between"),
    ],
)
def test_an_invalid_file_of_triggers_is_an_error(tmp_path: Path, tree: Any, line: str) -> None:
    file = tmp_path / "t.json"
    file.write_text(json.dumps(tree))
    result = CliRunner().invoke(trinamo, ["dev", "--trigger", str(file)])
    assert result.exit_code == 2
    assert line in result.output


@pytest.mark.slow
def test_a_trigger_without_a_stream_is_not_shown_as_running() -> None:
    with listening() as endpoint, serving("--trigger", f"orders={endpoint.url}") as running:

        def is_shown(state: str) -> bool:
            return shown("triggers", "--endpoint", running.url).endswith(state)

        db = clients.connect(running.url)
        clients.create_table(db, "orders", sort_type="N")
        wait_until(lambda: is_shown("no stream"), "it lacks a stream", WAIT_S)
        db.update_table(TableName="orders", **specification("NEW_IMAGE"))
        wait_until(lambda: is_shown("running"), "it reads the stream", WAIT_S)


def test_a_skip_without_a_record_says_where_to_find_it() -> None:
    assert "`trinamo triggers` shows" in error_of("triggers", "skip", "orders", status=2)
