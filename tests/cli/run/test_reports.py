"""`trinamo run --chaos` puts back the reports of the ordinary execution, and no other file."""

import shutil
from contextlib import closing, contextmanager

import pytest

from trinamo.cli.run.chaos_adapter.report_formats import named_reports
from trinamo.cli.run.chaos_adapter.reports import Reports, diverted

JUNIT = '<?xml version="1.0"?>\n<!-- tests -->\n<testsuites name="ordinary">'
LCOV = "TN:\nSF:src/a.js\nFN:1,a\n"


@pytest.fixture
def root(tmp_path):
    """The name of the project itself says nothing."""
    (tmp_path / "htmlcov").mkdir()
    return tmp_path / "htmlcov"


def write(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def read(root):
    return {str(each.relative_to(root)): each.read_text() for each in root.rglob("*") if each.is_file()}


@contextmanager
def hidden_execution(root, ordinary, named=(), **limits):
    with closing(Reports(root, named, **limits)) as reports:
        write(root, ordinary)
        reports.save()
        yield reports
        reports.restore()


def test_reports_are_known_by_their_names_or_contents(root):
    reports = {
        ".coverage": "data",
        "packages/a/lcov.info": "lines",
        "build/a.xml": JUNIT,
        "b.xml": '<?xml version="1.0" ?>\n<!DOCTYPE coverage SYSTEM "x">\n<coverage lines-valid="1" line-rate="1">',
        "c.txt": "mode: atomic\nshop/a.go:1.1,2.2 1 1\n",
        "d.dat": LCOV,
        "e.json": '{"numFailedTestSuites":0}',
        "coverage/coverage-summary.json": "{}",
        "coverage/base.css": "body {}",
        "target/surefire-reports/OrdersTest.txt": "Tests run: 2",
        ".nyc_output/1.json": "{}",
    }
    with hidden_execution(root, reports) as kept:
        write(root, dict.fromkeys(reports, "hidden"))
        shutil.rmtree(root / "coverage")
    assert (read(root), list(kept.lines())) == (reports, [])


def test_files_that_others_edit_during_both_executions_are_left_alone(root):
    others = {
        "src/coverage/policy.ts": "export {}",
        "src/junit.py": JUNIT,
        "data/coverage/policy-1.json": "{}",
        "data/coverage.xml": "<coverage amount='5'/>",
        "data/test-results/patient-7.csv": "negative",
        "dev.db": "rows",
        "coverage/notes.md": "mine",
        "coverage/app.sqlite": "rows",
        "node_modules/a/junit.xml": JUNIT,
        "env/pyvenv.cfg": "",
        "env/lib/junit.xml": JUNIT,
    }
    new = dict.fromkeys(
        ["data/coverage/policy-2.json", "coverage/mine.md", "coverage/b.sqlite", "coverage/a.png", "b.info"],
        "new",
    )
    with hidden_execution(root, others | {"coverage/lcov.info": LCOV}):
        write(root, dict.fromkeys(others, "edited") | new)
    assert read(root) == dict.fromkeys(others, "edited") | new | {"coverage/lcov.info": LCOV}


def test_a_report_that_the_ordinary_execution_has_not_written_is_left_alone(root):
    write(root, {"fixtures/junit.xml": JUNIT})
    with hidden_execution(root, {}):
        write(root, {"fixtures/junit.xml": "edited"})
    assert read(root) == {"fixtures/junit.xml": "edited"}


def test_new_files_are_removed_only_where_the_ordinary_execution_has_written_everything(root):
    old = {".nyc_output/.gitkeep": "", "allure-results/yesterday.json": "{}"}
    ordinary = {".nyc_output/1.json": "{}", "allure-results/1.json": "{}"}
    write(root, old)
    with hidden_execution(root, ordinary) as kept:
        write(root, {".nyc_output/processinfo/2.json": "{}", "allure-results/2.json": "{}"})
    assert read(root) == old | ordinary | {"allure-results/2.json": "{}"}
    assert list(kept.lines()) == ["  allure-results has new files, which may come from chaos"]


def test_a_page_that_was_already_up_to_date_is_put_back_too(root):
    page = '<!DOCTYPE html>\n<script src="coverage_html_cb_6f.js">'
    write(root, {"htmlcov/a_py.html": page, "htmlcov/mine.txt": "notes"})
    with hidden_execution(root, {"htmlcov/status.json": "{}"}):
        write(root, {"htmlcov/a_py.html": "hidden", "htmlcov/mine.txt": "edited"})
    assert read(root / "htmlcov") == {"a_py.html": page, "mine.txt": "edited", "status.json": "{}"}


@pytest.mark.parametrize(
    ("command", "variables"),
    [
        (["pytest", "--junitxml=../out/a"], {}),
        (["vitest", "--outputFile.junit", "../out/a"], {}),
        (["sh", "-c", "cd . && go test -coverprofile='../out/a' ./...", "it's"], {}),
        (["tox"], {"PYTEST_ADDOPTS": "-q --cov-report=xml:../out/a"}),
    ],
)
def test_a_report_outside_the_project_is_kept_if_the_command_names_it(root, command, variables):
    files = {"../out/a": "ordinary", "../out/junit.xml": JUNIT}
    with hidden_execution(root, files, named_reports(command, variables)):
        write(root, dict.fromkeys(files, "hidden"))
    assert read(root.parent / "out") == {"a": "ordinary", "junit.xml": "hidden"}


def test_nothing_is_written_or_removed_through_a_link(root):
    mine = {"lcov.info": "mine", "other.info": "mine"}
    write(root.parent / "mine", mine)
    with hidden_execution(root, {"coverage/lcov.info": LCOV}) as kept:
        shutil.rmtree(root / "coverage")
        (root / "coverage").symlink_to(root.parent / "mine")
    assert read(root.parent / "mine") == mine
    assert "could not restore coverage/lcov.info" in "".join(kept.lines())


def test_a_bound_that_is_hit_is_reported_and_deletes_nothing(root):
    files = {"coverage/lcov.info": LCOV, "coverage/big.info": LCOV * 9, "coverage/a/b/c.info": LCOV}
    with hidden_execution(root, files, entries_max=4, bytes_max=99) as kept:
        write(root, {"coverage/lcov.info": "hidden"})
    assert read(root) == files
    [entries, size] = kept.lines()
    assert "in only 4 files" in entries
    assert "could not save coverage/big.info" in size


def test_what_a_command_adds_to_its_job_goes_elsewhere(tmp_path):
    variables = diverted({"GITHUB_OUTPUT": "/job/output", "GOCOVERDIR": "/job/cover"}, tmp_path)
    assert variables.keys() == {"GITHUB_OUTPUT", "GOCOVERDIR", "COVERAGE_FILE"}
    assert all(each.startswith(str(tmp_path)) for each in variables.values())
