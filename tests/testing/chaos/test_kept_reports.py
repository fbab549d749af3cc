"""Chaos removes what only its reruns have written to the temporary folder, but no report."""

import pytest

from testing.fresh_project import python_run, write
from trinamo.testing.side_effects.scratch import ScratchFiles
from upstream.engines import table

APP = """
import os, tempfile
import boto3

def save(names):
    for name in names:
        try:
            boto3.client("dynamodb", "us-east-1").put_item(TableName="notes", Item={"id": {"S": name}})
        except Exception:
            for file in "unsent", "errors.txt":
                with open(os.path.join(tempfile.gettempdir(), file), "w") as opened:
                    opened.write(name)
            raise
"""
TESTS = f"""
import pytest
import app

@pytest.mark.dynamodb(tables=[{table("notes")!r}])
def test_save():
    app.save(name for name in "ab")  # chaos cannot repeat a call with a generator, so it reruns the test
"""
PLUGIN = """
import itertools, pathlib, tempfile
import pytest

folder, numbers = pathlib.Path(tempfile.gettempdir()), itertools.count()

@pytest.fixture(scope="session", autouse=True)
def timings():
    yield
    (folder / "timings.txt").write_text("of a fixture")

def pytest_runtest_teardown():
    (folder / f"step-{next(numbers)}").write_text("of a hook")

def pytest_sessionfinish():
    assert (folder / "unsent").exists()
    with (folder / "errors.txt").open("a") as file:
        file.write("summary")
"""


@pytest.mark.slow
def test_the_reports_of_pytest_a_plugin_and_chaos_outlive_a_rerun(tmp_path):
    project, temporary = tmp_path / "project", tmp_path / "temporary"
    plugins = tmp_path / "site-packages"
    for folder in project, temporary / "results", plugins:
        folder.mkdir(parents=True)
    write(project, {"app.py": APP, "test_app.py": TESTS})
    write(
        project,
        {"conftest.py": f"import sys\nsys.path.append({str(plugins)!r})\npytest_plugins = ['reporter']"},
    )
    write(plugins, {"reporter.py": PLUGIN})
    reports = {
        "--dynamodb-sarif": "chaos.sarif",
        "--dynamodb-html": "chaos.html",
        "--junitxml": "results/junit.xml",
    }
    flags = [f"{flag}={temporary / name}" for flag, name in reports.items()]
    output = python_run(
        project, "-m", "pytest", "--trinamo", "--dynamodb-chaos", *flags, TMPDIR=str(temporary)
    )
    expected = [*reports.values(), "timings.txt", "errors.txt", "step-0", "step-1"]
    assert [name for name in expected if not (temporary / name).exists()] == [], output
    assert not (temporary / "unsent").exists()


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    return tmp_path.resolve()


@pytest.mark.parametrize("is_rerun_again", [False, True])
@pytest.mark.parametrize("is_written_unseen", [False, True])
def test_a_file_of_a_rerun_stays_if_another_process_writes_it(folder, is_written_unseen, is_rerun_again):
    scratch, path = ScratchFiles(), folder / "report"
    scratch.allow()

    def rerun(announce):
        scratch.is_rerun = True
        announce(str(path))
        scratch.on_change(str(path))
        path.write_text("rerun")
        scratch.end_phase()

    rerun(scratch.on_create)
    if is_written_unseen:
        path.write_text("of another process")
    if is_rerun_again:
        rerun(scratch.on_replace)
    scratch.forbid()
    assert path.exists() == is_written_unseen


def test_a_hidden_execution_does_not_list_an_older_report_for_removal(folder, monkeypatch):
    listing, report = folder / "list", folder / "report"
    listing.touch()
    report.write_text("older")
    monkeypatch.setenv("TRINAMO_SCRATCH_FILES", str(listing))
    monkeypatch.setenv("TRINAMO_GUARD_EFFECTS", str(folder / "tests"))
    scratch = ScratchFiles()
    scratch.allow()
    scratch.on_replace(str(report))  # outside a phase, as at the end of the session
    assert listing.read_bytes() == b""
