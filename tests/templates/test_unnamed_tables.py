"""Unnamed tables of different stacks are different tables, although they have one logical ID."""

import pytest

from templates.declaring import KEYED, Project, resource, triggers_of
from trinamo.templates import Given
from trinamo.templates.environments import table_variables
from trinamo.templates.initial_data import read_initial
from trinamo.templates.policy_files import describe_principal

BY_TITLE = {
    "AttributeDefinitions": [{"AttributeName": "title", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "title", "KeyType": "HASH"}],
}


def stack(**properties):
    events = {
        "Changes": {
            "Type": "DynamoDB",
            "Properties": {"Stream": {"Fn::GetAtt": "Main.StreamArn"}, "StartingPosition": "LATEST"},
        }
    }
    function = {
        "Policies": [{"DynamoDBReadPolicy": {"TableName": {"Ref": "Main"}}}],
        "Environment": {"Variables": {"TABLE": {"Ref": "Main"}}},
        "Events": events,
    }
    table = resource(None, StreamSpecification={"StreamViewType": "KEYS_ONLY"}, **properties)
    return {
        "Resources": {"Main": table, "Count": {"Type": "AWS::Serverless::Function", "Properties": function}}
    }


def assembly(regions=None, **stacks):
    artifacts = {
        name: {
            "environment": f"aws://unknown-account/{(regions or {}).get(name, 'unknown-region')}",
            "properties": {"templateFile": f"{name}.template.json"},
        }
        for name in stacks
    }
    files = {"manifest.json": {"artifacts": artifacts}} | {
        f"{name}.template.json": each for name, each in stacks.items()
    }
    return {f"cdk.out/{name}": each for name, each in files.items()}


def keys(initial):
    return {table.name: table.creation["KeySchema"][0]["AttributeName"] for table in initial.tables}


def test_the_second_stack_gets_its_own_table_with_its_trigger_and_its_role(tmp_path):
    initial = Project(tmp_path, assembly(Books=stack(), Maps=stack(**BY_TITLE))).read(".")
    assert keys(initial) == {"Main": "isbn", "Maps-Main": "title"}
    assert [table for table, _, _ in triggers_of(initial)] == ["Main", "Maps-Main"]
    assert table_variables(initial.environments, initial.tables) == {"TABLE": ["Main", "Maps-Main"]}
    assert initial.notes == [
        "cdk.out/Maps.template.json:3: this unnamed table is named Maps-Main, because cdk.out/Books.template.json:3 has a table Main"
    ]
    assert "table/Maps-Main" in str(describe_principal(tmp_path, role="Maps/Count"))
    assert "table/Main" in str(describe_principal(tmp_path, role="Books/Count"))


def test_a_variable_keeps_the_table_of_the_first_stage(tmp_path):
    initial = Project(tmp_path, assembly(Dev=stack(), Prod=stack())).read(".")
    assert list(keys(initial)) == ["Main", "Prod-Main"]
    assert table_variables(initial.environments, initial.tables) == {"TABLE": ["Main"]}


def test_an_export_has_the_new_name(tmp_path):
    exporter = stack() | {"Outputs": {"Name": {"Value": {"Ref": "Main"}, "Export": {"Name": "maps"}}}}
    importer = {"Resources": {"Copy": resource({"Fn::Join": ["", [{"Fn::ImportValue": "maps"}, ".copy"]]})}}
    files = assembly(App=importer, Books=stack(), Maps=exporter)
    assert Project(tmp_path, files).names(".") == ["Maps-Main.copy", "Main", "Maps-Main"]


NESTING = {
    "Resources": {"Data": {"Type": "AWS::CloudFormation::Stack", "Properties": {"TemplateURL": "a.json"}}}
}
SERVICE = {"service": "shelves", "resources": {"Resources": {"Main": resource(None)}}}
NAMED = {"Resources": {"Other": resource("Main")}}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "paths", "names"),
    [
        ({"a.json": stack(), "b c.json": stack()}, ["."], ["Main", "b-c-Main"]),
        ({"a.json": stack(), "b.json": SERVICE}, ["b.json", "a.json"], ["Main", "a-Main"]),
        ({"a/app.json": stack(), "b/app.json": stack()}, ["a/app.json", "b"], ["Main", "b-Main"]),
        ({"a.json": stack(), "b.json": stack(), "b.old.json": stack()}, ["."], ["Main", "b-Main", "b2-Main"]),
        ({"a.json": stack(), "b.json": stack()}, [".", "b.json"], ["Main", "b-Main"]),
        (assembly(A=stack(), B=NAMED), ["."], ["A-Main", "Main"]),
        ({"app.json": stack(), **assembly(A=stack(), B=stack())}, ["."], ["Main", "B-Main"]),
    ],
    ids=[
        "directory",
        "files",
        "same file name",
        "same prefix",
        "given twice",
        "named table",
        "template and assembly",
    ],
)
def test_colliding_tables_of_any_templates_get_distinct_names(files, paths, names, tmp_path):
    Project(tmp_path, files)
    assert list(keys(read_initial([tmp_path / each for each in paths], Given({})))) == names


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "paths"),
    [
        ({"a.json": stack(), "main.json": NESTING}, ["."]),
        ({"a.json": stack(), "main.json": NESTING}, ["a.json", "main.json"]),
        ({"a.json": stack()}, ["a.json", "."]),
        ({"app.json": stack(), **assembly(A=stack())}, ["."]),
        ({"app.json": {"TableName": "Main", **KEYED}, **assembly(A=stack())}, ["."]),
        (assembly({"B": "eu-west-1", "C": "eu-west-2"}, A=stack(), B=stack(), C=stack()), ["."]),
    ],
    ids=["nested", "nested and given", "given twice", "generated", "declared before", "Regions"],
)
def test_a_table_without_a_collision_keeps_its_name(files, paths, tmp_path):
    Project(tmp_path, files)
    assert list(keys(read_initial([tmp_path / each for each in paths], Given({})))) == ["Main"]


def test_the_default_region_gets_a_copy_of_each_table(tmp_path):
    files = assembly(dict.fromkeys("AB", "eu-west-1"), A=stack(), B=stack())
    assert {(table.name, table.region) for table in Project(tmp_path, files).read(".").tables} == {
        (name, region) for name in ("Main", "B-Main") for region in ("eu-west-1", None)
    }
