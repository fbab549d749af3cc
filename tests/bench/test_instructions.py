"""Counting the instructions of requests. Valgrind itself is not needed here."""

import pytest
import trio
from click.testing import CliRunner

from trinamo.cluster import TransactionCoordinator
from trinamo.selfcheck.bench.benchmarks import instructions
from trinamo.selfcheck.bench.cli import bench
from trinamo.selfcheck.bench.harness import payload
from trinamo.selfcheck.bench.harness.counted_server import SteppedClock, perform


@pytest.mark.slow
@pytest.mark.parametrize("operation", payload.OPERATIONS)
def test_the_requests_of_each_operation_are_answered(operation, monkeypatch) -> None:
    monkeypatch.setattr(instructions, "REQUESTS", 64)
    monkeypatch.setattr(instructions, "LARGE_REQUESTS", 32)
    setup, counted, connections = instructions.requests_of([operation])
    sent: list[str] = []
    failure = trio.run(
        perform, setup, counted, connections, lambda *words: sent.extend(words), clock=SteppedClock()
    )
    assert failure is None
    assert len(counted[operation]) == instructions.count_of(operation)
    assert sent == ["--instr=on", "--zero", f"--dump={operation}"]


@pytest.mark.slow
def test_every_counted_transaction_is_performed(monkeypatch) -> None:
    """Neither a transaction of the warm-up nor one of another operation has used its token."""
    monkeypatch.setattr(instructions, "ITEMS", 16)
    monkeypatch.setattr(instructions, "LARGE_REQUESTS", 16)
    write, repeated = TransactionCoordinator.write, []

    async def write_and_record(*arguments):
        outcome = await write(*arguments)
        repeated.append(outcome.repeated)
        return outcome

    monkeypatch.setattr(TransactionCoordinator, "write", write_and_record)
    requests = instructions.requests_of(["transact", "transact-2"])
    assert trio.run(perform, *requests, lambda *_: None, clock=SteppedClock()) is None
    assert set(repeated) == {False}


@pytest.mark.slow
def test_the_answer_to_a_refused_request_is_reported(monkeypatch) -> None:
    monkeypatch.setattr(instructions, "REQUESTS", 64)
    setup, counted, connections = instructions.requests_of(["get"])
    failure = trio.run(perform, setup[1:], counted, connections, lambda *_: None, clock=SteppedClock())
    assert failure is not None
    assert "ResourceNotFoundException" in failure


def test_the_files_of_callgrind_are_read() -> None:
    text = "version: 1\ndesc: Trigger: dump transact-get\nevents: Ir\nsummary: 47137954\n\nfn=(1) main\n"
    assert instructions.read_count(text) == ("transact-get", 47_137_954)


def test_without_valgrind_the_command_says_what_is_missing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "")
    result = CliRunner().invoke(bench, ["instructions"])
    assert result.exit_code == 1
    assert "needs valgrind" in result.output
