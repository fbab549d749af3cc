"""OpenTofu's own features, and the provider awscc."""

import pytest

from templates.declaring import KEYED, Project, tags_of
from trinamo.model.requests.errors import ApiError
from trinamo.templates import Given
from trinamo.templates.initial_data import read_initial


def table(name, more=""):
    return f'resource "aws_dynamodb_table" "{name}" {{\nname = "{name}"\n{more}\nKEYS\n}}\n'


def places(initial):
    return [(each.name, each.region) for each in initial.tables if not each.is_copy]


def test_enabled_decides_whether_a_table_or_module_exists(tmp_path):
    switch = "lifecycle {\nenabled = var.lends\n}"
    main = f"""
variable "lends" {{ default = false }}
module "fines" {{\nsource = "./fines"\n{switch}\n}}
resource "aws_dynamodb_table" "books" {{
  name = aws_dynamodb_table.loans == null ? "books" : "lent-books"
  lifecycle {{ ignore_changes = [tags] }}
  KEYS
}}
"""
    project = Project(tmp_path, {"main.tf": main + table("loans", switch), "fines/main.tf": table("fines")})
    assert project.names(".") == ["books"]
    assert "aws_dynamodb_table.loans is not created" in project.read(".").notes[0]
    assert project.names(".", lends="true") == ["fines", "lent-books", "loans"]


def test_enabled_works_in_json(tmp_path):
    body = {"hash_key": "a", "attribute": [{"name": "a", "type": "S"}], "billing_mode": "PAY_PER_REQUEST"}
    tables = {name: body | {"name": name, "lifecycle": {"enabled": name == "yes"}} for name in ("yes", "not")}
    assert Project(tmp_path, {"main.tf.json": {"resource": {"aws_dynamodb_table": tables}}}).names() == [
        "yes"
    ]


def test_a_tofu_file_replaces_the_tf_file_of_its_name(tmp_path):
    project = Project(tmp_path, {"a.tf": table("old"), "a.tofu": table("new"), "b.tf": table("both")})
    assert project.names(".") == ["new", "both"]
    assert "a.tf is left out" in project.read(".").notes[0]
    assert project.names("a.tf") == ["old"]


def test_each_instance_of_a_provider_has_its_region(tmp_path):
    main = """
locals { sites = { north = "eu-north-1", south = "sa-east-1" } }
provider "aws" {
  alias    = "site"
  for_each = local.sites
  region   = each.value
}
module "branch" {
  source    = "./branch"
  for_each  = local.sites
  providers = {
    aws = aws.site[each.key]
  }
}
"""
    files = {
        "main.tf": main + table("head", 'provider = aws.site["south"]'),
        "branch/main.tf": table("loans"),
    }
    expected = [("loans", "eu-north-1"), ("loans", "sa-east-1"), ("head", "sa-east-1")]
    assert places(Project(tmp_path, files).read(".")) == expected


def test_tofu_workspace_is_terraform_workspace(tmp_path):
    project = Project(
        tmp_path, {"main.tf": table("loans").replace('name = "loans"', "name = tofu.workspace")}
    )
    assert project.names(**{"terraform.workspace": "stage"}) == ["stage"]


CLOUD_CONTROL = """
provider "aws" { region = "eu-north-1" }
provider "awscc" { region = "sa-east-1" }
resource "awscc_dynamodb_table" "books" {
  billing_mode          = "PAY_PER_REQUEST"
  key_schema            = jsonencode([{ AttributeName = "isbn", KeyType = "HASH" }])
  attribute_definitions = [{ attribute_name = "isbn", attribute_type = "S" }]
  global_secondary_indexes = [{
    index_name = "by_isbn"
    key_schema = [{ attribute_name = "isbn", key_type = "HASH" }]
    projection = { projection_type = "KEYS_ONLY" }
  }]
  stream_specification       = { stream_view_type = "NEW_IMAGE" }
  time_to_live_specification = { attribute_name = "due_at", enabled = true }
  sse_specification          = { sse_enabled = true, kms_master_key_id = aws_kms_key.books.arn }
  tags                       = [{ key = "cost_center", value = "7" }]
  colour                     = "red"
}
resource "aws_lambda_event_source_mapping" "changes" {
  event_source_arn  = awscc_dynamodb_table.books.stream_arn
  function_name     = "index"
  starting_position = "LATEST"
}
"""


@pytest.mark.slow
def test_an_awscc_table_has_the_properties_of_cloudformation(tmp_path):
    initial = Project(tmp_path, {"main.tf": CLOUD_CONTROL}).read()
    books = initial.tables[0]
    assert places(initial) == [("books", "sa-east-1")]
    assert (books.creation["KeySchema"], tags_of(books)) == (KEYED["KeySchema"], {"cost_center": "7"})
    assert books.creation["GlobalSecondaryIndexes"][0]["IndexName"] == "by_isbn"
    assert books.updates[0][1]["TimeToLiveSpecification"] == {"AttributeName": "due_at", "Enabled": True}
    assert initial.triggers[0][0].table == "books"
    assert [each.rpartition("; ")[2] for each in initial.notes] == [
        "the encryption key is left out",
        "Colour of table books is left out",
    ]


def test_an_awscc_table_is_read_from_a_state(tmp_path):
    attributes = {
        "arn": "arn:aws:dynamodb:sa-east-1:111111111111:table/books",
        "id": "books",
        "table_name": "books",
        "billing_mode": "PAY_PER_REQUEST",
        "key_schema": '[{"AttributeName": "isbn", "KeyType": "HASH"}]',
        "attribute_definitions": [{"attribute_name": "isbn", "attribute_type": "S"}],
        "warm_throughput": {"read_units_per_second": 12000, "write_units_per_second": 4000},
        **dict.fromkeys(("tags", "stream_specification", "provisioned_throughput", "resource_policy")),
    }
    resource = {"type": "awscc_dynamodb_table", "name": "t", "instances": [{"attributes": attributes}]}
    initial = Project(tmp_path, {"terraform.tfstate": {"version": 4, "resources": [resource]}}).read()
    assert (places(initial), initial.notes) == ([("books", "sa-east-1")], [])
    assert initial.tables[0].creation == {"TableName": "books", **KEYED}


@pytest.mark.slow
def test_an_awscc_table_that_cannot_be_evaluated_is_an_error(tmp_path):
    text = CLOUD_CONTROL.replace('"PAY_PER_REQUEST"', "var.mode") + table("loans")
    assert "no file here declares var.mode" in Project(tmp_path, {"main.tf": text}).refusal()


@pytest.mark.slow
def test_an_invalid_awscc_table_is_passed_on_to_create_table(tmp_path):
    text = CLOUD_CONTROL.replace('"HASH" }])', '"RANGE" }])') + table("loans")
    with pytest.raises(ApiError, match="HASH"):
        Project(tmp_path, {"main.tf": text}).read()


def test_a_second_declaration_of_an_awscc_table_is_an_error(tmp_path):
    project = Project(tmp_path, {"main.tf": CLOUD_CONTROL, "books.json": {"TableName": "books", **KEYED}})
    with pytest.raises(ValueError, match="table books is already in"):
        read_initial([project.main, tmp_path / "books.json"], Given({"AWS::Region": "us-east-1"}))
