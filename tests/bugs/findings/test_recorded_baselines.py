"""A baseline that a release recorded hides the same bugs today.

To record one, run this with the release installed: `PYTHONPATH=tests python -m bugs.findings.test_recorded_baselines`.
"""

import json
import tempfile
from importlib.metadata import version
from pathlib import Path

import attrs
import pytest

from bugs.findings.test_bugs import CODE, found, stack
from testing.fresh_project import pytest_run, write
from trinamo.bugs.findings.baseline import Baseline

PROJECT = Path(__file__).with_name("recorded_project")
BASELINES = sorted(PROJECT.glob("baseline-*.json"))
TESTS = """
import datetime
import clinic, pytest
from tables import table

WARDS = table("wards", TimeToLiveSpecification={"AttributeName": "until", "Enabled": True})
VISITS = table("visits")
VISITS["AttributeDefinitions"].append({"AttributeName": "day", "AttributeType": "N"})
VISITS["KeySchema"].append({"AttributeName": "day", "KeyType": "RANGE"})
pytestmark = pytest.mark.dynamodb(tables=[WARDS, VISITS])

@pytest.fixture(autouse=True)
def east(dynamodb):
    clinic.wards.put_item(Item={"id": "east", "beds": 5})

@pytest.mark.parametrize(("name", "free"), [("admit", 4), ("discharge", 6)])
def test_beds(name, free):
    getattr(clinic, name)("east")
    assert clinic.wards.get_item(Key={"id": "east"})["Item"]["beds"] == free

def test_exists():
    assert clinic.exists("east")

def test_visits():
    clinic.book("ann", [1, 2, 3])
    assert clinic.days_of("ann") == [1, 2, 3]

def test_notes():
    clinic.note("east", "painted")

def test_closing():
    clinic.close("east", datetime.date(2040, 1, 1))
"""


def run(folder, baseline, *flags):
    write(folder, {"clinic.py": (PROJECT / "clinic.py").read_text(encoding="utf-8"), "test_clinic.py": TESTS})
    return pytest_run(folder, "--dynamodb-chaos", f"--dynamodb-baseline={baseline}", *flags)


@pytest.mark.slow
@pytest.mark.parametrize("baseline", BASELINES, ids=lambda path: path.stem)
def test_a_baseline_hides_the_bug_of_each_function(tmp_path, baseline):
    output = run(tmp_path, baseline, "--dynamodb-fail-on-advice")
    assert "no findings; the baseline hides 7 findings" in output, output


def is_hidden(finding, *, kind, function, code, caller):
    entry = {"path": "inn.py", "function": function, "code": code, "occurrence": 0, "kind": kind}
    findings = [entry | {"caller": f"inn.py {caller}", "level": "confirmed"}]
    return finding in Baseline.parse(json.dumps({"version": 1, "findings": findings}))


def test_an_entry_of_0_5_at_the_runner_of_a_step_still_matches():
    writer, reader = "save:5 append:31 pipe:50 arrive:60", "load:3 find:21 pipe:50 arrive:60"
    growth = found("growing_item", writer, reader, rule="growing-item", confirmed=False)
    entry = {"kind": "growing-item", "function": "pipe", "code": CODE["pipe"]}
    assert is_hidden(growth, **entry, caller="arrive")
    assert not is_hidden(growth, **entry, caller="leave")


def test_an_entry_of_0_6_at_the_function_with_the_last_read_still_matches():
    race = found("race", "send:1 save:5 book:12 view:40 route:90", "send:1 load:3 route:88")
    entry = {"kind": "race", "function": "book", "code": "code 12", "caller": "view"}
    assert not is_hidden(race, **entry)
    assert is_hidden(attrs.evolve(race, last_read=stack("send:1 load:3 book:10 view:40 route:90")), **entry)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as project:
        print(
            run(Path(project), PROJECT / f"baseline-{version('trinamo')}.json", "--dynamodb-update-baseline")
        )
