"""The command line without a cluster: wrong calls, the log, and which modules are imported."""

import subprocess
import sys
from pathlib import Path

import pytest

import warm

COMMAND = [sys.executable, "-m", "trinamo.cli.main"]
SECONDS_MAX = 30.0


def call(*arguments: str) -> subprocess.CompletedProcess[str]:
    return warm.run([*COMMAND, *arguments], capture_output=True, text=True, timeout=SECONDS_MAX, check=False)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        (("dev", "--prot", "1"), "No such option"),
        (("dev", "--port", "65536"), "Invalid value for '--port'"),
        (("dev", "--port", "http"), "Invalid value for '--port'"),
        (("dev", "8000"), "Got unexpected extra argument (8000)"),
        (("dev", "--nodes", "0"), "--nodes must be from 1 to 16, not 0"),
        (("dev", "--partitions", "-1"), "--partitions must be from 1 to 1000, not -1"),
        (("dev", "--durability", "fsync"), "--durability fsync needs a directory: --data DIR"),
        (("dev", "--durability", "disk"), "'disk' is not one of 'os', 'fsync'"),
        (("dev", "--transport", "udp"), "'udp' is not one of 'memory', 'tcp'"),
        (("dev", "--mode", "lax"), "'lax' is not one of 'settled', 'realistic'"),
        (("dev", "--init", "/nonexistent.json"), "'/nonexistent.json' does not exist"),
        (("dev", "--init", "/etc", "--parameter", "Stage"), "--parameter Stage: write NAME=VALUE"),
        (("dev", "--auth", "/nonexistent"), "'/nonexistent' does not exist"),
        (("dev", "--auth", "/"), "'/' is a directory"),
        (("dev", "--wording", "odd"), "'odd' is not one of 'older', 'newer'"),
        (("sim", "--seed", "1", "--trace", "/nonexistent/x"), "cannot write /nonexistent/x: No such file"),
        (("serve",), "No such command 'serve'"),
    ],
)
def test_a_wrong_call_prints_one_line_and_exits_with_status_2(
    arguments: tuple[str, ...], reason: str
) -> None:
    ended = call(*arguments)
    assert ended.returncode == 2
    assert ended.stdout == ""
    assert ended.stderr.startswith("trinamo: ")
    assert reason in ended.stderr
    assert ended.stderr.count("\n") == 1


def test_without_a_command_the_commands_are_listed() -> None:
    ended = call()
    assert ended.returncode == 2
    assert all(f"\n  {name} " in ended.stderr for name in ("bench", "dev", "scan"))


@pytest.mark.slow
def test_version_is_that_of_the_project() -> None:
    project = (Path(__file__).resolve().parents[2] / "pyproject.toml").read_text()
    ended = call("--version")
    assert ended.returncode == 0
    assert f'version = "{ended.stdout.split()[1]}"' in project


@pytest.mark.slow
def test_bench_is_a_command() -> None:
    ended = call("bench", "http", "--operations", "nothing")
    assert ended.returncode == 2
    assert "'nothing' is not one of" in ended.stderr


IMPORTED_BY_DEV = """
import sys
from trinamo.cli.main import run
status = run(["dev", "--durability", "os"])
assert status == 2, status
print(*sorted(sys.modules))
"""


@pytest.mark.slow
def test_dev_imports_no_unnecessary_modules() -> None:
    shown = subprocess.run(
        [sys.executable, "-c", IMPORTED_BY_DEV],
        capture_output=True,
        text=True,
        timeout=SECONDS_MAX,
        check=True,
    ).stdout.split()
    assert "trinamo.base.log" in shown
    unnecessary = {
        "structlog",
        "rich",
        "trinamo.selfcheck.bench",
        "trinamo.gateway.http",
        "trinamo.gateway.operations",
        "rocksdict",
    }
    assert not unnecessary & set(shown)


@pytest.mark.slow
def test_the_help_lists_the_commands_without_importing_them():
    program = "import sys; from trinamo.cli.main import run; run(['--help']); print(*sys.modules)"
    shown = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout
    *lines, modules = shown.splitlines()
    assert any(line.split()[:3] == ["split", "Split", "a"] for line in lines)
    assert {name for name in modules.split() if name.startswith("trinamo.")} == {
        "trinamo.cli",
        "trinamo.cli.main",
    }


LOG_OF_DEV = """
from trinamo.base.log import Logger
from trinamo.cli.main import run
run(["dev", "--durability", "os"])  # an error, but the log is configured before it
log = Logger(component="test")
log.info("went well")
log.warning("went wrong", node="n1")
def fail():
    secret = "what users store"
    raise OSError("no such thing")
try:
    fail()
except OSError:
    log.exception("failed")
"""


@pytest.mark.slow
def test_dev_logs_warnings_and_tracebacks_without_local_variables() -> None:
    shown = subprocess.run(
        [sys.executable, "-c", LOG_OF_DEV], capture_output=True, text=True, timeout=SECONDS_MAX, check=True
    )
    assert shown.stdout == ""
    assert "went wrong" in shown.stderr
    assert "node=n1" in shown.stderr
    assert "OSError: no such thing" in shown.stderr
    assert "went well" not in shown.stderr
    assert "what users store" not in shown.stderr
