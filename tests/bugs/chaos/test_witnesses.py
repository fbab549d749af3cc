"""Only strong evidence fails a build, and a race is named where its value was read and computed."""

from pathlib import Path

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

PROJECT = Path(__file__).parent / "witness_project"
GARAGE = (PROJECT / "garage.py").read_text()
TESTS = """
import garage, pytest, tables

pytestmark = pytest.mark.dynamodb(tables=[tables.table(name) for name in ("cars", "buses", "cabs", "photos")])

@pytest.mark.parametrize(
    "name", ["drive", "tow_if_known", "hand_out_key", "paint_bus", "paint_cab", "rekey_cab", "reject_pin"]
)
def test_call(name):
    for table in "cars", "buses", "cabs":
        garage.db.Table(table).put_item(Item={"id": "van", "miles": 100, "fob": "old"})
    getattr(garage, name)()

@pytest.mark.parametrize("plate", ["", "van"])
def test_ticket(plate):
    garage.issue_ticket(plate)

def test_permit():
    with pytest.raises(ValueError):
        garage.issue_permit("")

def test_few():
    garage.add_photo("a", 500)
    garage.count_few_photos()

def test_many():
    for name in "abcde":
        garage.db.Table("photos").put_item(Item={"id": name, "pixels": "x" * 300_000})
    garage.count_many_photos()
"""
ONLY = "--dynamodb-chaos-only=race,lost_answer,short_pages"


def chaos(folder, *flags, garage=GARAGE):
    write(folder, {"garage.py": garage, "test_garage.py": TESTS})
    return run(folder, ONLY, *flags)


@pytest.fixture(scope="module")
def result(tmp_path_factory):
    return chaos(tmp_path_factory.mktemp("garage"))


@pytest.mark.parametrize(
    ("function", "is_confirmed", "evidence"),
    [
        ("drive", True, "one after the other"),  # an existence check follows its read
        ("tow", True, "one after the other"),  # another one comes before its read
        ("hand_out_key", False, "the reference run crashes with AttributeError"),
        ("paint_bus", False, "No test shows that the code ever changes that attribute"),
        ("paint_cab", True, "B changed fob"),
        ("issue_ticket", False, "applied the change again"),
        ("issue_permit", False, "applied the change again"),
        ("reject_pin", True, "applied the change again"),
        ("count_few_photos", False, "This test does not have that many"),
        ("count_many_photos", True, "also has a cursor without chaos"),
    ],
)
def test_a_finding_has_its_function_and_its_level(result, function, is_confirmed, evidence):
    found = [each for each in result.findings if each.function == function]
    assert [each.confirmed for each in found] == [is_confirmed], result.output
    assert evidence in " ".join(found[0].text.split())


def test_an_existence_check_gets_no_blame(result):
    assert not {each.function for each in result.findings} & {"assign_if_known", "tow_if_known"}


def test_a_baseline_of_version_0_6_still_matches(tmp_path):
    known = chaos(tmp_path, f"--dynamodb-baseline={PROJECT / 'baseline.json'}", "--dynamodb-fail-on-advice")
    assert "no findings; the baseline hides 10 findings" in known.output, known.output


def test_a_comment_at_the_last_read_still_accepts_a_race(tmp_path):
    garage = GARAGE.replace("is not None:", "is not None:  # chaos: accept race")
    accepted = chaos(tmp_path, "-k", "drive or hand_out", garage=garage)
    assert [each.function for each in accepted.findings] == ["hand_out_key"], accepted.output


SCRAPYARD = """
from garage import assign, cars, fetch

def scrap(plate):
    cars.delete_item(Key={"id": plate})

def wash(plate):
    if fetch(plate):
        assign(plate, paint="clean")

def wax(plate):
    if fetch(plate):
        assign(plate, paint="shiny")
"""
SCRAPYARD_TESTS = """
import pytest, tables, yard

@pytest.mark.dynamodb(tables=[tables.table("cars")])
@pytest.mark.parametrize(("plate", "names"), [("a", "wash scrap"), ("b", "wax"), ("b", "scrap")])
def test_calls(plate, names):
    yard.cars.put_item(Item={"id": plate, "miles": 100})
    for name in names.split():
        getattr(yard, name)(plate)
"""


def test_a_revived_item_is_confirmed_only_if_one_test_calls_both_functions(tmp_path):
    write(tmp_path, {"garage.py": GARAGE, "yard.py": SCRAPYARD, "test_yard.py": SCRAPYARD_TESTS})
    result = run(tmp_path, "--dynamodb-chaos-only=race")
    levels = {each.function: each.confirmed for each in result.findings}
    assert levels == {"wash": True, "wax": False}, result.output
    for each in result.findings:
        assert "the item that B has deleted exists again" in " ".join(each.text.split())
