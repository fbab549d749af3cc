"""Trinamo works with the lowest versions of its dependencies that `pyproject.toml` allows."""

import os
import subprocess
import sys
import tomllib
import venv
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from own_settings import neutral_environment

ROOT = Path(__file__).resolve().parents[2]
SOURCES = [ROOT / folder for folder in ("actors", "client", "runtime", "tools")]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
DEPENDENCIES = [Requirement(each) for each in PROJECT["dependencies"]]
OF_THE_USER = ["pytest==7.4.4", "boto3==1.28.0", "moto[dynamodb]==4.2.14"]
SECONDS_MAX = 600

TESTS = """
import boto3, moto
from trinamo.testing import mock_dynamodb

def use_table():
    table = boto3.resource("dynamodb", "us-east-1").create_table(
        TableName="orders", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
    table.put_item(Item={"id": "a"})
    assert table.scan()["Items"] == [{"id": "a"}]

def test_fixture(dynamodb_cluster):
    use_table()
    assert dynamodb_cluster.request("ListTables", {})["TableNames"] == ["orders"]

@moto.mock_s3
@mock_dynamodb
def test_beside_moto():
    boto3.client("s3", "us-east-1").create_bucket(Bucket="invoices")
    use_table()
    db = boto3.client("dynamodb", "us-east-1")
    db.update_continuous_backups(TableName="orders", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
    arn = db.describe_table(TableName="orders")["Table"]["TableArn"]
    db.export_table_to_point_in_time(TableArn=arn, S3Bucket="invoices")
    assert db.list_exports()["ExportSummaries"][0]["ExportStatus"] == "COMPLETED"

def test_help_of_every_command(capsys):
    from trinamo.cli.main import run, trinamo
    for name in trinamo.list_commands(None):
        assert run([name, "--help"]) == 0
    assert "The number of nodes in a new cluster. [default: 3]" in " ".join(capsys.readouterr().out.split())
    assert run(["no-such-command"]) == 2

def test_every_module():  # attrs 23.2 evaluates the annotations of fields, so a forward reference needs quotes
    import importlib, pathlib, trinamo
    for root in map(pathlib.Path, trinamo.__path__):
        for path in root.rglob("*.py"):
            name = ".".join(path.relative_to(root.parent).with_suffix("").parts).removesuffix(".__init__")
            try:
                importlib.import_module(name.removesuffix(".__main__"))
            except ModuleNotFoundError as error:  # of an optional library
                assert not error.name.startswith("trinamo")

def test_logging(capsys):
    from trinamo.base.log import Logger
    Logger("trinamo.test").bind(node="n1").error("task failed", exc_info=KeyError("cause"))
    assert "KeyError: 'cause'" in capsys.readouterr().out
"""
MOTO_TEST = """
import boto3, moto, pytest

@pytest.mark.parametrize("run", [1, 2])
@moto.mock_dynamodb
def test_switched(run):
    db = boto3.client("dynamodb", "us-east-1")
    db.create_table(
        TableName="orders", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
    assert not moto.dynamodb.models.dynamodb_backends["123456789012"]["us-east-1"].tables
"""
TEMPLATES = {
    "orders.yaml": """
Resources:
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: orders
      BillingMode: PAY_PER_REQUEST
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
""",
    "users.tf": """
resource "aws_dynamodb_table" "users" {
  name         = "users"
  billing_mode = "PAY_PER_REQUEST"
  hash_key     = "id"
  attribute {
    name = "id"
    type = "S"
  }
}
""",
}


def lowest(requirement):
    (version,) = (each.version for each in requirement.specifier if each.operator == ">=")
    return f"{requirement.name}=={version}" + (f"; {requirement.marker}" if requirement.marker else "")


def run(*command, folder):
    ended = subprocess.run(
        command, cwd=folder, env=environment(), capture_output=True, text=True, timeout=SECONDS_MAX
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr
    return ended.stdout


def environment():
    kept = neutral_environment("PYTHON")
    return kept | {"PYTHONPATH": os.pathsep.join(map(str, SOURCES)), "AWS_EC2_METADATA_DISABLED": "true"}


@pytest.mark.parametrize(
    ("name", "version"), [("attrs", "23.2.0"), ("click", "8.1.7"), ("structlog", "24.1.0")]
)
def test_versions_that_projects_often_pin_are_allowed(name, version):
    (requirement,) = (each for each in DEPENDENCIES if each.name == name)
    assert version in requirement.specifier


@pytest.mark.soak
@pytest.mark.network
def test_the_plugin_the_server_and_the_commands_run_with_the_lowest_versions(tmp_path):
    venv.create(tmp_path / "venv")
    python, project = tmp_path / "venv" / "bin" / "python", tmp_path / "project"
    project.mkdir()
    for name, text in (TEMPLATES | {"test_orders.py": TESTS}).items():
        (project / name).write_text(text)
    pip = sys.executable, "-m", "pip", "--python", python
    run(*pip, "install", "--quiet", "--no-compile", *map(lowest, DEPENDENCIES), *OF_THE_USER, folder=project)

    printed = run(
        python, "-m", "pytest", "-q", "-p", "trinamo.testing.plugin", "--dynamodb-usage", folder=project
    )
    assert "5 passed" in printed
    assert "test_orders.py::test_fixture" in printed
    (tmp_path / "test_moto.py").write_text(MOTO_TEST)
    switched = "-p", "trinamo.testing.plugin", "--trinamo", "test_moto.py"
    assert "2 passed" in run(python, "-m", "pytest", "-q", *switched, folder=tmp_path)

    trinamo = python, "-m", "trinamo.cli.main"
    serve = [*trinamo, "dev", "--port", "0", "--data", "data", "--init", "orders.yaml", "--init", "users.tf"]
    with subprocess.Popen(serve, cwd=project, env=environment(), stdout=subprocess.PIPE, text=True) as server:
        try:
            url = server.stdout.readline().split()[2]
            run(*trinamo, "item", "put", "users", '{"id": "ada"}', "--url", url, folder=project)
            assert "ada" in run(*trinamo, "scan", "users", "--url", url, folder=project)
            assert "users" in run(*trinamo, "usage", "--url", url, folder=project)
        finally:
            server.terminate()
    assert server.returncode == 0
