"""Tests take the seeds that `--init` takes."""

import gzip
import json
from pathlib import Path

import pytest

from testing.fresh_project import pytest_run, write
from trinamo.testing import cluster_in_thread
from trinamo.testing.clusters.running import RunningCluster

TEMPLATE = "Resources: {Teas: {Type: AWS::Serverless::SimpleTable, Properties: {TableName: teas}}}"
CSV = "id,grams\nassam,50\n"
ASSAM = {"id": {"S": "assam"}, "grams": {"N": "50"}}


@pytest.fixture(scope="module")
def shared():
    with cluster_in_thread(nodes=1) as running:
        yield running


@pytest.fixture
def cluster(shared, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(tmp_path, {"stack.yaml": TEMPLATE, "teas.csv": CSV, "a.json": '[{"id": "assam", "grams": 50}]'})
    shared.reset()
    return shared


@pytest.mark.parametrize("seed", [Path("teas.csv"), "teas=a.json", "teas=a=b.csv.gz"])
def test_load_takes_a_seed(cluster, seed):
    Path("a=b.csv.gz").write_bytes(gzip.compress(CSV.encode()))
    cluster.load(seed, "stack.yaml", types={"grams": "N"})
    assert cluster.request("Scan", {"TableName": "teas"})["Items"] == [ASSAM]


@pytest.mark.parametrize("path", [".", "teas=a.json", "stack.csv"])
def test_a_folder_and_a_template_with_the_name_of_a_seed_are_no_seeds(cluster, path):
    if path != ".":
        Path(path).write_text(json.dumps({"Teas": {"Type": "AWS::Serverless::SimpleTable"}}))
    cluster.load(path)
    [name] = cluster.request("ListTables", {})["TableNames"]
    assert cluster.request("Scan", {"TableName": name})["Items"] == []


@pytest.mark.parametrize(
    ("files", "types", "error"),
    [
        (["teas.csv"], None, "give its template in the same list"),
        (["stack.yaml", "tea=a.json"], None, "name one of teas with TABLE=a.json"),
        (["stack.yaml", "a.json"], None, "give it as TABLE=FILE"),
        (["stack.yaml", "teas=b.json"], None, "^b.json: No such file"),
        (["stack.yaml", "teas=stack.yaml"], None, "TABLE=FILE needs a .csv"),
        (["stack.yaml", "teas.csv"], {"grams": int}, "types must give each column one of B, "),
        (["stack.yaml", "teas.csv"], "grams=N", "types must give"),
    ],
)
def test_a_wrong_seed_is_explained_without_flags(cluster, files, types, error):
    with pytest.raises(ValueError, match=error) as caught:
        cluster.load(*files, types=types)
    assert "--" not in str(caught.value)


def test_the_note_on_types_names_the_keyword_and_the_setting(cluster, capsys):
    cluster.load("stack.yaml", "teas.csv")
    assert "add types={'grams': 'N'}, or grams=N in dynamodb_types" in capsys.readouterr().err


@pytest.mark.parametrize("is_server", [False, True])
def test_a_seed_that_is_not_loaded_is_named(cluster, capsys, is_server):
    target = RunningCluster(cluster.url, "000000000000", "us-east-1") if is_server else cluster
    target.load("stack.yaml")
    target.load("stack.yaml")
    assert capsys.readouterr().err == ""
    target.load("stack.yaml", "teas=a.json")
    assert "table teas already exists, so the items of a.json were not loaded" in capsys.readouterr().err


def test_declared_items_that_are_not_loaded_are_named(cluster, capsys):
    Path("puts.json").write_text(json.dumps({"teas": [{"PutRequest": {"Item": ASSAM}}]}))
    cluster.load("stack.yaml", "puts.json")
    assert capsys.readouterr().err == ""
    cluster.load("stack.yaml", "puts.json")
    assert "table teas already exists, so the items of puts.json were not loaded" in capsys.readouterr().err


def test_a_rejected_item_names_its_seed(cluster):
    index = {"IndexName": "by-farm", "Projection": {"ProjectionType": "ALL"}}
    table = {
        "TableName": "teas",
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": each, "AttributeType": "S"} for each in ("id", "farm")],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "GlobalSecondaryIndexes": [index | {"KeySchema": [{"AttributeName": "farm", "KeyType": "HASH"}]}],
    }
    Path("a.json").write_text('[{"id": "assam", "farm": null}]')
    with pytest.raises(ValueError, match=r"^a\.json:1, item 1: the key farm is of type NULL"):
        cluster.load(table, "teas=a.json")


SETTINGS = """[pytest]
dynamodb_tables =
  stage=test.json
  teas=seeds/first.csv
dynamodb_types = grams=N
"""
TESTS = """
import os, pathlib, boto3, pytest
from trinamo.testing import mock_dynamodb, simulate

root = pathlib.Path.cwd()
(root / "late.json").rename("stage=test.json")
OWN = [root / "stack.yaml", f"teas={root / 'seeds/own.csv'}"]

@pytest.fixture(scope="module", autouse=True)
def elsewhere():
    os.chdir("seeds")

def take():
    key = {"id": {"S": "assam"}}
    return boto3.client("dynamodb").delete_item(TableName="teas", Key=key, ReturnValues="ALL_OLD")["Attributes"]["grams"]

def test_first():
    assert take() == {"N": "50"}

def test_second():
    assert take() == {"N": "50"}
    (root / "seeds/first.csv").write_text("id,grams\\nassam,125\\n")

def test_edited():
    assert take() == {"N": "125"}

@pytest.mark.dynamodb(tables=OWN)
def test_types_of_the_settings():
    assert take() == {"N": "7"}

@pytest.mark.dynamodb(tables=OWN, types={"grams": "S"})
def test_marker():
    assert take() == {"S": "7"}

@mock_dynamodb(tables=OWN, types={"teas.grams": "S"})
def test_mock():
    assert take() == {"S": "7"}

@simulate(runs=1)
def test_simulated(sim):
    assert take() == {"N": "125"}
    sim.together(lambda: boto3.client("dynamodb").scan(TableName="teas"))
"""


@pytest.mark.slow
def test_each_test_begins_with_the_present_seeds(tmp_path):
    late = json.dumps({"teas": {"Type": "AWS::Serverless::SimpleTable"}})
    write(tmp_path, {"seeds/first.csv": CSV, "seeds/own.csv": "id,grams\nassam,7\n", "late.json": late})
    write(tmp_path, {"pytest.ini": SETTINGS, "stack.yaml": TEMPLATE, "test_teas.py": TESTS})
    output = pytest_run(tmp_path, "--tb=short")
    assert "7 passed" in output, output


@pytest.mark.slow
def test_a_run_without_seeds_imports_no_reader(tmp_path):
    test = "import sys\ndef test(): assert 'trinamo.item_files' not in sys.modules"
    write(tmp_path, {"stack.yaml": TEMPLATE, "test_teas.py": test})
    assert "1 passed" in pytest_run(tmp_path, "-o", "dynamodb_tables=stack.yaml")
