"""Code that follows the `fix:` of a finding literally gets no further finding from any rule.

`fixes_project/` has faulty functions, each with a fixed version for every alternative that its fix offers.
If you change the text of a fix, change those versions too.
"""

import re
import shutil
from pathlib import Path

import pytest

from testing.chaos.chaos_runs import run
from trinamo.chaos.rules import KINDS

pytestmark = pytest.mark.slow

PROJECT = Path(__file__).parent / "fixes_project"
FIXED = "fixed"


@pytest.fixture(scope="module")
def runs(tmp_path_factory):
    """The template has roles only for the handlers, so the other functions run without it."""
    folder = shutil.copytree(PROJECT, tmp_path_factory.mktemp("fixes") / "project")
    selections = [("-k", "not deployed", "-o", "dynamodb_deployment=none"), ("-k", "deployed")]
    return [
        run(folder, "--trinamo", "--dynamodb-chaos", *selection, AWS_DEFAULT_REGION="us-east-1")
        for selection in selections
    ]


@pytest.fixture(scope="module")
def found(runs):
    """Map each test to the kinds of its findings. SARIF spells one kind with a hyphen."""
    return {
        test: {kind.replace("-", "_") for finding in result.of(test) for kind in finding.kinds}
        for result in runs
        for test in result.tests
    }


def expected(test):
    """Return the start of a test's ID, which is a kind or `FIXED`."""
    return re.search(r"\[(\w+)", test)[1]


def test_each_faulty_function_gets_its_kind(found):
    missed = {test: kinds for test, kinds in found.items() if expected(test) not in {FIXED, *kinds}}
    assert missed == {}


def test_no_fixed_function_gets_a_finding(found):
    assert {test: kinds for test, kinds in found.items() if expected(test) == FIXED and kinds} == {}


def test_every_kind_has_a_faulty_function_and_a_fixed_one(found):
    with_fix = {test.partition("[")[0] for test in found if expected(test) == FIXED}
    assert {expected(test) for test in found if test.partition("[")[0] in with_fix} == {FIXED, *KINDS}


def test_chaos_examines_every_function(runs):
    """Otherwise a fixed function could get no finding only because it is broken or skipped."""
    for result in runs:
        confirmed = {test for finding in result.findings if finding.confirmed for test in finding.tests}
        assert result.failed <= confirmed, result.output
        assert f"chaos examined {len(result.tests)} tests" in result.output
        assert not re.search(r"^  (did not|skipped) ", result.output, re.MULTILINE), result.output
