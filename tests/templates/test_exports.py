"""The stacks of a directory import each other's exports."""

import pytest

from templates.declaring import Project, resource, triggers_of
from trinamo.templates.environments import table_variables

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


def test_cdk_stacks_for_several_stages_share_an_unnamed_table(tmp_path):
    stacks = {f"{name}.template.json": {"Resources": {"Books": resource(None)}} for name in ("Dev", "Prod")}
    initial = Project(tmp_path, {"manifest.json": {}, **stacks}).read(".")
    assert [table.name for table in initial.tables] == ["Books"]
    [note] = initial.notes
    assert "table Books is taken from" in note


def test_an_export_may_depend_on_another_export(tmp_path):
    first = exporting({"Ref": "Books"}, Export={"Name": "first"})
    second = exporting({"Ref": "Books"}, {"Fn::Join": ["-", [{"Fn::ImportValue": "first"}, "old"]]})
    project = Project(tmp_path, {"a.json": COPY, "b.json": second, "c.json": first})
    assert project.names(".") == ["books-old-copy", "books-old", "books"]


def test_an_exported_table_may_be_named_after_its_stack(tmp_path):
    exporter = exporting({"Ref": "Books"}, {"Fn::Sub": "${AWS::StackName}-books"})
    project = Project(tmp_path, {"a.json": COPY, "b.json": exporter})
    assert project.names(".") == ["stack-books-copy", "stack-books"]
