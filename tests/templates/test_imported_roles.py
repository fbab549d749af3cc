"""The roles and values that a function imports from another stack."""

import pytest

from templates.declaring import Project
from trinamo.templates.policy_files import describe_principal

IMPORT = {"Fn::ImportValue": "shared"}
ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/"
CONDITIONS = {
    "Parameters": {"Stage": {"Type": "String"}},
    "Conditions": {
        "Yes": {"Fn::Equals": [1, 1]},
        "No": {"Fn::Equals": [1, 2]},
        "Open": {"Fn::Equals": [{"Ref": "Stage"}, "prod"]},
    },
}


def policy(table):
    arn = {"Fn::Join": ["", [ARN, table]]}
    return {"Statement": [{"Effect": "Allow", "Action": "dynamodb:Scan", "Resource": arn}]}


def role(table):
    return {"Type": "AWS::IAM::Role", "Properties": {"Policies": [{"PolicyDocument": policy(table)}]}}


def function(**properties):
    return {"Type": "AWS::Serverless::Function", "Properties": properties}


def exporting(*outputs, **resources):
    written = {
        f"Output{number}": {"Value": value, "Condition": condition, "Export": {"Name": "shared"}}
        for number, (value, condition) in enumerate(outputs)
    }
    return {**CONDITIONS, "Resources": resources, "Outputs": written}


def allowed(directory, *stacks):
    Project(directory, {f"{number}.json": each for number, each in enumerate(stacks)})
    documents = describe_principal(directory, role="Lend")["policy"]
    return [each["Statement"][0]["Resource"][0].removeprefix(ARN) for each in documents]


@pytest.mark.parametrize(("first", "second"), [("Yes", "No"), ("Yes", "Open"), ("Open", "No")])
def test_the_conditions_of_outputs_decide_what_a_policy_imports(tmp_path, capsys, first, second):
    exporter = exporting(("books", first), ("maps", second))
    assert allowed(tmp_path, {"Resources": {"Lend": role(IMPORT)}}, exporter) == ["books"]
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize("table", [IMPORT, "maps"])
def test_an_export_with_several_values_gets_a_note_if_the_role_uses_it(tmp_path, capsys, table):
    exporters = exporting(("books", "Yes")), exporting(("maps", "Yes"))
    assert allowed(tmp_path, {"Resources": {"Lend": role(table)}}, *exporters) == ["maps"]
    assert ("shared has several values, and maps is used" in capsys.readouterr().err) == (table == IMPORT)


ROLE_ARN = {"Fn::GetAtt": "AppRole.Arn"}
LOCAL = {"AppRole": role("local")}
IMPORTERS = {
    "sam": {"Resources": LOCAL | {"Lend": function(Role=IMPORT)}},
    "service": {"service": "s", "functions": {"Lend": {"role": IMPORT}}, "resources": {"Resources": LOCAL}},
}
EXPORTERS = {
    "declared": exporting((ROLE_ARN, "Yes"), AppRole=role("books")),
    "implicit": exporting((ROLE_ARN, "Yes"), App=function(Policies=policy("books"))),
    "open condition": exporting((ROLE_ARN, "Open"), AppRole=role("books")),
}


@pytest.mark.slow
@pytest.mark.parametrize("importer", IMPORTERS)
@pytest.mark.parametrize("exporter", EXPORTERS)
def test_an_imported_role_is_not_the_local_role_with_its_id(tmp_path, importer, exporter):
    assert allowed(tmp_path, IMPORTERS[importer], EXPORTERS[exporter]) == ["books"]


@pytest.mark.parametrize(
    "resources", [{"AppRole": role("books") | {"Condition": "No"}}, {"App": function(Role=ARN)}]
)
def test_an_imported_role_that_is_not_created_is_an_error(tmp_path, resources):
    with pytest.raises(ValueError, match=r"1\.json creates no role AppRole"):
        allowed(tmp_path, IMPORTERS["sam"], exporting((ROLE_ARN, "Yes"), **resources))


def test_the_only_output_of_an_export_counts_although_its_condition_is_false(tmp_path):
    assert allowed(tmp_path, {"Resources": {"Lend": role(IMPORT)}}, exporting(("books", "No"))) == ["books"]
