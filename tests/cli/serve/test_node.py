"""`trinamo node` as a process: a wrong call ends with one line. `tests/recovery/test_nodes.py` starts clusters."""

import sys
from pathlib import Path

import pytest

import warm

COMMAND = [sys.executable, "-m", "trinamo.cli.main", "node", "--id", "n1", "--listen", "127.0.0.1:0"]
EXIT_SECONDS_MAX = 20.0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flags", "error"),
    [
        (["--tls-cert", "cert.pem"], "--tls-cert, --tls-key and --tls-ca must be used together"),
        (
            ["--tls-cert", "cert.pem", "--tls-key", "key.pem", "--tls-ca", "ca.pem"],
            "cert.pem: No such file or directory",
        ),
        (["--join", "7000"], "'7000' is not an address like 10.0.0.4:7000"),
    ],
)
def test_a_wrong_call_is_one_line(tmp_path: Path, flags: list[str], error: str) -> None:
    ended = warm.run(
        [*COMMAND, *flags],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        timeout=EXIT_SECONDS_MAX,
        check=False,
    )
    assert (ended.returncode, ended.stdout, ended.stderr) == (2, "", f"trinamo: {error}\n")
