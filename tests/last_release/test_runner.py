"""The run of the last release's tests follows moved internals, and hides neither a failure nor a missing test."""

import re

import pytest

from last_release.comparison import differences
from last_release.imports import with_current_imports
from last_release.inventory import problems
from last_release.plugin import ROOT
from last_release.selection import affected_files, changed_files, selected_tests
from testing.fresh_project import pytest_run, write

OLD_TESTS = """
from trinamo.former.place import (
    seeded_scheduler as seeded,
    removed_long_ago,
)

def test_moved(): assert seeded.__name__ == "seeded_scheduler"
def test_removed(): assert removed_long_ago != 1
def test_public():
    from trinamo.testing import seeded_scheduler
def test_intended(): raise ValueError("new wording")
def test_other_cause(): raise KeyError
def test_stale(): ...
"""
DIFFERENCE = """
[[differences]]
test = "test_old.py::test_{}"
fails_with = "new wording"
reason = "It is clearer."
"""


def run_old_tests(folder, *first_paths):
    listed = "".join(map(DIFFERENCE.format, ["intended", "other_cause", "stale"]))
    write(folder, {"tests/test_old.py": with_current_imports(OLD_TESTS), "release.toml": listed})
    write(folder, {"tests/test_same.py": "def test_same(): ...", "selected.json": '["tests/test_old.py"]'})
    path = ":".join(map(str, [*first_paths, ROOT / "tests"]))
    return pytest_run(folder, "-plast_release.plugin", "-rA", "--tb=short", PYTHONPATH=path)


@pytest.mark.slow
def test_only_a_listed_failure_is_accepted(tmp_path):
    output = run_old_tests(tmp_path)
    assert {name: outcome for outcome, name in re.findall(r"(?m)^([A-Z]+) \S+::test_(\w+)", output)} == {
        "moved": "PASSED",
        "removed": "FAILED",
        "public": "FAILED",
        "intended": "XFAIL",
        "other_cause": "FAILED",
        "stale": "FAILED",
    }, output
    assert "It is clearer." in output


@pytest.mark.slow
def test_another_copy_of_the_source_is_rejected(tmp_path):
    (tmp_path / "old/trinamo").mkdir(parents=True)
    assert "ERROR: trinamo must come from" in run_old_tests(tmp_path, tmp_path / "old")


def test_dropped_tests_and_entries_without_a_test_are_reported():
    release = {
        "parts": {"outer": {"folder": "a", "tests": 2}, "inner": {"folder": "a/b", "tests": 1}},
        "differences": [
            {"test": test, "reason": "r", "fails_with": "f"} for test in ("a/t.py::x", "a/t.py::y")
        ],
    }
    collected = ["tests/a/t.py::x[1]", "tests/a/b/t.py::x"]
    assert list(problems(release, ["inner"], collected)) == []
    assert list(problems(release, ["outer"], collected)) == [
        "the part outer has 2 tests, but only 1 were collected",
        "stale difference: there is no test a/t.py::y",
    ]


def test_only_listed_programs_may_differ():
    old = {"same": "1", "changed": "1", "listed": "1", "stale": "1"}
    intended = {name: {"gives": "2"} for name in ("listed", "stale", "gone")}
    gone, changed, stale = differences(old, old | {"changed": "2", "listed": "2"}, intended)
    assert "program gone" in gone
    assert "program changed" in changed
    assert "program stale" in stale


RELEASE = {
    "docs/guide/page.md": "",
    "docs/guide/other.md": "",
    "docs/reference/page.md": "",
    "tests/a/conftest.py": "",
    "tests/a/shop/app.py": "",
    "tests/a/shop_project.py": "SOURCE = HERE / 'shop'",
    "tests/a/test_shop.py": "from a import (\n    shop_project,\n)",
    "tests/a/test_page.py": "PAGE = ROOT / 'docs/guide/page.md'",
    "tests/b/test_plain.py": "FILES = {'conftest.py': 'a'}",
}


@pytest.mark.parametrize(
    ("edited", "selected"),
    [
        ("tests/b/test_plain.py", {"plain"}),
        ("tests/a/shop/app.py", {"shop"}),
        ("tests/a/conftest.py", {"shop", "page"}),
        ("docs/guide/page.md", {"page"}),
        ("docs/guide/other.md", set()),
        ("docs/reference/page.md", set()),
    ],
)
def test_a_file_is_selected_if_it_or_its_sample_has_changed(tmp_path, edited, selected):
    old = {path: text.encode() for path, text in RELEASE.items()}
    write(tmp_path, RELEASE | {edited: "# new"})
    assert changed_files(old, tmp_path) == {edited}
    (tmp_path / edited).unlink()
    affected = affected_files(old, changed_files(old, tmp_path))
    assert set(re.findall(r"/test_(\w+)", " ".join(affected))) == selected


@pytest.mark.parametrize("sample", ["tests/a/deep/shop.py", "tests/a/shop/app.py"])
@pytest.mark.parametrize(
    ("user", "code", "is_selected"),
    [
        ("tests/a/other/test_it.py", "", True),
        ("tests/b/test_it.py", "FOLDER = TESTS / 'a'", True),
        ("tests/b/test_it.py", "from a.places import FOLDER", True),
        ("tests/b/test_it.py", "FOLDER = tmp_path", False),
    ],
)
def test_a_name_means_a_sample_of_another_folder_only_with_that_folder(sample, user, code, is_selected):
    old = {sample: b"", "tests/a/test_other.py": b"", user: f"{code}\nuse('shop.py', 'shop')".encode()}
    assert (user in affected_files(old, {sample})) is is_selected


@pytest.mark.parametrize(
    ("named", "is_selected"),
    [
        ("docs/recipes", True),
        ("recipes/", True),
        ("recipes/changed.py", True),
        ("recipes/*.py", True),
        ("recipes/{name}.py", True),
        ("recipes/importer.py", True),
        ("docs/recipes/same.py", False),
        ("recipes/project", False),
    ],
)
def test_a_path_through_a_folder_uses_only_its_end(named, is_selected):
    old = {f"docs/recipes/{name}": b"" for name in ("changed.py", "same.py", "project/app.py")}
    old["docs/recipes/importer.py"] = b"from changed import charge"
    old["tests/test_it.py"] = f"use('{named}')".encode()
    assert ("tests/test_it.py" in affected_files(old, {"docs/recipes/changed.py"})) is is_selected


@pytest.mark.parametrize(
    ("named", "edited"),
    [("samples/project", "samples/project/test_sale.py"), ("samples/conftest.py", "samples/conftest.py")],
)
def test_a_path_may_end_in_a_sample_with_tests_or_a_conftest(named, edited):
    old = {f"tests/a/{edited}": b"", "tests/a/test_it.py": f"use('{named}')".encode()}
    assert "tests/a/test_it.py" in affected_files(old, {f"tests/a/{edited}"})


@pytest.mark.parametrize(
    ("before", "after", "is_changed"),
    [
        ("trinamo.chaos import Run", "trinamo.chaos.records import (\n    Run,\n)", False),
        ("testing.shop", "testing.chaos.shop", False),
        ("import Run", "import Plan as Run", True),
        ("trinamo.testing import", "trinamo.testing.simulation import", True),
        ("== 1", "== 2", True),
    ],
)
def test_a_move_alone_is_no_change(tmp_path, before, after, is_changed):
    code = "from testing.shop import sell\nfrom trinamo.chaos import Run\nfrom trinamo.testing import simulate\nassert sell() == 1\n"
    old = {"tests/a/test_shop.py": code.encode(), "tests/a/shop/items.csv": b"id"}
    write(
        tmp_path,
        {"tests/a/new/test_shop.py": code.replace(before, after), "tests/a/new/shop/items.csv": "id"},
    )
    assert changed_files(old, tmp_path) == ({"tests/a/test_shop.py"} if is_changed else set())


@pytest.mark.parametrize(
    ("line", "is_changed"),
    [
        ("@pytest.mark.slow", False),
        ("pytestmark = pytest.mark.slow", False),
        ("@pytest.mark.soak", True),
        ("@pytest.mark.skip", True),
    ],
)
def test_a_mark_is_no_change_if_ci_still_runs_the_test(tmp_path, line, is_changed):
    code = "def test_sale(): ...\n"
    write(tmp_path, {"tests/test_shop.py": f"import pytest\n\n{line}\n{code}"})
    assert bool(changed_files({"tests/test_shop.py": code.encode()}, tmp_path)) is is_changed


@pytest.mark.parametrize(
    ("before", "after", "selected"),
    [
        ("== 2", "== 3", ["test_a.py::test_two"]),
        ("def test_two", "@pytest.mark.skip\ndef test_two", ["test_a.py::test_two"]),
        ("def test_two", "def test_renamed", ["test_a.py::test_two"]),
        ("def test_two", "def test_new(): ...\ndef test_two", []),
        ("subprocess.run(", "warm.run(", []),
        ("PRICE = 5", "PRICE = 6", ["test_a.py", "test_b.py"]),
        ("== 1", "== 3", ["test_a.py", "test_b.py"]),
    ],
)
def test_a_changed_test_function_is_selected_alone_unless_others_use_it(tmp_path, before, after, selected):
    code = "PRICE = 5\ndef test_one(): assert subprocess.run(PRICE) == 1\ndef test_two(): assert PRICE == 2\n"
    files = {"tests/test_a.py": code, "tests/test_b.py": "from test_a import test_one\n"}
    write(tmp_path, files | {"tests/test_a.py": code.replace(before, after)})
    old = {path: text.encode() for path, text in files.items()}
    assert selected_tests(old, tmp_path) == {f"tests/{each}" for each in selected}


@pytest.mark.parametrize(
    ("more", "selected"),
    [
        ("", ["test_a.py::test_one"]),
        ("PAGE = GUIDE / 'page.md'", ["test_a.py", "test_b.py"]),
        ("def test_three(): test_one()", ["test_a.py", "test_b.py"]),
    ],
)
def test_a_changed_page_selects_only_the_test_functions_that_read_it(tmp_path, more, selected):
    code = f"def test_one(): read(DOCS / 'guide/page.md')\ndef test_two(): ...\n{more}"
    files = {"tests/test_a.py": code, "tests/test_b.py": "import test_a", "docs/guide/page.md": "old"}
    write(tmp_path, files | {"docs/guide/page.md": "new"})
    old = {path: text.encode() for path, text in files.items()}
    assert selected_tests(old, tmp_path) == {"docs/guide/page.md", *(f"tests/{each}" for each in selected)}
