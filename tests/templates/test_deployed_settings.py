"""What AWS deploys also starts here: optional settings whose values only AWS knows, or only an update accepts."""

import json

import pytest

from templates.declaring import KEYED, Project, resource
from trinamo.server.init.unknown import Setting
from trinamo.templates import Given, read_declaration

INDEX = {"IndexName": "again", "KeySchema": KEYED["KeySchema"], "Projection": {"ProjectionType": "ALL"}}
UNITS = {"ReadCapacityUnits": 50, "WriteCapacityUnits": 50}
CUSTOM = {"Type": "Custom::Tuning", "Properties": {"ServiceToken": "arn"}}
ATTRIBUTE = {"Fn::GetAtt": ["Tuning", "Value"]}
UNKNOWNS = {
    "attribute": (ATTRIBUTE, "Tuning.Value"),
    "reference": ({"Ref": "Tuning"}, "Tuning"),
    "substitution": ({"Fn::Sub": "${Tuning.Value}"}, "Tuning.Value"),
    "import": ({"Fn::ImportValue": "tuned"}, "tuned"),
    "joined": ({"Fn::Join": ["", ["{{resolve:ssm:", "tuned", "}}"]]}, "tuned"),
}
OPTIONAL = {
    "DeletionProtectionEnabled": "?",
    "TableClass": "?",
    "OnDemandThroughput": {"MaxReadRequestUnits": "?"},
    "WarmThroughput": {"WriteUnitsPerSecond": "?"},
    "SSESpecification": {"SSEEnabled": "?"},
    "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": "?"},
    "ContributorInsightsSpecification": {"Enabled": True, "Mode": "?"},
}
OF_INDEX = ("OnDemandThroughput", "WarmThroughput", "ContributorInsightsSpecification")


def stack(directory, table, value=ATTRIBUTE):
    """Write a template in which each "?" is this value."""
    text = json.dumps({"Resources": {"Books": table, "Tuning": CUSTOM}}, indent=1)
    return Project(directory, {"t.json": text.replace('"?"', json.dumps(value))})


def global_table(replica=(), **properties):
    replicas = [{"Region": "us-east-1", **dict(replica)}, {"Region": "eu-west-1", **dict(replica)}]
    return resource("books", Replicas=replicas, **properties) | {"Type": "AWS::DynamoDB::GlobalTable"}


def module(directory, body):
    return Project(
        directory, {"main.tf": f'resource "aws_dynamodb_table" "t" {{\nname = "books"\n{body}\nKEYS\n}}'}
    )


def hcl_index(body):
    return (
        f'global_secondary_index {{\nname = "again"\nhash_key = "isbn"\nprojection_type = "ALL"\n{body}\n}}'
    )


def only_table(project):
    initial = project.read()
    [table] = initial.tables
    return table, initial.notes


@pytest.mark.parametrize("unknown", UNKNOWNS)
@pytest.mark.parametrize("name", OPTIONAL)
def test_a_setting_that_only_aws_knows_is_left_out_with_one_note(tmp_path, name, unknown):
    value, parameter = UNKNOWNS[unknown]
    table, [note] = only_table(stack(tmp_path, resource("books", **{name: OPTIONAL[name]}), value))
    assert (table.creation, table.updates) == ({"TableName": "books", **KEYED}, [])
    assert f"--parameter {parameter}=" in note
    assert note.endswith(f"{name} of table books is left out")


@pytest.mark.parametrize("unknown", ["attribute", "import"])
@pytest.mark.parametrize("name", OF_INDEX)
def test_an_index_does_without_such_a_setting(tmp_path, name, unknown):
    written = resource("books", GlobalSecondaryIndexes=[INDEX | {name: OPTIONAL[name]}])
    table, [note] = only_table(stack(tmp_path, written, UNKNOWNS[unknown][0]))
    assert (table.creation["GlobalSecondaryIndexes"], table.updates) == ([INDEX], [])
    assert note.endswith(f"{name} of an index of table books is left out")


def test_an_existing_table_keeps_such_a_setting_and_a_parameter_supplies_it(tmp_path):
    project = stack(tmp_path, resource("books", DeletionProtectionEnabled={"Ref": "Tuning"}))
    [(table, unknown)] = read_declaration(project.main, Given({})).unknown
    assert (table, unknown.setting) == ("books", Setting.PROTECTION)
    assert project.read(Tuning="true").tables[0].creation["DeletionProtectionEnabled"] is True


def test_an_unknown_value_is_also_left_out_in_a_nested_stack_an_import_or_a_service(tmp_path):
    def protected(name, value):
        return {"Resources": {"T": resource(name, DeletionProtectionEnabled=value)}}

    nested = {"TemplateURL": "inner.json", "Parameters": {"On": ATTRIBUTE}}
    files = {
        "outer.json": {
            "Resources": {
                "Tuning": CUSTOM,
                "In": {"Type": "AWS::CloudFormation::Stack", "Properties": nested},
            },
            "Outputs": {"On": {"Value": ATTRIBUTE, "Export": {"Name": "on"}}},
        },
        "inner.json": {"Parameters": {"On": {"Type": "String"}}, **protected("inner", {"Ref": "On"})},
        "other.json": protected("other", {"Fn::ImportValue": "on"}),
        "serverless.json": {
            "service": "shop",
            "resources": [protected("served", ATTRIBUTE), {"Resources": {"Tuning": CUSTOM}}],
            "provider": {"name": "aws"},
        },
    }
    files["serverless.json"]["resources"][0]["Outputs"] = {
        "O": {"Value": ATTRIBUTE, "Export": {"Name": "of"}}
    }
    files["third.json"] = protected("third", {"Fn::ImportValue": "of"})
    tables = Project(tmp_path, files).read(".").tables
    assert {each.name: each.creation.get("DeletionProtectionEnabled") for each in tables} == dict.fromkeys(
        ["inner", "other", "served", "third"]
    )


@pytest.mark.parametrize(
    "written",
    [
        global_table({"TableClass": "?", "DeletionProtectionEnabled": "?"}),
        global_table({"ReadOnDemandThroughputSettings": {"MaxReadRequestUnits": "?"}}),
        global_table(MultiRegionConsistency="?"),
        global_table(WriteOnDemandThroughputSettings={"MaxWriteRequestUnits": "?"}),
        global_table(
            GlobalSecondaryIndexes=[
                INDEX | {"WriteOnDemandThroughputSettings": {"MaxWriteRequestUnits": "?"}}
            ]
        ),
        global_table(
            {
                "GlobalSecondaryIndexes": [
                    {"IndexName": "again", "ContributorInsightsSpecification": {"Enabled": True, "Mode": "?"}}
                ]
            },
            GlobalSecondaryIndexes=[INDEX],
        ),
        global_table(
            {"ReadProvisionedThroughputSettings": {"ReadCapacityUnits": "?"}},
            BillingMode="PROVISIONED",
            WriteProvisionedThroughputSettings={"WriteCapacityAutoScalingSettings": {"MinCapacity": 1}},
        ),
    ],
)
@pytest.mark.parametrize("unknown", ["attribute", "import"])
def test_a_global_table_does_without_such_settings(tmp_path, written, unknown):
    value, parameter = UNKNOWNS[unknown]
    table, notes = only_table(stack(tmp_path, written, value))
    assert len(table.replicas.others) == 1
    assert "Tuning" not in repr((table.updates, table.replicas))
    assert any(f"--parameter {parameter}=" in note and note.endswith(" left out") for note in notes)


@pytest.mark.parametrize(
    "settings",
    [
        {"BillingMode": "?"},
        {"BillingMode": "PROVISIONED", "ProvisionedThroughput": UNITS | {"ReadCapacityUnits": "?"}},
        {"StreamSpecification": {"StreamViewType": "?"}},
        {"TimeToLiveSpecification": {"AttributeName": "due", "Enabled": "?"}},
    ],
)
def test_the_error_for_a_needed_setting_names_its_parameter(tmp_path, settings):
    assert "--parameter Tuning.Value=" in stack(tmp_path, resource("books", **settings)).refusal()


def test_a_stand_in_still_names_an_index_and_chooses_a_branch(tmp_path):
    template = {
        "Conditions": {"Live": {"Fn::Equals": [{"Ref": "AWS::StackName"}, "live"]}},
        "Resources": {
            "Tuning": CUSTOM,
            "Books": resource(
                "books",
                DeletionProtectionEnabled={"Fn::If": ["Live", False, True]},
                GlobalSecondaryIndexes=[INDEX | {"IndexName": ATTRIBUTE}],
            ),
        },
    }
    table, _ = only_table(Project(tmp_path, {"t.json": template}))
    assert table.creation["DeletionProtectionEnabled"] is True
    assert table.creation["GlobalSecondaryIndexes"][0]["IndexName"] == "Tuning.Value"


def test_a_mapping_with_an_unknown_setting_is_left_out(tmp_path):
    settings = {"FunctionName": "f", "StartingPosition": "LATEST", "BatchSize": ATTRIBUTE}
    mapping = {
        "Type": "AWS::Lambda::EventSourceMapping",
        "Properties": {"EventSourceArn": {"Fn::GetAtt": "Books.StreamArn"}, **settings},
    }
    resources = {"Books": resource("books"), "Tuning": CUSTOM, "Mapping": mapping}
    initial = Project(tmp_path, {"t.json": {"Resources": resources}}).read()
    assert initial.triggers == []
    assert "--parameter Tuning.Value=" in initial.notes[0]


LIMITS = {"OnDemandThroughput": {"MaxReadRequestUnits": -1, "MaxWriteRequestUnits": 70}}
NO_LIMITS = {"OnDemandThroughput": {"MaxReadRequestUnits": -1, "MaxWriteRequestUnits": -1}}
LIMITED = {"TableName": "books", **KEYED, **LIMITS, "GlobalSecondaryIndexes": [INDEX | NO_LIMITS]}


def check_limits(project):
    table, notes = only_table(project)
    assert (table.creation["OnDemandThroughput"], notes) == ({"MaxWriteRequestUnits": 70}, [])
    assert table.creation["GlobalSecondaryIndexes"] == [INDEX]


@pytest.mark.parametrize(
    "tree",
    [
        LIMITED,
        {"Table": LIMITED},
        {"Resources": {"T": resource("books", **LIMITS, GlobalSecondaryIndexes=[INDEX | NO_LIMITS])}},
        {
            "Resources": {
                "T": global_table(
                    {"ReadOnDemandThroughputSettings": {"MaxReadRequestUnits": "-1"}},
                    WriteOnDemandThroughputSettings={"MaxWriteRequestUnits": 70},
                    GlobalSecondaryIndexes=[INDEX],
                )
            }
        },
    ],
)
def test_a_removed_limit_is_no_limit(tmp_path, tree):
    check_limits(Project(tmp_path, {"t.json": tree}))


@pytest.mark.slow
def test_a_removed_limit_is_no_limit_in_terraform(tmp_path):
    limits = "on_demand_throughput {\nmax_read_request_units = -1\nmax_write_request_units = %d\n}"
    check_limits(module(tmp_path, f"{limits % 70}\n{hcl_index(limits % -1)}"))


@pytest.mark.slow
@pytest.mark.parametrize("is_separate", [False, True])
def test_an_index_of_terraform_does_without_an_unknown_limit(tmp_path, is_separate):
    limit = "on_demand_throughput {\nmax_read_request_units = data.aws_ssm_parameter.units.value\n}"
    project = module(tmp_path, "" if is_separate else hcl_index(limit))
    separate = f"""
    resource "aws_dynamodb_global_secondary_index" "i" {{
      table_name = "books"
      index_name = "again"
      projection {{ projection_type = "ALL" }}
      key_schema {{
        attribute_name = "isbn"
        attribute_type = "S"
        key_type = "HASH"
      }}
      {limit}
    }}
    """
    Project(tmp_path, {"more.tf": 'data "aws_ssm_parameter" "units" {}\n' + separate * is_separate})
    table, [note] = only_table(project)
    assert table.creation["GlobalSecondaryIndexes"] == [INDEX]
    assert "--parameter data.aws_ssm_parameter.units.value=" in note
    assert note.endswith("is left out")


def test_warm_throughput_that_a_table_has_outgrown_is_a_note(tmp_path):
    outgrown = {
        "ProvisionedThroughput": UNITS,
        "WarmThroughput": {"ReadUnitsPerSecond": 20, "WriteUnitsPerSecond": 90},
    }
    written = resource(
        "books", BillingMode="PROVISIONED", **outgrown, GlobalSecondaryIndexes=[INDEX | outgrown]
    )
    table, notes = only_table(stack(tmp_path, written))
    [index] = table.creation["GlobalSecondaryIndexes"]
    assert table.creation["WarmThroughput"] == index["WarmThroughput"] == {"WriteUnitsPerSecond": 90}
    assert [note.partition(": ")[2] for note in notes] == [
        f"{owner} already has a warm throughput of 50; its lower ReadUnitsPerSecond is left out"
        for owner in ("table books", "index again of table books")
    ]


def test_a_description_may_have_settings_that_are_no_longer_in_effect(tmp_path):
    described = {
        **LIMITED,
        "BillingMode": "PROVISIONED",
        "ProvisionedThroughput": UNITS,
        "StreamSpecification": {"StreamEnabled": False, "StreamViewType": "KEYS_ONLY"},
        "GlobalSecondaryIndexes": [INDEX | LIMITS | {"ProvisionedThroughput": UNITS}],
    }
    table, _ = only_table(Project(tmp_path, {"t.json": {"Table": described}}))
    assert "OnDemandThroughput" not in repr(table.creation)
    assert table.creation["StreamSpecification"] == {"StreamEnabled": False}


@pytest.mark.parametrize("units", [0, -2])
def test_another_limit_below_one_is_still_an_error(tmp_path, units):
    written = resource("books", OnDemandThroughput={"MaxReadRequestUnits": units})
    assert "correct OnDemandThroughput of table books" in stack(tmp_path, written).refusal()
