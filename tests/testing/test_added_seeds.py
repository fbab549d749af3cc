"""A list of only seeds adds to the project's tables, and notes about seeds are in pytest's summary."""

import json
import sys
import time

import pytest

from testing.fresh_project import pytest_run, python_run, write
from trinamo.testing.clusters.loading import resolved

TABLE = {
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "TimeToLiveSpecification": {"AttributeName": "until", "Enabled": True},
}
TESTS = """
import boto3, pytest
from trinamo.testing import mock_dynamodb, simulate

MORE = ["teas=more.csv"]

def table(name):
    return boto3.resource("dynamodb").Table(name)

def check(*more):
    assert {each["id"] for each in table("teas").scan()["Items"]} == {"assam", *more}
    assert "Item" in table("farms").get_item(Key={"id": "hill"})

@pytest.mark.dynamodb(tables=MORE)
def test_marker():
    check("sencha")
    assert table("teas").get_item(Key={"id": "assam"})["Item"]["color"] == "red"

@mock_dynamodb(tables=MORE)
def test_decorator():
    check("sencha")

def test_block():
    check()
    with mock_dynamodb(tables=MORE):
        check("sencha")

@pytest.fixture
def sold_out():
    table("teas").delete_item(Key={"id": "sencha"})

@mock_dynamodb(tables=MORE)
def test_a_seed_is_added_once(sold_out):
    check()

@pytest.mark.dynamodb(tables=["teas=last.csv"])
@simulate(tables=MORE, runs=1)
def test_simulated(sim):
    check("sencha", "mate")
    sim.together(table("teas").scan)

class TestWithData:
    @pytest.fixture(scope="class", autouse=True)
    @staticmethod
    def oolong(dynamodb_class):
        table("teas").put_item(Item={"id": "oolong"})

    @pytest.mark.dynamodb(tables=MORE)
    def test_marker(self):
        check("oolong", "sencha")

    @pytest.mark.dynamodb(tables=["teas=last.csv"])
    @simulate(tables=MORE, runs=1)
    def test_simulated(self, sim):
        check("oolong", "sencha", "mate")
        sim.together(table("teas").scan)

    @pytest.mark.dynamodb
    def test_next(self):
        check("oolong")

@mock_dynamodb
def test_next():
    check()
"""


@pytest.mark.slow
def test_a_test_adds_seeds_and_each_note_appears_once(tmp_path):
    files = {
        "pytest.ini": "[pytest]\ndynamodb_types = until=N\ndynamodb_tables =\n t.json\n teas.csv\n farms.csv\n teas=none.csv",
        "t.json": json.dumps([TABLE | {"TableName": name} for name in ("teas", "farms")]),
        "teas.csv": "id,color\nassam,black\n",
        "farms.csv": f"id,until\nhill,9000000000\nvale,{int(time.time()) - 86_400}\n",
        "more.csv": "id,color\nsencha,green\nassam,red\n",
        "last.csv": "id\nmate\n",
        "none.csv": "id\n",
        "test_teas.py": TESTS,
    }
    write(tmp_path, files)
    output = pytest_run(tmp_path, "--tb=short", "-s")
    assert "9 passed" in output, output
    assert output.count("trinamo: ") == 2, output
    assert "none.csv has no items\ntrinamo: table farms: TTL deletes 1 of the items" in output


@pytest.mark.parametrize(
    "text", ["t.yaml seeds/a.csv", "t.yaml,b=seeds/a.csv", "b=seeds/a.csv, t.yaml", "t.yaml t.yaml"]
)
def test_two_files_in_one_entry_of_the_settings_get_a_remedy(tmp_path, text):
    write(tmp_path, {"t.yaml": "", "seeds/a.csv": "", "seeds t.yaml": ""})
    with pytest.raises(ValueError, match="its own line"):
        resolved(text, tmp_path)
    assert resolved("seeds t.yaml", tmp_path) == tmp_path / "seeds t.yaml"


UNDER_RUN = """
import boto3, pytest
from tables import ids

@pytest.mark.dynamodb(tables=["teas.csv"])
def test_seed():
    assert ids(boto3.client("dynamodb"), "teas") == ["mate"]
"""


@pytest.mark.slow
def test_a_seed_for_a_table_of_trinamo_run_gets_a_remedy_that_works(tmp_path):
    template = json.dumps([TABLE | {"TableName": "teas"}])
    write(tmp_path, {"t.json": template, "teas.csv": "id\nmate\n", "test_teas.py": UNDER_RUN})
    run = "-m", "trinamo.cli.main", "run", "--init=t.json", "--", sys.executable, "-m", "pytest"
    assert "give it in dynamodb_tables" in python_run(tmp_path, *run)
    assert "1 passed" in python_run(tmp_path, *run, "-o", "dynamodb_tables=t.json")
