"""The summary of `trinamo run --chaos` leaves out what the user need not act on."""

import json

import pytest

from cli.run.office_project import Office
from cli.run.test_chaos import TABLE

pytestmark = pytest.mark.slow

# Like an `afterAll` that deletes the table of a test that the hidden execution has skipped.
FAILING_CLEANUP = """
try:
    watcher.main(globals())
finally:
    if IS_HIDDEN:
        raise LookupError("the table of a later test")
"""


@pytest.mark.parametrize("repeats", [True, False], ids=["repeats", "reruns"])
def test_a_cleanup_that_fails_after_all_chosen_tests_have_passed_is_not_reported(tmp_path, repeats):
    office, suite = Office(tmp_path), tmp_path / "test_office.py"
    suite.write_text(suite.read_text().replace("watcher.main(globals())", FAILING_CLEANUP))
    office.run(["--chaos-only=race"], ["takes"], repeats=repeats)
    assert "chaos examined 1 test" in office.stderr, office.stderr
    assert "exited with status" not in office.stderr, office.stderr
    assert "LookupError" not in office.stderr


@pytest.mark.parametrize(
    ("flags", "has_hint"), [(["--chaos", "--chaos-runs=2"], False), (["--chaos-only=table_mismatch"], True)]
)
def test_only_a_run_for_the_deployment_says_that_it_has_no_template(tmp_path, flags, has_hint):
    office = Office(tmp_path)
    (tmp_path / "shop.json").write_text(json.dumps(TABLE))  # a CreateTable request is no template
    office.run(flags, ["takes"], repeats=True)
    assert "chaos examined" in office.stderr, office.stderr
    assert ("no usable infrastructure template" in office.stderr) == has_hint, office.stderr
