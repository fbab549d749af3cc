"""A template builds the table that it declares, or the start stops and names the right spelling."""

import pytest

from templates.declaring import KEYED, Project, resource

TTL = {"AttributeName": "due", "Enabled": True}
INDEX = {"IndexName": "again", "KeySchema": KEYED["KeySchema"], "Projection": {"ProjectionType": "ALL"}}
STREAM = {"StreamViewType": "KEYS_ONLY"}
SIMPLE = "AWS::Serverless::SimpleTable"


def stack(books, **others):
    return {"Resources": {"Books": books, **others}}


def hcl(arguments="", more=""):
    return f'resource "aws_dynamodb_table" "books" {{\nname = "books"\n{arguments}\nKEYS\n}}\n{more}'


@pytest.mark.parametrize(
    ("properties", "remedy"),
    [
        ({"Tablename": "x"}, "write TableName"),
        ({"GlobalSecondaryIndices": [INDEX]}, "write GlobalSecondaryIndexes"),
        ({"localSecondaryIndex": [INDEX]}, "write LocalSecondaryIndexes"),
        ({"StreamSpecifications": STREAM}, "write StreamSpecification"),
        ({"StreamSpecification": {"StreamViewTyp": "KEYS_ONLY"}}, "write StreamViewType"),
        ({"StreamSpecification": {"StreamEnabled": True}}, "has no StreamViewType: add one"),
        ({"TimeToLiveSpecfication": TTL}, "write TimeToLiveSpecification"),
        ({"TTL": TTL}, "write TimeToLiveSpecification"),
        ({"TimeToLiveSpecification": {"AttributeName": "due", "Enable": False}}, "write Enabled"),
        ({"SSESpecification": {"Enabled": True}}, "write SSEEnabled"),
        ({"GlobalSecondaryIndexes": [INDEX | {"TimeToLiveSpecification": TTL}]}, "in the table's properties"),
        ({"GlobalSecondaryIndexes": [INDEX | {"SortKey": "year"}]}, "write KeySchema"),
        ({"StreamSpecification": STREAM | {"TableName": "x"}}, "in the table's properties"),
        ({"TableClass": "COLD"}, "correct TableClass of table books"),
    ],
)
def test_a_slip_in_cloudformation_is_an_error(properties, remedy, tmp_path):
    assert remedy in Project(tmp_path, {"t.json": stack(resource("books", **properties))}).refusal()


@pytest.mark.parametrize(
    "name", ["KinesisStreamSpecification", "ImportSourceSpecification", "FullTextIndexes", "TableMode"]
)
def test_a_property_that_is_merely_unknown_is_a_note(name, tmp_path):
    [note] = Project(tmp_path, {"t.json": stack(resource("books", **{name: {"A": 1}}))}).read().notes
    assert note.endswith(f"{name} of table books is left out")


@pytest.mark.parametrize(
    "template",
    [
        stack(resource("books") | {"TimeToLiveSpecification": TTL}),
        stack(resource("books"), TimeToLiveSpecification=TTL),
        stack(resource("books")) | {"TimeToLiveSpecification": TTL},
    ],
)
def test_a_property_that_is_indented_too_little_is_an_error(template, tmp_path):
    assert "indent it under the table's Properties" in Project(tmp_path, {"t.json": template}).refusal()


@pytest.mark.parametrize(
    ("books", "remedy"),
    [
        ({"Type": SIMPLE, "Properties": KEYED}, "a SimpleTable has no KeySchema: write PrimaryKey"),
        ({"Type": SIMPLE, "Properties": {"PrimaryKeys": {"Name": "isbn"}}}, "write PrimaryKey"),
        ({"Type": SIMPLE, "Properties": {"PrimaryKey": {"AttributeName": "isbn"}}}, "write Name"),
        (resource("books", Streams=STREAM) | {"Type": "Custom::AmplifyDynamoDBTable"}, "write StreamSpec"),
        (
            resource("books", BillingMode="PROVISIONED", Replicas=[{"Region": "us-east-1"}])
            | {"Type": "AWS::DynamoDB::GlobalTable"},
            "ThroughputSettings with a capacity are missing",
        ),
    ],
)
def test_the_other_types_of_tables_follow_the_rule(books, remedy, tmp_path):
    assert remedy in Project(tmp_path, {"t.json": stack(books)}).refusal()


@pytest.mark.parametrize("path", ["outer.json", "."])
def test_a_part_with_a_slip_is_not_skipped(path, tmp_path):
    nested = {"Type": "AWS::CloudFormation::Stack", "Properties": {"TemplateURL": "inner.template"}}
    files = {
        "outer.json": {"Resources": {"Maps": resource("maps")} | ({} if path == "." else {"Inner": nested})},
        "inner.template": stack(resource("books", TimeToLive=TTL)),
    }
    assert Project(tmp_path, files).refusal(path).endswith("write TimeToLiveSpecification")


@pytest.mark.parametrize("wrapper", [None, "Table"])
def test_a_slip_in_a_request_or_description_is_an_error(wrapper, tmp_path):
    request = {"TableName": "books", **KEYED, "GlobalSecondaryIndex": [INDEX]}
    project = Project(tmp_path, {"t.json": {wrapper: request} if wrapper else request})
    assert project.refusal().endswith("write GlobalSecondaryIndexes")


def test_a_parameter_in_another_case_is_an_error(tmp_path):
    template = stack(resource({"Fn::Sub": "books-${Stage}"})) | {"Parameters": {"Stage": {"Default": "dev"}}}
    assert "write Stage in place of stage" in Project(tmp_path, {"t.json": template}).refusal(stage="test")


def service(extensions):
    books = resource(
        "books", GlobalSecondaryIndexes=[INDEX], StreamSpecification=STREAM | {"Tags": {"a": "b"}}
    )
    return {"service": "shop", "resources": stack(books) | {"extensions": extensions}}


def test_an_extension_replaces_whole_properties(tmp_path):
    properties = {
        "TableName": "${self:service}-books",
        "TimeToLiveSpecification": TTL,
        "StreamSpecification": {"StreamViewType": "NEW_IMAGE"},
    }
    initial = Project(tmp_path, {"s.json": service({"Books": {"Properties": properties}})}).read()
    [table] = initial.tables
    assert (table.name, table.creation["GlobalSecondaryIndexes"], initial.notes) == (
        "shop-books",
        [INDEX],
        [],
    )
    assert table.creation["StreamSpecification"]["StreamViewType"] == "NEW_IMAGE"
    assert table.updates == [
        ("UpdateTimeToLive", {"TableName": "shop-books", "TimeToLiveSpecification": TTL})
    ]


@pytest.mark.parametrize(
    ("extensions", "remedy"),
    [
        (
            {"Book": {"Properties": {"TimeToLiveSpecification": TTL}}},
            "there is no resource Book: write Books",
        ),
        ({"Books": {"TimeToLiveSpecification": TTL}}, "indent it under the table's Properties"),
        ({"Books": {"Properties": {"TimeToLive": TTL}}}, "write TimeToLiveSpecification"),
    ],
)
def test_a_slip_in_an_extension_is_an_error(extensions, remedy, tmp_path):
    assert Project(tmp_path, {"s.json": service(extensions)}).refusal().endswith(remedy)


SEPARATE_INDEX = """variable "index" {}
resource "aws_dynamodb_global_secondary_index" "again" {
  table_name = "books"
  index_name = var.index
  key_schema {
    attribute_name = "isbn"
    attribute_type = "S"
    key_type = "HASH"
  }
  projection { projection_type = "ALL" }
}
"""
ITEM = """variable "isbn" {}
resource "aws_dynamodb_table_item" "first" {
  table_name = "books"
  item = jsonencode({isbn = {S = %s}})
}
"""
MODULE = (
    'module "m" {\nsource = "terraform-aws-modules/dynamodb-table/aws"\nname = "maps"\nhash_key = "a"\n%s\n}'
)


@pytest.mark.slow
@pytest.mark.parametrize("path", ["main.tf", "."])
@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        (hcl('sort_key = "year"'), "main.tf:1: sort_key is not a setting here: write range_key"),
        (hcl("time_to_live {\nenabled = true\n}"), "write ttl"),
        (hcl('ttl {\nenable = true\nattribute_name = "due"\n}'), "write enabled"),
        (hcl("ttl {\nenabled = true\n}"), "attribute_name"),
        (hcl("streams_enabled = true"), "write stream_enabled"),
        (hcl('name = "maps"'), "main.tf:2: name is repeated in line 3"),
        ('resource "aws_dynamodb_table" "t" {\nname = "books"\npartition_key = "a"\n}', "write hash_key"),
        (
            'resource "awscc_dynamodb_table" "t" {\nttl = {enabled = true}\n}',
            "write time_to_live_specification",
        ),
        (hcl(more=MODULE % 'global_secondary_index = [{name = "x"}]'), "write global_secondary_indexes"),
        (hcl(more=MODULE % 'sort_key = "b"'), "write range_key"),
        (hcl(more=SEPARATE_INDEX), "the variable index has no default"),
        (
            hcl(more=SEPARATE_INDEX.replace("var.index", '"again"\ncount = var.index')),
            "the variable index has no",
        ),
        (hcl(more=ITEM % "var.isbn"), "the variable isbn has no default"),
    ],
)
def test_a_slip_in_terraform_is_an_error(text, remedy, path, tmp_path):
    assert remedy in Project(tmp_path, {"main.tf": text}).refusal(path)


@pytest.mark.slow
def test_an_item_that_only_aws_knows_is_a_note(tmp_path):
    text = hcl(more=ITEM % "aws_sqs_queue.jobs.url" + 'resource "aws_sqs_queue" "jobs" {}')
    [note] = Project(tmp_path, {"main.tf": text}).read().notes
    assert note.endswith("this item is left out")
