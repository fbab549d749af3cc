"""No error or note about a template has the value of a `NoEcho` parameter."""

import json
import traceback
from pathlib import Path

import pytest

from findings.test_commands import PROGRAMS
from server.test_initial_changes import template
from testing.fresh_project import python_run
from trinamo.cli.main import run
from trinamo.cli.serve.initial import read_init
from trinamo.server.init.no_echo import no_echo_values
from trinamo.templates.policy_files import describe_principal
from trinamo.testing import cluster_in_thread
from trinamo.testing.clusters.loading import read_tables

REF = {"Ref": "Phrase"}
FILE = Path("t.json")


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    no_echo_values.clear()


def write(value="sesame", kind="String", **properties):
    declared = {"Phrase": {"Type": kind, "NoEcho": True, "Default": value}}
    FILE.write_text(json.dumps(template(**properties) | {"Parameters": declared}), encoding="utf-8")


def missing(key=REF):
    return {"Fn::FindInMap": ["Names", key, "table"]}


def function(**properties):
    return {"F": {"Type": "AWS::Serverless::Function", "Properties": {"Handler": "a.b", **properties}}}


@pytest.mark.parametrize(
    ("value", "kind", "key"),
    [
        ("sesame", "String", REF),
        ("open\n  sesame", "String", REF),
        ("a", "String", REF),
        (1, "Number", REF),
        ("open, sesame", "CommaDelimitedList", {"Fn::Select": [1, REF]}),
        ("open:sesame", "String", {"Fn::Select": [1, {"Fn::Split": [":", REF]}]}),
        ("sesame", "String", {"Fn::Base64": REF}),
    ],
)
def test_an_error_and_its_causes_lack_the_value(value, kind, key):
    write(value, kind, TableName=missing(key))
    with pytest.raises(ValueError, match=r"^t.json:1: the mapping Names has no REDACTED, table$") as raised:
        read_tables([FILE], {}, shared=False)
    assert "sesame" not in "".join(traceback.format_exception(raised.value))


def test_a_note_lacks_the_value_and_the_table_has_it(capsys):
    write(TableClass=missing(), Tags=[{"Key": "phrase", "Value": REF}])
    [table] = read_tables([FILE], {"Phrase": "barley"}, shared=True)
    assert table.creation["Tags"] == [{"Key": "phrase", "Value": "barley"}]
    assert "has no REDACTED, table" in capsys.readouterr().err


def test_the_note_about_settings_lacks_the_value(capsys):
    write(TableName=REF)
    settings = '[default.deploy.parameters]\nparameter_overrides = "Phrase=barley"'
    Path("samconfig.toml").write_text(settings, encoding="utf-8")
    read_init([FILE], (), (), (), shared=True)
    assert "table REDACTED in us-east-1: add --parameter Phrase=REDACTED" in capsys.readouterr().err


def test_an_error_of_a_function_lacks_the_value():
    stream = {"Stream": {"Fn::GetAtt": "Tab.StreamArn"}, "StartingPosition": "LATEST"}
    write(
        "open\\sesame", others=function(Timeout=REF, Events={"E": {"Type": "DynamoDB", "Properties": stream}})
    )
    with pytest.raises(ValueError, match="'REDACTED'"):
        read_init([FILE], (), ["F"], (), shared=True)


def test_an_error_of_a_role_lacks_the_value():
    write(others=function(Policies=[{"DynamoDBReadPolicy": {"TableName": missing()}}]))
    with pytest.raises(ValueError, match="has no REDACTED, table"):
        describe_principal(FILE)


@pytest.mark.slow
@pytest.mark.parametrize("flags", [(), ("--processes",)])
def test_an_error_of_an_operation_lacks_the_value(tmp_path, flags):
    write("open  sesame", TableName=REF)
    output = python_run(tmp_path, *PROGRAMS["trinamo"], "dev", "--port=0", "--init=t.json", *flags)
    assert "Value 'REDACTED'" in output
    assert "sesame" not in output


@pytest.mark.slow
def test_an_error_of_a_server_lacks_the_value(capsys):
    write("open sesame", TableName=REF)
    with cluster_in_thread(nodes=1) as cluster:
        assert run(["table", "create", "--like=t.json", f"--endpoint={cluster.url}"]) != 0
    assert "Value 'REDACTED'" in capsys.readouterr().err


@pytest.mark.slow
def test_an_error_about_another_file_keeps_the_same_word():
    write("test", Tags=[{"Key": "phrase", "Value": REF}])
    with cluster_in_thread(nodes=1) as cluster:
        cluster.load(FILE)
        with pytest.raises(ValueError, match=r"^test\.json: "):
            cluster.load("test.json")
        with pytest.raises(ValueError, match="Value 'test table'"):
            cluster.load(template(TableName="test table"))
        write("test", TableName={"Fn::Sub": "${Phrase} table"})
        with pytest.raises(ValueError, match="Value 'REDACTED table'"):
            cluster.load(FILE)
