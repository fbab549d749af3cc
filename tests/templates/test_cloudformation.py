"""Templates of CloudFormation, SAM and CDK give the tables that a stack would have."""

import pytest

from templates.declaring import KEYED, Project, resource, tags_of, triggers_of

STREAM = {"StreamViewType": "NEW_IMAGE"}


@pytest.mark.parametrize(("default", "operand"), [(True, "true"), ("true", True), (7, "7"), (False, "false")])
def test_a_condition_compares_scalars_as_texts(default, operand, tmp_path):
    template = {
        "Parameters": {"Wanted": {"Type": "String", "Default": default}},
        "Conditions": {"IsWanted": {"Fn::Equals": [{"Ref": "Wanted"}, operand]}},
        "Resources": {"Books": {**resource("books"), "Condition": "IsWanted"}},
    }
    project = Project(tmp_path, {"t.json": template})
    assert project.names() == ["books"]
    unwanted = project.read(Wanted="no")
    assert unwanted.tables == []
    assert "Books is not created: its condition is false" in unwanted.notes[0]
    assert unwanted.notes[1] == "t.json declares no table"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("!Select [1, !Split [/, a/books/c]]", "books"),
        ("!Select [0, [books, !ImportValue unused]]", "books"),
        ("!Select [1, !Ref Shelves]", "prose"),
        ("!Join [., !Ref Shelves]", "poems.prose"),
        ("!Sub 'books-${Open}-${Version}'", "books-true-1.10"),
        ("!Sub ['${a}-${b}', {a: books, b: !Ref Version, c: !ImportValue unused}]", "books-1.10"),
        ("!FindInMap [Accounts, !Ref 'AWS::AccountId', name]", "local"),
        ("!FindInMap [Accounts, other, name, {DefaultValue: books}]", "books"),
        ("!FindInMap [Accounts, !Ref Open, name]", "open"),
        ("!If [IsOpen, !Ref 'AWS::NoValue', books]", "Books"),
    ],
)
def test_functions_compute_a_name(name, expected, tmp_path):
    text = """
        Parameters:
          Shelves: {Type: CommaDelimitedList, Default: "poems, prose"}
          Open: {Type: String, Default: true}
          Version: {Type: String, Default: 1.10}
        Conditions: {IsOpen: !Equals [!Ref Open, "true"]}
        Mappings: {Accounts: {000000000000: {name: local}, true: {name: open}}}
        Resources:
          Books: {Type: AWS::DynamoDB::Table, Properties: {TableName: NAME, KEYS}}
    """
    assert Project(tmp_path, {"t.yaml": text.replace("NAME", name)}).names() == [expected]


@pytest.mark.parametrize(
    ("name", "parameter"),
    [
        ({"Fn::ImportValue": "shared"}, "shared"),
        ("{{resolve:ssm:shared}}", "shared"),
        ({"Ref": "Stored"}, "Stored"),
    ],
)
def test_a_name_that_only_aws_knows_is_asked_for(name, parameter, tmp_path):
    stored = {"Type": "AWS::SSM::Parameter::Value<String>", "Default": "path"}
    project = Project(
        tmp_path, {"t.json": {"Parameters": {"Stored": stored}, "Resources": {"Books": resource(name)}}}
    )
    assert f"--parameter {parameter}=" in project.refusal()
    assert project.names(**{parameter: "books"}) == ["books"]


def test_loops_make_tables(tmp_path):
    text = """
        Parameters: {Towns: {Type: CommaDelimitedList, Default: "le-mans,ulm"}}
        Resources:
          Fn::ForEach::Towns:
            - Town
            - !Ref Towns
            - Fn::ForEach::Kinds:
                - Kind
                - [books, maps]
                - "&{Town}${Kind}": {Type: AWS::DynamoDB::Table, Properties: {TableName: !Sub "${Town}-${Kind}", KEYS}}
          Index: {Type: AWS::DynamoDB::Table, Properties: {TableName: !Sub "${lemansmaps}-index", KEYS}}
    """
    names = ["le-mans-books", "le-mans-maps", "ulm-books", "ulm-maps", "le-mans-maps-index"]
    assert Project(tmp_path, {"t.yaml": text}).names() == names


def test_tags_are_texts_and_one_without_a_value_here_is_left_out_with_a_note(tmp_path):
    text = """\
        Resources:
          Books:
            Type: AWS::DynamoDB::Table
            Properties: {Tags: [{Key: floor, Value: 3}, {Key: lent, Value: false}, {Key: room, Value: 007},
              {Key: owner, Value: !ImportValue owner}], KEYS}
    """
    initial = Project(tmp_path, {"t.yaml": text}).read()
    assert tags_of(initial.tables[0]) == {"floor": "3", "lent": "false", "room": "007"}
    [note] = initial.notes
    assert note.startswith("t.yaml:5: the export owner is only known on AWS")
    assert note.endswith("this tag is left out")


def test_a_property_without_effect_is_named(tmp_path):
    books = resource("books", ImportSourceSpecification={"InputFormat": "CSV"})
    [note] = Project(tmp_path, {"t.json": {"Resources": {"Books": books}}}).read().notes
    assert note.endswith("ImportSourceSpecification of table books is left out")


def test_a_global_table_has_the_settings_of_its_replica(tmp_path):
    replicas = [
        {"Region": "eu-north-1"},
        {"Region": {"Ref": "AWS::Region"}, "DeletionProtectionEnabled": "true"},
    ]
    books = {**resource("books", Replicas=replicas), "Type": "AWS::DynamoDB::GlobalTable"}
    initial = Project(tmp_path, {"t.json": {"Resources": {"Books": books}}}).read()
    assert initial.tables[0].creation["DeletionProtectionEnabled"] is True
    assert (initial.tables[0].replicas.regions, initial.notes) == (["eu-north-1"], [])


def stack(location, **parameters):
    return {
        "Type": "AWS::CloudFormation::Stack",
        "Properties": {"TemplateURL": location, "Parameters": parameters},
    }


BRANCH = {
    "Parameters": {"Town": {"Type": "String"}},
    "Resources": {"Books": resource({"Fn::Sub": "${Town}-books"})},
    "Outputs": {"Name": {"Value": {"Ref": "Books"}}},
}


@pytest.mark.parametrize("path", ["main.json", "."])
def test_nested_templates_get_parameters_and_give_outputs(path, tmp_path):
    resources = {
        "Ulm": stack("branch.json", Town="ulm"),
        "Pau": stack("./branch.json", Town="pau", Unused={"Fn::ImportValue": "x"}),
        "Index": resource({"Fn::Sub": "${Ulm.Outputs.Name}-index"}),
    }
    project = Project(tmp_path, {"main.json": {"Resources": resources}, "branch.json": BRANCH})
    assert project.names(path) == ["ulm-books", "pau-books", "ulm-books-index"]


def test_a_nested_template_that_is_not_here_is_named_and_is_an_error_if_no_table_remains(tmp_path):
    remote = {"Far": stack("https://example.com/far.yaml")}
    project = Project(
        tmp_path,
        {"a.json": {"Resources": {**remote, "Books": resource("books")}}, "b.json": {"Resources": remote}},
    )
    assert project.names() == ["books"]
    assert "https://example.com/far.yaml is not read" in project.read().notes[0]
    assert "https://example.com/far.yaml is not read" in project.refusal("b.json")


def test_an_included_file_adds_resources(tmp_path):
    include = {"Fn::Transform": {"Name": "AWS::Include", "Parameters": {"Location": "parts/books.json"}}}
    files = {
        "t.json": {"Resources": {**include, "Maps": resource("maps")}},
        "parts/books.json": {"Books": resource("books")},
    }
    assert Project(tmp_path, files).names() == ["books", "maps"]


def test_the_output_of_cdk_has_stacks_stages_and_regions(tmp_path):
    artifact = {
        "environment": "aws://123456789012/ca-west-1",
        "properties": {"templateFile": "Main.template.json"},
    }
    nested = {
        **stack({"Fn::Join": ["", ["https://", "x"]]}, Town="ulm"),
        "Metadata": {"aws:asset:path": "B.nested.template.json"},
    }
    files = {
        "manifest.json": {
            "artifacts": {
                "Main": artifact,
                "assembly-Test": {"properties": {"directoryName": "assembly-Test"}},
            }
        },
        "tree.json": {"tree": {}},
        "Main.template.json": {"Resources": {"Branch": nested}},
        "B.nested.template.json": BRANCH,
        "assembly-Test/Maps.template.json": {"Resources": {"Maps": resource("maps")}},
    }
    initial = Project(tmp_path, files).read(".")
    assert [(table.name, table.region) for table in initial.tables] == [
        ("ulm-books", "ca-west-1"),
        ("maps", None),
        ("ulm-books", None),
    ]


def test_event_source_mappings_and_events_of_sam_are_triggers(tmp_path):
    arn = {"Fn::GetAtt": ["Books", "StreamArn"]}
    events = {
        "Changes": {
            "Type": "DynamoDB",
            "Properties": {"Stream": arn, "StartingPosition": "LATEST", "BatchSize": "5"},
        },
        "Off": {"Type": "DynamoDB", "Properties": {"Stream": arn, "Enabled": False}},
        "Web": {"Type": "Api"},
    }
    mapping = {
        "EventSourceArn": arn,
        "FunctionName": {"Fn::GetAtt": "Count.Arn"},
        "StartingPosition": "TRIM_HORIZON",
    }
    resources = {
        "Books": resource("books", StreamSpecification=STREAM),
        "Notify": {"Type": "AWS::Serverless::Function", "Properties": {"Events": events}},
        "Count": {"Type": "AWS::Lambda::Function", "Properties": {"FunctionName": "count-books"}},
        "Mapping": {"Type": "AWS::Lambda::EventSourceMapping", "Properties": mapping},
        "OfQueue": {
            "Type": "AWS::Lambda::EventSourceMapping",
            "Properties": {"EventSourceArn": {"Fn::ImportValue": "q"}},
        },
    }
    initial = Project(tmp_path, {"t.json": {"Resources": resources}}).read()
    assert triggers_of(initial) == [
        ("books", ("Notify",), {"BatchSize": 5, "StartingPosition": "LATEST"}),
        ("books", ("Count", "count-books"), {"StartingPosition": "TRIM_HORIZON"}),
    ]
    assert initial.notes == []


def test_macros_and_modules_are_named(tmp_path):
    resources = {"Books": resource("books"), "More": {"Type": {"Fn::Rain::Module": "more.yaml"}}}
    template = {"Transform": ["AWS::Serverless-2016-10-31", "Count"], "Resources": resources}
    notes = Project(tmp_path, {"t.json": template}).read().notes
    assert [note.split(": ")[1].partition(";")[0] for note in notes] == [
        "Trinamo does not evaluate this resource type",
        "the macro Count only runs on AWS",
    ]


def test_an_empty_list_of_projected_attributes_is_none(tmp_path):
    index = {
        "IndexName": "again",
        "KeySchema": KEYED["KeySchema"],
        "Projection": {"ProjectionType": "ALL", "NonKeyAttributes": []},
    }
    assert Project(
        tmp_path, {"t.json": {"Resources": {"B": resource("books", GlobalSecondaryIndexes=[index])}}}
    ).names() == ["books"]


def test_a_refused_setting_that_a_table_can_do_without_is_left_out_with_the_reason(tmp_path):
    books = resource(
        "books",
        DeletionProtectionEnabled=True,
        ResourcePolicy={"PolicyDocument": {"Statement": [{"Effect": "Allow", "Principal": {"AWS": "Role"}}]}},
        PointInTimeRecoverySpecification={"RecoveryPeriodInDays": 7},
    )
    initial = Project(tmp_path, {"t.json": {"Resources": {"Books": books}}}).read()
    assert initial.tables[0].creation == {"TableName": "books", **KEYED, "DeletionProtectionEnabled": True}
    assert initial.tables[0].updates == []
    [note] = initial.notes
    assert note.endswith("ResourcePolicy of table books is left out")


@pytest.mark.parametrize(("first", "second"), [("y", "y"), ("y", "n"), ("n", "y"), ("n", "n")])
def test_conditions_combine_others(first, second, tmp_path):
    parts = [{"Fn::Equals": [first, "y"]}, {"Condition": "Second"}]
    conditions = {
        "Second": {"Fn::Equals": [second, "y"]},
        "both": {"Fn::And": parts},
        "either": {"Fn::Or": parts},
        "neither": {"Fn::Not": [{"Condition": "either"}]},
    }
    resources = {name: {**resource(name), "Condition": name} for name in ("both", "either", "neither")}
    project = Project(tmp_path, {"t.json": {"Conditions": conditions, "Resources": resources}})
    assert project.names() == [["neither"], ["either"], ["both", "either"]][(first + second).count("y")]


def test_a_parameter_replaces_a_dynamic_reference_that_is_joined(tmp_path):
    name = {"Fn::Join": ["", ["{{resolve:ssm:/", {"Ref": "AWS::Region"}, "/table}}"]]}
    project = Project(tmp_path, {"t.json": {"Resources": {"Books": resource(name)}}})
    assert project.names(**{"/us-east-1/table": "books"}) == ["books"]
