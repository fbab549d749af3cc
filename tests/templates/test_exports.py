"""Stacks that are read together import each other's exports. Tables, roles and the deployment get the same values."""

import pytest

from templates.declaring import Project, resource, triggers_of
from trinamo.templates import Given
from trinamo.templates.deployment import read_deployment
from trinamo.templates.environments import table_variables
from trinamo.templates.initial_data import read_initial
from trinamo.templates.policy_files import describe_principal

STREAM = {"Fn::GetAtt": ["Books", "StreamArn"]}


def exporting(value, table="books", **output):
    books = resource(table, StreamSpecification={"StreamViewType": "KEYS_ONLY"})
    outputs = {
        "Unknown": {"Value": {"Ref": "Missing"}, "Export": {"Name": {"Fn::Sub": "${AWS::StackName}"}}},
        "Private": {"Value": "private"},
        "Shared": {"Value": value, "Export": {"Name": "shared"}, **output},
    }
    return {
        "Conditions": {"Never": {"Fn::Equals": [1, 2]}},
        "Resources": {"Books": books, "Covers": {"Type": "AWS::S3::Bucket"}},
        "Outputs": outputs,
    }


IMPORT = {"Fn::ImportValue": "shared"}
MAPPING = {"FunctionName": "count", "StartingPosition": "LATEST", "EventSourceArn": IMPORT}
COUNTER = {"Resources": {"Mapping": {"Type": "AWS::Lambda::EventSourceMapping", "Properties": MAPPING}}}
COPY = {"Resources": {"Copy": resource({"Fn::Join": ["-", [IMPORT, "copy"]]})}}


def test_a_function_of_cdk_reads_the_stream_of_another_stack(tmp_path):
    stacks = {"Api.template.json": COUNTER, "Data.template.json": exporting(STREAM)}
    manifest = {"artifacts": {name: {"properties": {"templateFile": name}} for name in stacks}}
    initial = Project(tmp_path, {"manifest.json": manifest, **stacks}).read(".")
    assert [(table, names) for table, names, _ in triggers_of(initial)] == [("books", ("count",))]
    assert initial.notes == []


def test_a_table_is_named_after_an_export_unless_a_parameter_replaces_it(tmp_path):
    project = Project(tmp_path, {"a.json": COPY, "b.json": exporting({"Ref": "Books"})})
    assert project.names(".") == ["books-copy", "books"]
    assert project.names(".", shared="maps") == ["maps-copy", "books"]


def test_a_variable_of_a_function_names_the_table_of_another_stack(tmp_path):
    function = {
        "Type": "AWS::Lambda::Function",
        "Properties": {"Environment": {"Variables": {"TABLE": IMPORT}}},
    }
    stacks = {"a.json": {"Resources": {"Count": function}}, "b.json": exporting({"Ref": "Books"})}
    initial = Project(tmp_path, stacks).read(".")
    assert table_variables(initial.environments, initial.tables) == {"TABLE": ["books"]}


def test_outputs_that_no_table_needs_do_not_reject_a_directory(tmp_path):
    looping = exporting("a", Condition="Loop") | {
        "Conditions": {"Loop": {"Fn::Not": [{"Condition": "Loop"}]}}
    }
    project = Project(tmp_path, {"a.json": COPY, "b.json": looping})
    assert project.names(".", shared="maps") == ["maps-copy", "books"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "others",
    [
        [exporting({"Ref": "Covers"})],
        [exporting({"Ref": "Books"}, Condition="Never")],
        [exporting({"Ref": "Books"}), exporting({"Ref": "Books"}, "maps")],
        [exporting({"Ref": "AWS::StackName"})],
        [exporting({"Fn::GetAtt": ["Books", "TableId"]})],
    ],
    ids=["of another service", "not created", "ambiguous", "the stack's name", "an attribute"],
)
def test_an_export_is_not_guessed(others, tmp_path):
    files = {"a.json": COPY} | {f"b{number}.json": each for number, each in enumerate(others)}
    assert "the export shared is only known on AWS" in Project(tmp_path, files).refusal(".")


def test_an_export_may_depend_on_another_export(tmp_path):
    first = exporting({"Ref": "Books"}, Export={"Name": "first"})
    second = exporting({"Ref": "Books"}, {"Fn::Join": ["-", [{"Fn::ImportValue": "first"}, "old"]]})
    project = Project(tmp_path, {"a.json": COPY, "b.json": second, "c.json": first})
    assert project.names(".") == ["books-old-copy", "books-old", "books"]


def test_an_exported_table_may_be_named_after_its_stack(tmp_path):
    exporter = exporting({"Ref": "Books"}, {"Fn::Sub": "${AWS::StackName}-books"})
    project = Project(tmp_path, {"a.json": COPY, "b.json": exporter})
    assert project.names(".") == ["stack-books-copy", "stack-books"]


ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/"
SCAN = {"Effect": "Allow", "Action": "dynamodb:Scan", "Resource": {"Fn::Join": ["", [ARN, IMPORT]]}}
LEND = {"Policies": [{"Statement": [SCAN]}], "Environment": {"Variables": {"TABLE": IMPORT}}}
IMPORTER = {
    "Resources": COPY["Resources"] | {"Lend": {"Type": "AWS::Serverless::Function", "Properties": LEND}}
}


def stack(name, value, **sections):
    outputs = {"Out": {"Value": value, "Export": {"Name": name}}}
    return {"Resources": {"Covers": {"Type": "AWS::S3::Bucket"}}, "Outputs": outputs, **sections}


def nesting(path, **parameters):
    properties = {"TemplateURL": path, "Parameters": parameters}
    return {"Type": "AWS::CloudFormation::Stack", "Properties": properties}


SHELF = stack("shared", {"Ref": "Shelf"}, Parameters={"Shelf": {"Type": "String", "Default": "unused"}})
NESTED = {"Data": nesting("shelf.json", Shelf="books")}
PROJECTS = {
    "a plain export": (".", {"a.json": IMPORTER, "b.json": stack("shared", "books")}),
    "a chain": (
        ".",
        {
            "a.json": IMPORTER,
            "b.json": stack("shared", {"Fn::ImportValue": "first"}),
            "c.json": stack("first", "books"),
        },
    ),
    "a nested stack of one file": (
        "a.json",
        {
            "a.json": {"Resources": NESTED | {"App": nesting("app.json")}},
            "app.json": IMPORTER,
            "shelf.json": SHELF,
        },
    ),
    "a nested stack beside its parent": (
        ".",
        {"a.json": IMPORTER, "b.json": {"Resources": NESTED}, "shelf.json": SHELF},
    ),
}


def of_tables(path):
    [copy] = read_initial([path], Given({})).tables
    return copy.name.removesuffix("-copy")


def of_role(path):
    return describe_principal(path, role="Lend")["policy"][0]["Statement"][0]["Resource"][0].removeprefix(ARN)


def of_deployed_table(path):
    [copy] = read_deployment(path.parent, [path.name]).tables
    return copy.name.removesuffix("-copy")


def of_deployed_function(path):
    [lend] = read_deployment(path.parent, [path.name]).functions
    return lend.variables["TABLE"]


@pytest.mark.slow
@pytest.mark.parametrize("imported_by", [of_tables, of_role, of_deployed_table, of_deployed_function])
@pytest.mark.parametrize("project", PROJECTS)
def test_all_readers_import_the_same_value(project, imported_by, tmp_path):
    path, files = PROJECTS[project]
    Project(tmp_path, files)
    assert imported_by(tmp_path / path) == "books"


def test_templates_that_are_given_one_by_one_import_from_each_other(tmp_path):
    Project(tmp_path, {"a.json": COPY, "b.json": stack("shared", "books")})
    [copy] = read_initial([tmp_path / "a.json", tmp_path / "b.json"], Given({})).tables
    assert copy.name == "books-copy"


def test_a_second_value_makes_an_export_ambiguous_although_it_needs_another_export(tmp_path):
    late = stack("shared", {"Fn::ImportValue": "first"})
    files = {
        "a.json": COPY,
        "b.json": stack("shared", "books"),
        "c.json": late,
        "d.json": stack("first", "maps"),
    }
    assert "the export shared is only known on AWS" in Project(tmp_path, files).refusal(".")


def test_a_role_follows_a_chain_to_the_export_of_another_service(tmp_path):
    importer = {"Resources": {"Lend": IMPORTER["Resources"]["Lend"]}}
    middle = stack("shared", {"Fn::ImportValue": "first"})
    Project(tmp_path, {"a.json": importer, "b.json": middle, "c.json": stack("first", {"Ref": "Covers"})})
    assert of_role(tmp_path) == "Covers"


def test_exports_that_import_each_other_are_not_known(tmp_path):
    files = {
        "a.json": COPY,
        "b.json": stack("shared", {"Fn::ImportValue": "first"}),
        "c.json": stack("first", IMPORT),
    }
    assert "the export shared is only known on AWS" in Project(tmp_path, files).refusal(".")


@pytest.mark.parametrize("paths", [["."], ["a.json", "b.yaml"]])
def test_a_missing_export_names_the_file_that_could_not_be_read(paths, tmp_path):
    broken = "Resources:\n\tBooks: {Type: AWS::DynamoDB::Table}\n"
    Project(tmp_path, {"a.json": COPY, "a2.json": {"name": "no template"}, "b.yaml": broken})
    with pytest.raises(ValueError, match=r"a\.json:\d+: the export shared .*b\.yaml:2") as raised:
        read_initial([tmp_path / each for each in paths], Given({}))
    assert "a2.json" not in str(raised.value)
