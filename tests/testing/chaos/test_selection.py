"""A suite has the findings that its tests have alone. tests/bugs/chaos/test_selection.py has the same property for the engine."""

import subprocess
import sys

import pytest

from own_settings import neutral_environment
from testing.chaos.chaos_runs import copy_project, run

pytestmark = pytest.mark.slow

DEPOT = {"depot.py": "depot.py", "test_depot.py": "depot_checks.py"}
KINDS = "race,empty_pages,invalid_request"
BUGS = {("empty_pages", "parcels"), ("race", "weigh"), ("race", "label"), ("invalid_request", "stamp")}


def bugs_of(result):
    return {(each.kinds[0], each.function) for each in result.findings}


def chaos(folder, *arguments):
    copy_project(folder, DEPOT)
    return run(
        folder, "--trinamo", f"--dynamodb-chaos-only={KINDS}", *arguments, AWS_DEFAULT_REGION="us-east-1"
    )


@pytest.fixture(scope="module")
def whole(tmp_path_factory):
    return chaos(tmp_path_factory.mktemp("depot"))


def test_similar_and_unrepeatable_tests_hide_no_finding_of_later_ones(whole, tmp_path):
    # A budget also sets up the fixtures again for each stage.
    alone = chaos(tmp_path, "-k", "not (all_parcels or only_once)", "--dynamodb-chaos-budget=600")
    assert bugs_of(alone) == bugs_of(whole) == BUGS, alone.output + whole.output


def test_only_an_invalid_request_that_the_code_hides_is_reported(whole):
    (found,) = (each for each in whole.findings if "invalid_request" in each.kinds)
    assert (found.tests, found.confirmed) == (["test_stamp"], False), whole.output
    assert "reserved keyword: zone" in " ".join(found.text.split())


@pytest.mark.soak  # test_adapter.py has an exempt test under `trinamo run` too
def test_trinamo_run_finds_the_same_and_runs_an_exempt_test_once(tmp_path):
    copy_project(tmp_path, DEPOT)
    variables = neutral_environment()
    command = [
        sys.executable,
        "-m",
        "trinamo.cli.main",
        "run",
        "--chaos-only",
        KINDS,
        "--",
        sys.executable,
        "-m",
        "pytest",
        "-q",
    ]
    variables |= {"AWS_EC2_METADATA_DISABLED": "true"}
    done = subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True, check=False)
    output = done.stdout + done.stderr
    assert all(f"[{kind}]" in output for kind, _ in BUGS), output
    assert (tmp_path / "exempt.log").read_text() == "ran\n"
