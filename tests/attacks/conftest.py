"""One server for all attacks. It must answer other clients during each and afterwards, and never take much memory."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from dynamodb.support.raw import send, target
from dynamodb.support.server import Server, serving

MEMORY_MAX_MB = 500


def peak_mb(server: Server) -> int:
    """Return the most memory that the process has had so far, 0 if this machine does not say."""
    status = Path(f"/proc/{server.process.pid}/status")
    lines = status.read_text().splitlines() if status.exists() else []
    return next((int(line.split()[1]) // 1024 for line in lines if line.startswith("VmHWM:")), 0)


@pytest.fixture(scope="package")
def attacked() -> Iterator[Server]:
    with serving("--tcp-port", "0", "--transport", "tcp") as server:
        yield server
        assert server.stop() == 0, server.complaints()


@pytest.fixture(autouse=True)
def _other_clients_are_answered(attacked: Server) -> Iterator[None]:
    before = peak_mb(attacked)
    yield
    assert send(attacked.url, b"{}", target("ListTables")).status == 200
    assert "Traceback" not in attacked.complaints()
    assert peak_mb(attacked) < MEMORY_MAX_MB, f"it was {before} MB before"
