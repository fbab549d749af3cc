"""The one definition of test code."""

import json
import re
from pathlib import Path

import pytest

from trinamo.bugs.findings.testcode import VARIABLE, TestCode
from trinamo.testing.callers.stacks import ProjectSources

OF_TESTS = (
    "tests/a.py a/conftest.py a_test.py a.spec.ts a/testUtils.ts a_test.go a/CartTest.java a\\spec\\b.rb"
    " a.testData.mts a.spec.helpers.js test_utils/seed.py a/test_helpers/db.py a/test_utils.ts"
)
UNDER_TEST = (
    "contest/a.py api/spec.py specs/a.py latest.ts Contest.java src/testing.ts test_a/b.py a.testimony.ts"
)


def test_usual_files_of_each_language_are_test_code():
    assert [each for each in f"{OF_TESTS} {UNDER_TEST}".split() if each in TestCode()] == OF_TESTS.split()


@pytest.mark.parametrize(
    ("patterns", "inside", "outside"),
    [
        (["seeds"], "db/seeds/a.py", "db/seeds2/a.py"),
        (["db/*.ts"], "db/a.ts", "x/db/a.ts"),
        (["./db/**/a+(b.ts"], "db/x/y/a+(b.ts", "db/aab.ts"),
        (["!app/factories.py"], "lib/factories.py", "app/factories.py"),
        (["!tests/", "tests/unit/"], "tests/unit/a.py", "tests/app.py"),
    ],
)
def test_patterns_add_and_remove_files(patterns, inside, outside):
    assert [each in TestCode().changed(patterns) for each in (inside, outside)] == [True, False]


def test_pytest_follows_its_settings_and_trinamo_run(tmp_path, monkeypatch):
    monkeypatch.setenv(VARIABLE, TestCode().changed(["seed.py"]).expression)
    sources = ProjectSources(tmp_path, ["check_*.py"], ["!factories.py"])
    names = "seed.py", "a/check_b.py", "factories.py"
    lines = [sources.line(compile("", str(tmp_path / each), "exec"), 1, {}) for each in names]
    assert [each.in_test for each in lines] == [True, True, False]


def test_npm_package_has_the_same_default():
    source = (Path(__file__).parents[3] / "client/javascript/src/callers/test-code.ts").read_text()
    parts = re.findall(r'^  (".*"),$', source, re.MULTILINE)
    assert "|".join(map(json.loads, parts)) == TestCode().expression
