"""A pasted `repeat` or `replay` command shows its finding again, and has no secret."""

import os
import re
import shlex
import subprocess
import sys

import pytest

from testing.fresh_project import python_run, write
from trinamo.bugs.sources.commands import run_command
from trinamo.bugs.sources.redaction import without_secrets

TEMPLATE = """
Parameters: {Stage: {Type: String}, DbPassword: {Type: String, Default: none}}
Resources: {Jars: {Type: AWS::Serverless::SimpleTable, Properties: {TableName: !Sub "jars-${Stage}"}}}
"""
APP = """
import boto3
def jars():
    return boto3.resource("dynamodb", "us-east-1").Table("jars-blue")
def coins():
    return jars().get_item(Key={"id": "a"}, ConsistentRead=True)["Item"]["coins"]
def tip():
    jars().put_item(Item={"id": "a", "coins": coins() + 1})
def tip_and_save():
    tip()
    with open("receipts.txt", "w") as file:
        file.write("thanks")
"""
CONFTEST = """
def pytest_addoption(parser):
    parser.addoption("--open", action="store_true")
    parser.addoption("--city")
    parser.addoption("--loud", action="count")
"""
WITH_OPTIONS = """
import app, pytest
from trinamo.testing import simulate
@pytest.fixture(autouse=True)
def options(pytestconfig):
    assert (pytestconfig.option.open, pytestconfig.option.city) == (True, "San Jose")
def test_tip():
    app.jars().put_item(Item={"id": "a", "coins": 0})
    app.tip_and_save()
@simulate
def test_two_tips(sim):
    app.jars().put_item(Item={"id": "a", "coins": 0})
    sim.together(app.tip, app.tip)
    assert app.coins() == 2
"""
IN_STEPS = """
import app
def test_new_jar():
    app.jars().put_item(Item={"id": "a", "coins": 0})
def test_tip():
    app.tip()
"""
PROGRAMS = {
    # Like the script, this does not import from the working directory.
    "pytest": ("-P", "-c", "import pytest; pytest.main()"),
    "trinamo": ("-m", "trinamo.cli.main"),
}


def paste(folder, output, label):
    [command] = set(re.findall(rf"{label}: +(.*)", output))
    assert "sesame" not in command
    words = subprocess.check_output(["sh", "-c", rf"printf '%s\0' {command}"], text=True)
    program, *arguments = words.split("\0")[:-1]
    return python_run(folder, *PROGRAMS[program], *arguments, PYTHONPATH=str(folder / ".guard"))


def confirmed(output):
    return re.findall(r"^(\S+): confirmed: .*\[(\w+)\]$", output, re.MULTILINE)


@pytest.mark.slow
def test_the_commands_of_pytest_keep_its_settings(tmp_path):
    files = {"app.py": APP, "tests/conftest.py": CONFTEST, "tests/test_app.py": WITH_OPTIONS}
    write(tmp_path, files | {"my tables.yaml": TEMPLATE, "receipts.txt": ""})
    tables = "-o", "dynamodb_tables=my tables.yaml", "-o", "dynamodb_parameters=Stage=blue\nDbPassword=sesame"
    chaos = "--dynamodb-chaos-only=race", "--dynamodb-chaos-allow-effects"
    own = "--open", "--loud", "--city", "San Jose"
    output = python_run(tmp_path, "-m", "pytest", "tests", *tables, *chaos, *own)
    assert confirmed(output) == [("app.py:8", "race")], output
    assert confirmed(again := paste(tmp_path, output, "repeat")) == confirmed(output), again
    again = paste(tmp_path, output, "replay")
    assert ("the replay failed" in again, "Decimal('1') == 2" in again) == (True, True), again


@pytest.mark.slow
def test_a_command_keeps_the_server_of_trinamo_run_and_the_data_of_earlier_tests(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", os.path.dirname(sys.executable), prepend=os.pathsep)
    write(tmp_path, {"app.py": APP, "test_app.py": IN_STEPS, "jars.yaml": TEMPLATE})
    flags = "--init=jars.yaml", "--parameter", "Stage=blue", "--parameter=DbPassword=sesame"
    command = "pytest", "--dynamodb-chaos-only=race"
    output = python_run(tmp_path, *PROGRAMS["trinamo"], "run", *flags, "--", *command)
    assert confirmed(output) == [("app.py:8", "race")], output
    assert confirmed(again := paste(tmp_path, output, "repeat")) == confirmed(output), again


def test_trinamo_run_keeps_neither_its_token_nor_its_reports(monkeypatch):
    line = "trinamo run --control-token sesame --html=a.html --chaos-allow-effects --init t.yaml -- make"
    monkeypatch.setattr(sys, "argv", line.split())
    expected = "trinamo run --chaos-allow-effects --init t.yaml --chaos-only race -- make"
    assert run_command(["make"], "race", [""]) == expected


@pytest.mark.parametrize(
    "line",
    [
        "-o dynamodb_endpoint=http://sesame:sesame@localhost:1/a",
        "-o 'dynamodb_parameters=ApiKey=sesame\nStage=blue\nDbPass=sesame'",
        "--trigger 'jars=http://localhost:1/?token=sesame&a=b'",
        "--init RefreshToken=a.csv --init=ApiKey=b.json --types pass=BOOL --function RotateSecret=app.rotate",
        "--trigger 'Token=http://sesame:sesame@localhost:1/?token=sesame'",
        "-o 'dynamodb_tables=t.yaml\nRefreshToken=a.csv' -o dynamodb_types=pass=BOOL",
        "sh -c 'NPM_TOKEN=sesame npm test'",
        "mvn -Ddb.password=sesame --client-secret sesame test",
        "--parameter TokenTable=tokens --parameter HashKey=id AUTH_BYPASS=1 --no-token 'a.py::test[token=a]'",
    ],
)
def test_only_secrets_are_replaced(line):
    assert without_secrets(shlex.split(line)) == shlex.split(line.replace("sesame", "REDACTED"))


ONE_TEST = IN_STEPS.replace("def test_tip():\n", "")
LISTS = """
import pytest
def pytest_addoption(parser):
    parser.addoption("--cities", nargs="+")
    parser.addoption("--hours", nargs=2)
    parser.addoption("--api-key", nargs="*")
@pytest.fixture(autouse=True)
def options(pytestconfig):
    assert (pytestconfig.option.cities, pytestconfig.option.hours) == (["Oslo", "San Jose"], ["-1", "9"])
"""


@pytest.mark.slow
def test_an_option_keeps_all_its_values_but_no_secret(tmp_path):
    write(tmp_path, {"t.yaml": TEMPLATE, "app.py": APP, "conftest.py": LISTS, "test_jars.py": ONE_TEST})
    settings = "--dynamodb-chaos", "-o", "dynamodb_tables=t.yaml", "-o", "dynamodb_parameters=Stage=blue"
    lists = "--cities", "Oslo", "San Jose", "--api-key", "sesame1", "sesame2", "--hours", "-1", "9"
    first = python_run(tmp_path, "-m", "pytest", *settings, *lists, "test_jars.py")
    assert confirmed(paste(tmp_path, first, "repeat")) == confirmed(first) != []
    assert " 9 test_jars.py" not in first
