"""Without a terminal, chaos prints a line about its progress now and then."""

import io

from trinamo.testing.chaos_adapter.reports.ledger import Ledger, held_in, status_in
from trinamo.testing.chaos_adapter.reports.progress import TICK_S, Progress, Status


def test_a_log_gets_an_occasional_line_of_plain_text():
    stream = io.StringIO()
    progress = Progress(stream, lambda: Status(3, 1_200, "test_a[\x1b[2J]"), line_every_s=10 * TICK_S)
    progress.make_room(leaves_line_open=True)
    for number in range(1, 30):
        progress.tick(number)
    blank, first, second = stream.getvalue().splitlines()
    assert (blank, first) == ("", second)
    assert first.startswith("trinamo: chaos has finished 3 of 1,200 tests; test_a[")
    assert "\x1b" not in first


def test_the_progress_of_workers_is_added_up(tmp_path):
    first, second = Ledger(tmp_path, "gw0"), Ledger(tmp_path, "gw1")
    assert status_in(tmp_path) is None
    first.set_status(Status(0, 5, '"\x01' * 2_000))
    first.set_status(Status(5, 5))
    second.set_status(Status(1, 4, "test_b"))
    assert status_in(tmp_path) == Status(6, 9, "test_b")
    for each in first, second:
        each.close()


def test_the_progress_of_a_worker_keeps_its_unit(tmp_path):
    ledger = Ledger(tmp_path, "gw0")
    ledger.set_status(Status(3, 54, unit="steps"))
    ledger.close()
    assert str(status_in(tmp_path)) == "3 of 54 steps"


def test_only_unpublished_reports_are_held(tmp_path):
    ledger = Ledger(tmp_path, "gw0")
    for test, reports in ("a", [1, 2]), ("b", [3]), ("a", []):
        ledger.hold(test, reports)
    ledger.close()
    with (tmp_path / "gw0.held").open("a") as file:
        file.write('["c", [')  # the worker has died here
    assert held_in(tmp_path, "gw0") == [3]
