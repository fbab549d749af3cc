"""Chaos changes nothing outside a test's own resources, and names what it has left out for that reason."""

import re
import sqlite3
import sys
import threading
from collections import Counter
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple

import pytest

from testing.chaos.chaos_runs import copy_project, run
from testing.fresh_project import pytest_run, python_run

SHOP = {"shop.py": "shop.py", "test_shop.py": "shop_checks.py"}
FLAGS = "--trinamo", "-W", "ignore"


class Outside(NamedTuple):
    """What a run has left outside its tests."""

    requests: Counter
    users: list
    files: dict
    temporary: int


@contextmanager
def provider():
    """Yield the port of a payment provider, and the paths that it receives."""
    received = Counter()

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self):
            received[self.path] += 1
            self.send_response(200)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def log_message(self, *arguments):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield str(server.server_port), received
        server.shutdown()


def in_a_shop(folder, start):
    """Return what `start` returns for a new copy of the shop, and what it has left behind."""
    copy_project(folder, SHOP)
    (folder / "temporary").mkdir()
    with closing(sqlite3.connect(folder / "dev.db")) as database, provider() as (port, received):
        with database:
            database.execute("create table users (id)")
            database.executemany(
                "insert into users values (?)", [(each,) for each in (7, *range(1_000, 1_040))]
            )
        result = start(folder, PROVIDER_PORT=port, TMPDIR=str(folder / "temporary"))
        users = database.execute("select id from users").fetchall()
    paths = folder.glob("*.txt")
    files = {str(each.relative_to(folder)): each.is_file() and each.read_text() for each in paths}
    del files["shop.txt"]  # the log
    return result, Outside(received, users, files, len(list(folder.glob("temporary/left*"))))


@pytest.fixture(scope="module")
def ordinary(tmp_path_factory):
    output, outside = in_a_shop(
        tmp_path_factory.mktemp("ordinary"),
        lambda folder, **variables: pytest_run(folder, *FLAGS, **variables),
    )
    assert "18 passed" in output, output
    return outside


@pytest.fixture(scope="module")
def with_chaos(tmp_path_factory):
    def start(folder, **variables):
        return run(folder, *FLAGS, "--dynamodb-chaos", **variables)

    return in_a_shop(tmp_path_factory.mktemp("chaos"), start)


def not_allowed(requests):
    return {path: count for path, count in requests.items() if not path.startswith("/allowed")}


@pytest.mark.slow
def test_files_rows_processes_and_requests_are_those_of_an_ordinary_run(ordinary, with_chaos):
    shop, outside = with_chaos
    assert (outside.files, outside.users) == (ordinary.files, ordinary.users), shop.output
    # The one exception: before the first repeat, one test runs once more to reach a call after its last side effect.
    assert not_allowed(outside.requests) == not_allowed(ordinary.requests) | {"/twice": 3}
    assert (
        "with side effects once more, to examine the calls that have none:\n    test_shop.py::test_after_an_effect\n"
        in shop.output
    )
    assert outside.temporary == 2 * ordinary.temporary  # the repeats have left none


@pytest.mark.slow
@pytest.mark.parametrize(
    ("call", "effect"),
    [
        ("remove_users", "uses the database dev.db"),
        ("post", r"connects to 127\.0\.0\.1:\d+"),
        ("pay_on_an_open_connection", r"uses a connection to 127\.0\.0\.1:\d+"),
        ("note_a_row", "writes to journal.txt"),
        ("export", "writes to export.txt"),
        ("cancel", r"uses the database dev.db at shop.py:\d+, which chaos stopped"),
    ],
)
def test_the_summary_names_each_call_with_its_effect(with_chaos, call, effect):
    output = with_chaos[0].output
    assert re.search(
        rf"^    {call} \(test_shop.py:\d+\) {effect}( at shop.py:\d+)?$", output, re.MULTILINE
    ), output


@pytest.mark.slow
def test_the_calls_without_side_effects_are_still_examined(with_chaos):
    shop = with_chaos[0]
    marked = {line for line in (shop.folder / "shop.py").read_text().splitlines() if line.endswith("# race")}
    assert {each.code for each in shop.findings if each.confirmed and "race" in each.kinds} == marked, (
        shop.output
    )
    assert "its test has side effects before and after the call" in shop.output
    assert "failed in the run for chaos" not in shop.output


@pytest.mark.slow
def test_an_allowed_effect_is_repeated_but_never_with_made_up_input(ordinary, with_chaos):
    requests = with_chaos[1].requests
    assert requests.keys() == ordinary.requests.keys()
    assert min(requests["/allowed/comment"], requests["/allowed/user/7"]) > 2
    assert "the check needs made-up input" in with_chaos[0].output


@pytest.mark.slow
@pytest.mark.parametrize("is_allowed", [False, True])
def test_a_run_with_only_skipped_calls_passes_and_the_flag_allows_them(tmp_path, is_allowed):
    def start(folder, **variables):
        flags = ["--dynamodb-chaos-allow-effects"] * is_allowed
        return run(folder, *FLAGS, "--dynamodb-chaos", "-k", "test_call and pay", *flags, **variables)

    shop, outside = in_a_shop(tmp_path, start)
    assert "so this run fails" not in shop.output
    assert (bool(shop.failed), outside.requests["/pay"] > 1) == (is_allowed, is_allowed), shop.output


@pytest.mark.slow
@pytest.mark.parametrize(
    "mode", ["settled", pytest.param("realistic", marks=pytest.mark.soak)]
)  # the second has only reruns
def test_trinamo_run_does_not_repeat_side_effects_either(tmp_path, mode):
    def start(folder, **variables):
        tests = (folder / "test_shop.py").read_text()
        (folder / "test_shop.py").write_text(tests.replace("def table():", "def table(dynamodb_url):"))
        command = sys.executable, "-m", "pytest", "-k", "test_call and (pay or cancel)"
        flags = "--mode", mode, "--chaos-only", "swallowed_error"
        return python_run(folder, "-m", "trinamo.cli.main", "run", *flags, "--", *command, **variables)

    output, outside = in_a_shop(tmp_path, start)
    assert (outside.requests, len(outside.users)) == ({"/pay": 1, "/open": 1}, 41), output
    assert re.search(r"pay \(test_shop.py:\d+\) connects to", output), output
    assert re.search(r"cancel \(test_shop.py:\d+\) uses the database dev.db", output), output
    assert "error" not in output.replace("swallowed_error", ""), output


def test_each_sensor_sees_its_effects_and_nothing_else(tmp_path):
    copy_project(tmp_path, {"test_sensors.py": "sensor_checks.py"})
    output = pytest_run(tmp_path, "--dynamodb-chaos", "-W", "ignore")
    assert re.search(r"^\d\d passed", output, re.MULTILINE), output
