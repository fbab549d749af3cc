"""No error or note about a template has the value of a `NoEcho` parameter."""

import json
import sys
import traceback
from pathlib import Path

import pytest

from bugs.findings.test_commands import PROGRAMS
from server.test_initial_changes import stream, tags, template
from testing.fresh_project import python_run
from trinamo.cli.main import run
from trinamo.cli.serve.initial import read_init
from trinamo.templates.deployment import read_deployment
from trinamo.templates.policy_files import describe_principal
from trinamo.testing import cluster_in_thread
from trinamo.testing.clusters.loading import read_tables

REF = {"Ref": "Phrase"}
FILE = Path("t.json")
SOURCE = {"Stream": {"Fn::GetAtt": "Tab.StreamArn"}, "StartingPosition": "LATEST"}
EVENTS = {"E": {"Type": "DynamoDB", "Properties": SOURCE}}


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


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
    write("open\\sesame", others=function(Timeout=REF, Events=EVENTS))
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


def test_a_later_note_or_command_keeps_the_same_word(capsys):
    write("millet", **tags(phrase=REF))
    read_tables([FILE], {}, shared=True)
    read_tables([template(TableClass=missing("millet"))], {}, shared=True)
    assert "has no millet, table" in capsys.readouterr().err
    assert run(["millet"]) != 0
    assert "millet" in capsys.readouterr().err


def test_a_part_that_the_deployment_check_skips_lacks_the_value(tmp_path):
    write(TableName=missing())
    assert "has no REDACTED, table" in read_deployment(tmp_path, [str(FILE)]).skipped[0]


def output_of_run(folder, *flags):
    return python_run(
        folder, *PROGRAMS["trinamo"], "run", "--init=t.json", *flags, "--", sys.executable, "-V"
    )


@pytest.mark.slow
def test_the_value_of_a_handler_does_not_change_the_lines_about_tables(tmp_path):
    handler = function(CodeUri=".", Events=EVENTS, Environment={"Variables": {"PHRASE": REF}})
    write("blue", TableName="jars-blue", others=handler, **stream("NEW_IMAGE"))
    Path("a.py").write_text("def b(event, context): pass", encoding="utf-8")
    assert "created table jars-blue" in output_of_run(tmp_path, "--function=F")


@pytest.mark.slow
def test_the_lines_about_a_stored_table_lack_the_value(tmp_path, monkeypatch):
    monkeypatch.setenv("JARS", "other")
    write(TableName=REF, others=function(Environment={"Variables": {"JARS": {"Ref": "Tab"}}}))
    output = output_of_run(tmp_path, "--data=data")
    write(TableName=REF, **tags(phrase=REF))
    output += output_of_run(tmp_path, "--data=data")
    assert all(each in output for each in ("created table REDACTED", "gives it REDACTED", "differs")), output
    assert "sesame" not in output


@pytest.mark.slow
def test_a_note_about_seeds_lacks_the_value(capsys):
    write(TableName=REF)
    [table] = read_tables([FILE], {}, shared=True)
    names = [each["AttributeName"] for each in table.creation["KeySchema"]]
    Path("sesame.csv").write_text(",".join(names) + 2 * f"\n{','.join('1' * len(names))}", encoding="utf-8")
    with cluster_in_thread(nodes=1) as cluster:
        cluster.load(FILE, "sesame.csv")
        cluster.load(FILE, "sesame.csv")
    output = capsys.readouterr().err
    assert "table REDACTED already exists" in output
    assert "sesame" not in output


@pytest.mark.slow
def test_the_traceback_of_pytest_lacks_the_value():
    write(TableName=missing())
    with pytest.raises(ValueError, match="REDACTED") as raised:
        read_tables([FILE], {}, shared=False)
    last = raised.getrepr(funcargs=True).reprtraceback.reprentries[-1]
    assert "sesame" not in str(last.reprfuncargs.args)
