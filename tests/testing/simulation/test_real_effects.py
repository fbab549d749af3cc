"""A simulation names the real files and databases that its runs change."""

import logging
import os
import sqlite3
import subprocess
import sys
import tempfile
import threading
import uuid
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from testing.simulation.support import add, fails, passes
from trinamo.testing import SimulationStopped
from trinamo.testing.simulation.reports.report import NO_WRITE


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def effects_of(work, **options):
    summary = passes(lambda sim: sim.together(work), **{"runs": 2, **options})
    return [line.partition("the code ")[2] for line in summary.splitlines()[1:] if NO_WRITE not in line]


def test_a_pass_names_each_file_and_database_once():
    def work():
        Path("receipt.txt").write_text("paid")
        with closing(sqlite3.connect("shop.db")) as db:
            db.execute("create table if not exists sales (cents)")

    assert effects_of(work) == ["writes to receipt.txt", "uses the database shop.db"]
    assert threading.getprofile() is None


def test_a_scratch_file_is_named_because_the_next_run_sees_it():
    marker = Path(tempfile.gettempdir(), f"seen-{uuid.uuid4()}").resolve()
    try:
        assert effects_of(lambda: marker.write_text("1")) == [f"writes to {marker}"]
    finally:
        marker.unlink()


@pytest.mark.slow
def test_a_file_that_only_an_error_path_writes_is_named():
    def work():
        try:
            add()
        except ClientError:
            Path("failed.txt").write_text("1")
            raise

    assert effects_of(work, faults=["throttle"], runs=4) == ["writes to failed.txt"]


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux tells the names of open files")
@pytest.mark.parametrize("journal", ["delete", "wal"])
def test_a_database_that_was_opened_before_the_test_is_named(journal):
    with closing(sqlite3.connect("shop.db", isolation_level=None, check_same_thread=False)) as db:
        db.executescript(f"pragma journal_mode = {journal}; create table sales (receipt)")
        assert effects_of(lambda: db.execute("select * from sales").fetchall()) == []
        assert effects_of(lambda: db.execute("insert into sales values (zeroblob(9000))")) == [
            "writes to shop.db"
        ]


@pytest.mark.slow
def test_logs_and_temporary_files_are_not_named(monkeypatch):
    def work():
        logging.getLogger("till").error("sold")
        sqlite3.connect(":memory:").close()
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "draft").write_text("1")

    with closing(logging.FileHandler("messages.txt")) as handler:
        monkeypatch.setattr(logging.getLogger("till"), "handlers", [handler])
        assert effects_of(work) == []


@pytest.mark.slow
def test_a_file_that_makes_runs_differ_is_named():
    assert "the code creates out" in fails(
        lambda sim: sim.together(partial(os.mkdir, "out")), SimulationStopped
    )


@pytest.mark.slow
def test_the_sensors_do_not_need_pytest():
    program = """
import sys
sys.modules["pytest"] = None
from trinamo.testing import simulate
simulate(runs=1)(lambda sim: open("made.txt", "w").close())()
"""
    ended = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert "the code writes to made.txt" in ended.stderr


@pytest.mark.slow
def test_the_file_that_receives_the_output_of_pytest_is_not_named():
    test = """
import os
from trinamo.testing import simulate

@simulate(runs=2)
def test_beside_other_output(sim):
    sim.together(lambda: os.write(int(os.environ["OUTPUT"]), b"progress\\n"))
"""
    Path("test_progress.py").write_text(test, encoding="utf-8")
    with open("run.txt", "wb") as output:
        variables = {**os.environ, "OUTPUT": str(output.fileno())}
        command = [sys.executable, "-m", "pytest"]
        subprocess.run(command, stdout=output, pass_fds=[output.fileno()], env=variables, check=True)
    printed = Path("run.txt").read_text(encoding="utf-8")
    assert "progress\n" in printed
    assert "writes to" not in printed
