"""`trinamo dev` as a process: its ready line, its errors, and how it stops."""

import contextlib
import json
import re
import select
import signal
import socket
import subprocess
import sys
import urllib.error
import urllib.request
from collections.abc import Iterator, Sequence
from pathlib import Path
from shutil import rmtree
from typing import Any

import attrs
import pytest

import warm
from trinamo.lsm import RocksEngine
from trinamo.lsm.layout import FORMAT_KEY
from trinamo.world import Family

COMMAND = [sys.executable, "-m", "trinamo.cli.main", "dev"]
READY = re.compile(r"trinamo ready: (?P<url>http://\S+:(?P<port>\d+)) \((?P<cluster>.*)\)\n")
READY_SECONDS_MAX = 20.0
EXIT_SECONDS_MAX = 20.0  # a connection that delayed the stop would take at least 60

TABLE = {
    "TableName": "airports",
    "AttributeDefinitions": [{"AttributeName": "iata", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "iata", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@attrs.define
class Dev:
    """A running `trinamo dev`."""

    process: subprocess.Popen[str]
    url: str
    port: int
    cluster: str

    def call(
        self,
        operation: str,
        parameters: dict[str, Any],
        *,
        host: str = "127.0.0.1",
        region: str = "us-east-1",
    ) -> Any:
        headers = {
            "Content-Type": "application/x-amz-json-1.0",
            "X-Amz-Target": f"DynamoDB_20120810.{operation}",
            "X-Amz-Date": "20260101T000000Z",
            "Authorization": f"AWS4-HMAC-SHA256 Credential=any/20260101/{region}/dynamodb/aws4_request, "
            "SignedHeaders=host;x-amz-date, Signature=00",
        }
        body = json.dumps(parameters).encode()
        request = urllib.request.Request(f"http://{host}:{self.port}", body, headers)
        with urllib.request.urlopen(request, timeout=10) as response:
            return json.load(response)

    def stop(self, number: signal.Signals = signal.SIGTERM, *, said: str = "") -> None:
        """Send the signal and wait for the end. The status must be 0, and nothing more may be printed than `said`."""
        self.process.send_signal(number)
        output, errors = self.process.communicate(timeout=EXIT_SECONDS_MAX)
        assert (self.process.returncode, output, errors) == (0, "", said)


def start(*flags: str) -> subprocess.Popen[str]:
    return subprocess.Popen([*COMMAND, *flags], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


@contextlib.contextmanager
def running(*flags: str) -> Iterator[Dev]:
    """A `trinamo dev` that is ready. It is killed at the end if it still runs."""
    with start("--port", "0", *flags) as process:
        try:
            assert process.stdout is not None
            assert process.stderr is not None
            readable, _, _ = select.select([process.stdout], [], [], READY_SECONDS_MAX)
            assert readable, "no ready line"
            line = process.stdout.readline()
            ready = READY.fullmatch(line)
            assert ready, line or process.stderr.read()
            yield Dev(process, ready["url"], int(ready["port"]), ready["cluster"])
        finally:
            process.kill()  # does nothing if it has ended


def error_of(*flags: str, status: int = 2) -> str:
    """Start a `trinamo dev` that must fail, and return the one line on stderr."""
    ended = warm.run(
        [*COMMAND, *flags], capture_output=True, text=True, timeout=EXIT_SECONDS_MAX, check=False
    )
    assert (ended.returncode, ended.stdout) == (status, ""), ended.stderr
    assert ended.stderr.count("\n") == 1
    return ended.stderr


def described(dev: Dev) -> Sequence[str]:
    names: list[str] = dev.call("ListTables", {})["TableNames"]
    return names


@pytest.mark.slow
def test_the_ready_line_has_the_url_and_the_kind_of_cluster() -> None:
    with running() as dev:
        assert dev.url == f"http://127.0.0.1:{dev.port}"
        assert dev.cluster == "3 nodes, in memory"
        assert described(dev) == []
    with running("--host", "127.0.0.1", "--nodes", "1") as dev:
        assert dev.cluster == "1 node, in memory"


@pytest.mark.slow
def test_requests_are_written_to_stderr_with_a_summary() -> None:
    with running("--log", "requests") as dev:
        dev.call("CreateTable", dict(TABLE))
        for _ in range(2):
            with pytest.raises(urllib.error.HTTPError) as refusal:
                dev.call("Scan", {"TableName": "a\x1b[2J"})
            refusal.value.close()
        dev.process.send_signal(signal.SIGTERM)
        output, errors = dev.process.communicate(timeout=EXIT_SECONDS_MAX)
    lines = [line.split() for line in errors.splitlines()]
    assert (dev.process.returncode, output) == (0, "")
    assert (lines[0][:3], lines[0][4:]) == (["CreateTable", "airports", "200"], ["ms"])
    assert lines[1][:3] == ["Scan", r"a\x1b[2J", "400"]
    assert lines[1][5] == "ValidationException:"
    assert [line[:3] for line in lines[-2:]] == [["CreateTable", "1", "0"], ["Scan", "2", "2"]]


@pytest.mark.slow
def test_dev_listens_on_both_loopback_addresses_by_default() -> None:
    if not _has_ipv6():
        pytest.skip("no IPv6 here")
    with running() as dev:
        dev.call("CreateTable", dict(TABLE))
        assert dev.call("ListTables", {}, host="[::1]") == {"TableNames": ["airports"]}


def _has_ipv6() -> bool:
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.bind(("::1", 0))
    except OSError:
        return False
    return True


@pytest.mark.slow
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_stops_it_with_status_0_despite_idle_connections(number: signal.Signals) -> None:
    with running() as dev:
        dev.call("CreateTable", dict(TABLE))
        with socket.create_connection(("127.0.0.1", dev.port)):
            dev.stop(number)


@pytest.mark.slow
def test_an_incomplete_request_does_not_delay_the_stop() -> None:
    with running() as dev, socket.create_connection(("127.0.0.1", dev.port)) as unfinished:
        unfinished.sendall(b"POST / HTTP/1.1\r\nContent-Length: 10\r\n\r\n{")
        described(dev)  # by now the incomplete request has been received
        dev.stop()


@pytest.mark.slow
def test_a_second_signal_does_not_disturb_the_stop() -> None:
    with running() as dev, contextlib.ExitStack() as stack:
        unfinished, idle = (
            stack.enter_context(socket.create_connection(("127.0.0.1", dev.port), timeout=10)) for _ in "12"
        )
        unfinished.sendall(b"POST / HTTP/1.1\r\nContent-Length: 10\r\n\r\n{")
        described(dev)
        dev.process.send_signal(signal.SIGTERM)
        assert idle.recv(1) == b""  # the first signal has been received
        dev.stop(signal.SIGINT)


@pytest.mark.slow
def test_a_port_in_use_is_an_error() -> None:
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        assert (
            error_of("--port", str(port))
            == f"trinamo: port {port} on 127.0.0.1 is taken: stop the server that uses it, or choose another with --port\n"
        )


@pytest.mark.slow
def test_an_address_of_another_machine_is_an_error() -> None:
    # 192.0.2.0/24 is reserved for documentation (RFC 5737), so no machine has it.
    assert "cannot listen on port 0 of 192.0.2.1" in error_of("--host", "192.0.2.1", "--port", "0")


@pytest.mark.slow
def test_a_data_directory_in_use_is_an_error(tmp_path: Path) -> None:
    with running("--data", str(tmp_path)):
        assert "is in use by another process" in error_of("--port", "0", "--data", str(tmp_path))


@pytest.mark.slow
def test_a_data_directory_knows_its_nodes(tmp_path: Path) -> None:
    for flags in (["--nodes", "4"], []):
        with running("--data", str(tmp_path), *flags) as dev:
            assert dev.cluster.startswith("4 nodes, ")
            dev.stop()


@pytest.mark.slow
def test_a_data_directory_of_another_format_is_an_error(tmp_path: Path) -> None:
    _write_format(tmp_path / "n1", 99)
    assert "has format 99" in error_of("--port", "0", "--data", str(tmp_path))


@pytest.mark.slow
def test_a_cluster_with_one_complete_copy_of_three_does_not_start(tmp_path: Path, storage_engine) -> None:
    with running("--data", str(tmp_path)) as dev:
        dev.stop()
    rmtree(tmp_path / "n1")
    for file in (tmp_path / "n3").glob("MANIFEST-*" if storage_engine == "rocksdb" else "*/log.sqlite"):
        file.unlink()
    for _ in range(2):  # the first attempt changes nothing
        error = error_of("--port", "0", "--data", str(tmp_path), status=1)
        assert error.startswith("trinamo: the data of n1 and n3 is damaged (storage could not open")
        assert "restore the directories of these nodes, or delete those of all nodes" in error


def _write_format(path: Path, number: int) -> None:
    path.mkdir()
    engine = RocksEngine(path)
    batch = engine.batch(Family.LOG)
    batch.put(FORMAT_KEY, number.to_bytes(4, "big"))
    engine.write(batch)
    del batch  # otherwise it keeps the database open
    engine.close()


@pytest.mark.soak_cases("fsync")
@pytest.mark.slow
@pytest.mark.parametrize("durability", ["os", "fsync"])
def test_data_survives_a_restart(tmp_path: Path, durability: str) -> None:
    flags = ("--data", str(tmp_path), "--durability", durability)
    item = {"iata": {"S": "OSL"}}
    with running(*flags) as dev:
        crash = {"os": "process", "fsync": "machine"}[durability]
        assert dev.cluster == f"3 nodes, in {tmp_path}, writes survive a {crash} crash"
        dev.call("CreateTable", dict(TABLE))
        dev.call("PutItem", {"TableName": "airports", "Item": item})
        risk = "a power failure can lose writes, and damage backups, GSIs, streams and Regions"
        dev.stop(said=f"trinamo: with --durability os, {risk}\n" if durability == "os" else "")
    with running(*flags) as dev:
        request = {"TableName": "airports", "Key": item, "ConsistentRead": True}
        assert dev.call("GetItem", request) == {"Item": item}


@pytest.mark.slow
def test_initial_tables_and_items_exist_when_it_is_ready(tmp_path: Path) -> None:
    items = [{"iata": {"S": f"A{number:02}"}} for number in range(60)]
    path = tmp_path / "airports.json"
    path.write_text(json.dumps({"tables": [TABLE], "items": {"airports": items}}))
    with running("--init", str(path)) as dev:
        assert dev.call("Scan", {"TableName": "airports"})["Count"] == 60


@pytest.mark.slow
def test_the_template_of_a_project_is_an_initial_file_with_parameters(tmp_path: Path) -> None:
    table = {**TABLE, "TableName": {"Fn::Sub": "airports-${Stage}"}}
    path = tmp_path / "template.json"
    path.write_text(
        json.dumps(
            {
                "Parameters": {"Stage": {"Type": "String"}},
                "Resources": {"Airports": {"Type": "AWS::DynamoDB::Table", "Properties": table}},
            }
        )
    )
    with running("--init", str(path), "--parameter", "Stage=test") as dev:
        assert dev.call("ListTables", {}) == {"TableNames": ["airports-test"]}


@pytest.mark.slow
def test_an_invalid_initial_file_is_an_error(tmp_path: Path) -> None:
    path = tmp_path / "wrong.json"
    path.write_text('{"TableName": "t"}')
    assert error_of("--port", "0", "--init", str(path)).startswith(
        f"trinamo: {path}:1: table t: ValidationException: "
    )


def test_an_invalid_credentials_file_is_an_error(tmp_path: Path) -> None:
    path = tmp_path / "credentials"
    path.write_text("[default]\naws_access_key_id = AKID\n")
    expected = f"trinamo: {path}: profile default has no aws_secret_access_key\n"
    assert error_of("--port", "0", "--auth", str(path)) == expected


@pytest.mark.slow
def test_control_requests_need_the_token() -> None:
    with running("--control-token", "secret") as dev:
        dev.call("CreateTable", dict(TABLE))
        headers = {"Content-Type": "application/json"}
        reset = urllib.request.Request(f"{dev.url}/_trinamo/reset", b"{}", headers)
        with pytest.raises(urllib.error.HTTPError) as refusal:
            urllib.request.urlopen(reset, timeout=10)
        with refusal.value as answer:
            assert answer.code == 401
        assert described(dev) == ["airports"]
        reset.add_header("Authorization", "Bearer secret")
        urllib.request.urlopen(reset, timeout=10).close()
        assert described(dev) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "flags", [("--transport", "tcp"), ("--mode", "realistic"), ("--spread-leaders",), ("--partitions", "1")]
)
def test_clusters_of_every_kind_serve_requests(flags: tuple[str, ...]) -> None:
    with running("--host", "127.0.0.1", *flags) as dev:
        dev.call("CreateTable", dict(TABLE))
        assert described(dev) == ["airports"]
        dev.stop()


@pytest.mark.slow
def test_shared_shows_the_same_tables_in_all_regions() -> None:
    for flags, seen in ([], []), (["--shared"], ["airports"]):
        with running(*flags) as dev:
            dev.call("CreateTable", dict(TABLE))
            assert dev.call("ListTables", {}, region="eu-west-1")["TableNames"] == seen
