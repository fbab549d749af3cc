"""A baseline that a release recorded hides the same bugs today.

To record one, run this with the release installed: `PYTHONPATH=tests python -m findings.test_recorded_baselines`.
"""

import tempfile
from importlib.metadata import version
from pathlib import Path

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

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


@pytest.mark.parametrize("baseline", BASELINES, ids=lambda path: path.stem)
def test_a_baseline_hides_the_bug_of_each_function(tmp_path, baseline):
    output = run(tmp_path, baseline, "--dynamodb-fail-on-advice")
    assert "no findings; the baseline hides 7 findings" in output, output


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as project:
        print(
            run(Path(project), PROJECT / f"baseline-{version('trinamo')}.json", "--dynamodb-update-baseline")
        )
