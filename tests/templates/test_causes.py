"""Errors name what a file really is, and notes are few and true."""

import pytest

from templates.declaring import KEYED, Project, resource

STACK = {"Resources": {"Books": resource("books")}}


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        ([{}, STACK], "this is a list of templates"),
        ([{"ParameterKey": "Stage", "ParameterValue": "test"}], "give them with --parameter"),
        ([{"isbn": "1"}, {"isbn": "2"}], "`trinamo import` reads it"),
        ({"tableName": "books", "partitionKey": {"fieldName": "isbn"}}, "give the directory build"),
        (KEYED, "this table has no TableName"),
        ([{"TableName": "maps", **KEYED}, KEYED], "this table has no TableName"),
        ({"books": KEYED}, "this table has no TableName"),
    ],
)
def test_a_file_that_is_not_read_is_called_what_it_is(content, cause, tmp_path):
    assert cause in Project(tmp_path, {"a.json": content}).refusal()


def test_requests_may_be_the_values_of_an_object(tmp_path):
    tables = {name.upper(): {"TableName": name, **KEYED} for name in ("books", "maps")}
    assert Project(tmp_path, {"a.json": tables}).names() == ["books", "maps"]


def test_a_gsi_that_is_described_without_throughput_gets_that_of_its_table(tmp_path):
    def index(name):
        return {"IndexName": name, "KeySchema": KEYED["KeySchema"], "Projection": {"ProjectionType": "ALL"}}

    of_table, own = ({"ReadCapacityUnits": n, "WriteCapacityUnits": n + 1} for n in (3, 7))
    table = {
        **KEYED,
        "TableName": "old-books",
        "TableArn": "arn:scylla:alternator:alternator_old-books:scylla:table/old-books",
        "BillingMode": "PROVISIONED",
        "ProvisionedThroughput": of_table,
        "GlobalSecondaryIndexes": [index("bare"), {**index("own"), "ProvisionedThroughput": own}],
    }
    initial = Project(tmp_path, {"a.json": {"Table": table}}).read()
    [read] = initial.tables
    assert read.region is None
    indexes = read.creation["GlobalSecondaryIndexes"]
    assert [each["ProvisionedThroughput"] for each in indexes] == [of_table, own]
    assert initial.notes == [
        "a.json:1: no throughput is described for the GSI bare; it gets that of the table"
    ]


def test_sam_ignores_properties_beside_properties(tmp_path):
    table = {"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": "books"}}
    table |= {"StreamSpecification": {"StreamViewType": "KEYS_ONLY"}, "Colour": "red"}
    notes = Project(tmp_path, {"a.json": {"Resources": {"Books": table}}}).read().notes
    assert [note.partition(": ")[2] for note in notes] == [
        "this is not indented under Properties; StreamSpecification of table books is left out",
        "this has no effect here; Colour of table books is left out",
    ]


def test_one_cause_in_many_tables_gets_one_note(tmp_path):
    module = """
        resource "aws_dynamodb_table" "shelf" {
          count = 8
          name  = "shelf${count.index}"
          tags  = var.labels
          KEYS
        }
    """
    [note] = Project(tmp_path, {"main.tf": module}).read().notes
    assert note.endswith("of tables shelf0, shelf1, shelf2, shelf3, shelf4, shelf5 and 2 more is left out")


def test_modules_of_other_services_are_named_only_if_they_read_a_stream(tmp_path):
    module = """
        resource "aws_dynamodb_table" "books" {
          name = "books"
          KEYS
        }
        module "network" { source = "terraform-aws-modules/vpc/aws" }
        module "mailer" {
          source               = "terraform-aws-modules/lambda/aws"
          event_source_mapping = { queue = { event_source_arn = aws_sqs_queue.mail.arn } }
        }
        module "counter" {
          source               = "terraform-aws-modules/lambda/aws"
          event_source_mapping = { books = { event_source_arn = aws_dynamodb_table.books.stream_arn } }
        }
        module "other" { source = "library/storage/aws" }
    """
    notes = sorted(Project(tmp_path, {"main.tf": module}).read().notes)
    assert [note.partition(" is not installed")[0] for note in notes] == [
        "main.tf:16: the module terraform-aws-modules/lambda/aws",
        "main.tf:20: the module library/storage/aws",
    ]
    assert notes[0].endswith("its event source mapping is left out")


def test_the_account_that_gets_no_table_is_named(tmp_path):
    stacks = {
        name: {"environment": f"aws://{digit * 12}/us-east-1", "properties": {"templateFile": name}}
        for name, digit in (("A.template.json", "1"), ("B.template.json", "2"), ("C.template.json", "1"))
    }
    files = {"manifest.json": {"artifacts": stacks}, **dict.fromkeys(stacks, STACK)}
    assert Project(tmp_path, files).read(".").notes == [
        "B.template.json:3: table books is taken from A.template.json:3, and is not created in account 222222222222",
        "C.template.json:3: table books is taken from A.template.json:3",
    ]


BOOKS = "Resources:\n  Books:\n    Type: AWS::DynamoDB::Table\n    Properties:\n      TableName: NAME\n"
HCL = 'locals {}\n\nresource "aws_dynamodb_table" "books" {\n  name = NAME\n  KEYS\n}\n'


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "content", "cause"),
    [
        (
            "a.yaml",
            BOOKS.replace("NAME", "{{ shelf }}"),
            "a.yaml:5: {{ shelf }} belongs to a template engine",
        ),
        ("a.yaml", "Resources:\n{{#if maps}}\n\n  # maps\n  Maps: 1", "a.yaml:2: {{#if maps}} belongs to"),
        ("a.yaml.j2", "{% for a in shelves %}\n" + BOOKS, "a.yaml.j2:1: {% for a in shelves %} belongs to"),
        ("a.json", '{"Resources": {\n<% if (maps) { %>\n}}', "a.json:2: <% if (maps) { %> belongs to"),
        ("a.tf", HCL.replace("NAME", "{{ shelf }}"), "a.tf:4: {{ shelf }} belongs to"),
        ("a.yaml", f"# a\n<<<<<<< HEAD\n{BOOKS}=======\n>>>>>>> b", "a.yaml:2: this is an unresolved merge"),
        ("a.tf", HCL.replace("NAME", "1\n<<<<<<< HEAD"), "a.tf:5: this is an unresolved merge conflict"),
        ("a.yaml", f"{BOOKS}---\n{BOOKS}", "a.yaml:6: a second YAML document starts here"),
        # These placeholders are not the cause.
        ("a.yaml", "A:\xa0x\nB: 1", "a.yaml:1: this line has a no-break space"),
        ("a.json", "```json\n{}\n```", "a.json:1: this is a code block of Markdown"),
        ("a.yaml", "A: '{{ shelf }}'\nB: 1\nC: [}", "a.yaml:3: this is not YAML"),
        ("a.yaml", "A: '{{resolve:ssm:shelf}}'\nC: [}", "a.yaml:2: this is not YAML"),
    ],
)
def test_a_file_that_is_not_finished_is_called_so(name, content, cause, tmp_path):
    assert Project(tmp_path, {name: content}).refusal().startswith(cause)


@pytest.mark.parametrize("macro", ["Defaults", {"Name": "Defaults"}, [{"Name": "Defaults"}]])
def test_a_macro_in_a_table_is_named_in_each_of_its_forms(macro, tmp_path):
    stack = {"Resources": {"Books": resource("books", **{"Fn::Transform": macro})}}
    assert "the macro Defaults only runs on AWS" in Project(tmp_path, {"a.json": stack}).refusal()


@pytest.mark.parametrize(
    "name", [{"Fn::Sub": "${Covers}-index"}, {"Fn::Join": ["-", [{"Ref": "Covers"}, "index"]]}]
)
def test_a_logical_id_in_the_name_of_a_table_gets_a_note(name, tmp_path):
    resources = {
        "Covers": {"Type": "AWS::S3::Bucket"},
        "Books": {"Type": "AWS::DynamoDB::Table", "Properties": KEYED},
        "Index": resource(name),
        "Copy": resource({"Fn::Sub": "${Books}-copy"}, Tags=[{"Key": "bucket", "Value": {"Ref": "Covers"}}]),
    }
    project = Project(tmp_path, {"a.json": {"Resources": resources}})
    assert project.names() == ["Books", "Covers-index", "Books-copy"]
    [note] = project.read().notes
    assert "has the logical ID Covers" in note
    assert project.names(Covers="art")[1] == "art-index"
    assert project.read(Covers="art").notes == []


def test_a_parameter_that_cloudformation_would_reject_gets_a_note(tmp_path):
    stack = {
        "Parameters": {"Size": {"Type": "Number", "AllowedValues": [1, 2]}},
        "Resources": {"Books": resource({"Fn::Sub": "books-${Size}"})},
    }
    project = Project(tmp_path, {"a.json": stack})
    assert project.read(Size="2").notes == []
    assert project.read(Size="3").notes == [
        "a.json:5: 3 is used for the parameter Size, which allows only 1, 2"
    ]


def test_each_element_of_a_list_parameter_must_be_allowed(tmp_path):
    stack = {
        "Parameters": {"Names": {"Type": "CommaDelimitedList", "AllowedValues": ["books", "maps"]}},
        "Resources": {"Books": resource({"Fn::Select": [0, {"Ref": "Names"}]})},
    }
    project = Project(tmp_path, {"a.json": stack})
    assert project.read(Names="maps, books").notes == []
    assert project.read(Names="books,mapz").notes == [
        "a.json:5: mapz is used for the parameter Names, which allows only books, maps"
    ]


def test_the_allowed_keys_of_the_parameter_store_do_not_limit_its_values(tmp_path):
    parameters = {"Name": {"Type": "AWS::SSM::Parameter::Value<String>", "AllowedValues": ["/prod/table"]}}
    stack = {"Parameters": parameters, "Resources": {"Books": resource({"Ref": "Name"})}}
    assert Project(tmp_path, {"a.json": stack}).read(Name="books").notes == []


def test_a_default_must_be_allowed_too_and_can_still_be_exported(tmp_path):
    parameters = {"Stage": {"Type": "String", "Default": "test", "AllowedValues": ["dev", "prod"]}}
    project = Project(
        tmp_path, {"a.json": {"Parameters": parameters, "Resources": {"Books": resource({"Ref": "Stage"})}}}
    )
    assert project.read().notes == [
        "a.json:6: test is used for the parameter Stage, which allows only dev, prod"
    ]
    assert project.read(Stage="dev").notes == []
    outputs = {"Stage": {"Value": {"Ref": "Stage"}, "Export": {"Name": "stage"}}}
    stacks = {
        "a.json": {"Parameters": parameters, "Resources": {}, "Outputs": outputs},
        "b.json": {"Resources": {"Books": resource({"Fn::ImportValue": "stage"})}},
    }
    assert Project(tmp_path, stacks).names(".") == ["test"]


def test_an_attribute_in_the_name_of_a_table_gets_only_its_own_note(tmp_path):
    resources = {"Jobs": {"Type": "AWS::SQS::Queue"}, "Done": resource({"Fn::GetAtt": ["Jobs", "QueueName"]})}
    [note] = Project(tmp_path, {"a.json": {"Resources": resources}}).read().notes
    assert "--parameter Jobs.QueueName=" in note
