"""`trinamo dev --demo` with other flags, and in a user's environment."""

import json
import signal
import subprocess

import pytest

from cli.calls import error_of, output_of
from demo.running import SECONDS_MAX, demo, read_until, things_to_try
from dynamodb.support.server import serving


@pytest.mark.parametrize(
    ("flags", "cause"),
    [
        ("--data data", "--data"),
        ("-dbPath .", "--data"),
        ("--upstream http://127.0.0.1:9", "--upstream"),
        ("--compare http://127.0.0.1:9", "--compare"),
        ("--kinesis-endpoint http://127.0.0.1:9", "--kinesis-endpoint"),
        ("--s3 buckets", "--s3"),
        ("--init file", "--init"),
        ("--function Audit", "--function"),
        ("--trigger trades=app.handler", "--trigger"),
        ("--auth file", "--auth"),
        ("--processes", "--processes"),
        ("--nodes 1", "--nodes 3"),
        ("--host 127.0.0.2", "--host"),
        ("--host 0.0.0.0", "--control-token"),
    ],
)
def test_a_flag_that_does_not_suit_the_demo_is_rejected(flags, cause, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("TRINAMO_CONTROL_TOKEN", raising=False)
    (tmp_path / "file").touch()
    line = error_of("dev", "--demo", "--port", "0", *flags.split(), status=2)
    assert line.startswith("trinamo: --demo ")
    assert cause in line
    assert [path.name for path in tmp_path.iterdir()] == ["file"]


@pytest.mark.slow
def test_the_commands_can_be_pasted_whatever_the_users_settings(tmp_path, monkeypatch):
    (tmp_path / "config").write_text("[default]\nregion = eu-west-1\n")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    for name in "AWS_REGION", "AWS_DEFAULT_REGION":
        monkeypatch.delenv(name, raising=False)
    for name in "TRINAMO_URL", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_DYNAMODB_STREAMS":
        monkeypatch.setenv(name, "http://127.0.0.1:9")
    with demo() as (server, (query, _, split)):
        monkeypatch.setenv("AWS_REGION", "ap-south-1")
        monkeypatch.setenv("PATH", str(tmp_path))
        found, divided = (
            subprocess.check_output(line, shell=True, cwd=tmp_path, text=True, timeout=SECONDS_MAX)
            for line in (query, split)
        )
        assert [json.loads(line)["ticker"] for line in found.splitlines()] == ["ACME"] * 5
        assert divided.startswith("split into ")
        read_until(server.process, "the totals match")
        server.process.send_signal(signal.SIGINT)
        assert server.process.wait(SECONDS_MAX) == 0
        assert "Traceback" not in server.complaints()


@pytest.mark.slow
def test_the_totals_match_after_the_suggested_crash_in_a_commit():
    with serving("--demo") as server:
        [command] = things_to_try(server.process, indent=2)
        subprocess.run(command, shell=True, check=True, timeout=SECONDS_MAX)
        printed = read_until(server.process, "demo: new leader: ")
        [fault] = server.view("faults")["faults"]
        assert f"demo: {fault['crashed']} crashed at the step transaction_committed\n" in printed
        assert ", but " not in read_until(server.process, "the totals match")


@pytest.mark.slow
def test_a_reset_stops_the_demo_but_not_the_server():
    with demo() as (server, _):
        server.change("reset")
        assert "demo: stopped: a reset or " in read_until(server.process, "the server still runs")
        output_of("table", "create", "mine", "id", "--endpoint", server.url)
        assert server.stop() == 0
