"""Terraform's resources that add to a table, and its IAM roles."""

import json

import boto3
import pytest
from botocore.exceptions import ClientError

from templates.declaring import Project, tags_of
from templates.test_omissions import VALUES, plan, state
from trinamo.templates.policy_files import describe_principal
from trinamo.testing import cluster_in_thread

BOOKS = 'resource "aws_dynamodb_table" "books" {\nname = "books"\nKEYS\n}\n'
INDEXES = """
resource "aws_dynamodb_global_secondary_index" "by" {
  for_each   = { author = "S", year = "N" }
  table_name = aws_dynamodb_table.books.name
  index_name = "by-${each.key}"
  key_schema {
    attribute_name = each.key
    attribute_type = each.value
    key_type       = "HASH"
  }
  key_schema {
    attribute_name = "isbn"
    attribute_type = "S"
    key_type       = "RANGE"
  }
  projection { projection_type = "KEYS_ONLY" }
}
"""
ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/books"


def indexes_of(table):
    return {
        index["IndexName"]: [key["AttributeName"] for key in index["KeySchema"]]
        for index in table.creation.get("GlobalSecondaryIndexes", ())
    }


@pytest.mark.parametrize("path", [".", "main.tf"])
def test_indexes_in_another_file_belong_to_their_table_in_each_of_its_regions(path, tmp_path):
    project = Project(
        tmp_path, {"main.tf": 'provider "aws" { region = "eu-west-3" }\n' + BOOKS, "by.tf": INDEXES}
    )
    initial = project.read(path)
    expected = {"by-author": ["author", "isbn"], "by-year": ["year", "isbn"]}
    assert ([indexes_of(table) for table in initial.tables], initial.notes) == ([expected] * 2, [])


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        (
            'attribute_type = "S"',
            'attribute_type = "B"',
            "the attribute isbn has the type S in the table, not B",
        ),
        ("KEYS_ONLY", "SOME", "projectionType"),
    ],
)
def test_an_index_that_cannot_be_added_is_an_error(old, new, reason, tmp_path):
    assert reason in Project(tmp_path, {"main.tf": BOOKS + INDEXES.replace(old, new)}).refusal()


def test_an_index_of_an_undeclared_table_is_named(tmp_path):
    old, new, reason = "aws_dynamodb_table.books.name", '"maps"', "no such table is declared in us-east-1"
    initial = Project(tmp_path, {"main.tf": BOOKS + INDEXES.replace(old, new)}).read()
    assert indexes_of(initial.tables[0]) == {}
    assert reason in initial.notes[0]


@pytest.mark.slow
@pytest.mark.parametrize("form", [state, plan])
def test_a_state_has_each_index_once_and_its_policy_names_the_table_here(form, tmp_path):
    on_aws = ARN.replace("000000000000", "111122223333")
    index = {"name": "by-isbn", "hash_key": "isbn", "projection_type": "ALL"}
    separate = {
        "table_name": "books",
        "key_schema": [{"attribute_name": "isbn", "attribute_type": "S", "key_type": "HASH"}],
        "projection": [{"projection_type": "ALL", "non_key_attributes": None}],
    }
    statement = {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:Scan", "Resource": on_aws}
    tree = form(
        ("aws_dynamodb_global_secondary_index", {**separate, "index_name": "by-isbn"}),
        ("aws_dynamodb_global_secondary_index", {**separate, "index_name": "again"}),
        ("aws_dynamodb_table", {**VALUES, "global_secondary_index": [index]}),
        ("aws_dynamodb_tag", {"resource_arn": on_aws, "key": "wing", "value": "east"}),
        (
            "aws_dynamodb_resource_policy",
            {"resource_arn": on_aws, "policy": json.dumps({"Statement": [statement]})},
        ),
    )
    initial = Project(tmp_path, {"s.json": tree}).read()
    [table] = initial.tables
    assert (list(indexes_of(table)), tags_of(table), initial.notes) == (
        ["by-isbn", "again"],
        {"wing": "east"},
        [],
    )
    assert json.loads(table.creation["ResourcePolicy"])["Statement"][0]["Resource"] == ARN


def test_a_resource_without_an_instance_gets_no_note(tmp_path):
    export = 'resource "aws_dynamodb_table_export" "it" {\ncount = var.exports\n}\nvariable "exports" {}'
    project = Project(tmp_path, {"main.tf": BOOKS + export})
    assert [len(project.read(exports=count).notes) for count in "01"] == [0, 1]


def test_one_file_names_the_items_that_are_in_a_file_beside_it(tmp_path):
    files = {"main.tf": BOOKS, "seed.tf": 'resource "aws_dynamodb_table_item" "it" {}'}
    [note] = Project(tmp_path, files).read().notes
    assert note.startswith("seed.tf:1: only the tables of main.tf are created")


ROLES = """
resource "aws_iam_role" "lender" {
  assume_role_policy  = file("absent.json")
  managed_policy_arns = ["arn:aws:iam::aws:policy/service-role/AWSLambdaBasicExecutionRole"]
}
resource "aws_iam_role" "auditor" {
  name = "library-auditor"
}
resource "aws_iam_role_policy_attachment" "audit" {
  role       = "library-auditor"
  policy_arn = "arn:aws:iam::aws:policy/AmazonDynamoDBReadOnlyAccess"
}
resource "aws_lambda_function" "lender" {
  function_name = "lend-books"
  role          = aws_iam_role.lender.arn
}
resource "aws_iam_role_policy" "read" {
  role   = aws_iam_role.lender.id
  policy = <<EOF
{"Version": "2012-10-17", "Statement": [
  {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "${aws_s3_bucket.covers.arn}/*"},
  {"Effect": "Allow", "Action": ["dynamodb:GetItem", "dynamodb:Scan"], "Resource": "${aws_dynamodb_table.books.arn}"}]}
EOF
}
data "aws_iam_policy_document" "write" {
  statement {
    actions   = ["dynamodb:PutItem"]
    resources = [aws_dynamodb_table.books.arn]
    condition {
      test     = "ForAllValues:StringEquals"
      variable = "dynamodb:LeadingKeys"
      values   = ["1"]
    }
  }
}
resource "aws_iam_policy" "write" {
  policy = data.aws_iam_policy_document.write.json
}
resource "aws_iam_role_policy_attachment" "write" {
  role       = aws_iam_role.lender.name
  policy_arn = aws_iam_policy.write.arn
}
data "aws_iam_policy_document" "no_scan" {
  statement {
    effect    = "Deny"
    actions   = ["dynamodb:Scan"]
    resources = [aws_dynamodb_table.books.arn]
    principals {
      type        = "*"
      identifiers = ["*"]
    }
  }
}
resource "aws_dynamodb_resource_policy" "books" {
  resource_arn = aws_dynamodb_table.books.arn
  policy       = data.aws_iam_policy_document.no_scan.json
}
"""


def actions_of(described):
    return [statement["Action"] for document in described["policy"] for statement in document["Statement"]]


@pytest.mark.slow
def test_a_function_may_do_what_its_role_and_the_policy_of_the_table_allow(tmp_path):
    Project(tmp_path, {"main.tf": BOOKS + ROLES})
    keys = {"aws_access_key_id": "a", "aws_secret_access_key": "b"}
    with cluster_in_thread(nodes=1) as cluster:
        cluster.load(tmp_path)
        client = boto3.client("dynamodb", "us-east-1", endpoint_url=cluster.url, **keys)
        with cluster.acting_as(tmp_path):
            client.put_item(TableName="books", Item={"isbn": {"S": "1"}})
            assert "Item" in client.get_item(TableName="books", Key={"isbn": {"S": "1"}})
            with pytest.raises(ClientError, match="AccessDenied"):
                client.put_item(TableName="books", Item={"isbn": {"S": "2"}})
            with pytest.raises(ClientError, match="explicit deny in a resource-based policy"):
                client.scan(TableName="books")
        client.close()


@pytest.mark.slow
def test_a_role_is_found_by_its_label_or_name_also_in_a_module(tmp_path):
    Project(tmp_path, {"main.tf": 'module "app" { source = "./app" }', "app/main.tf": BOOKS + ROLES})
    for role in ("lender", "app/lender", "lend-books"):
        described = describe_principal(tmp_path / "main.tf", role=role)
        assert actions_of(described) == [["dynamodb:GetItem", "dynamodb:Scan"], ["dynamodb:PutItem"]]
    described = describe_principal(tmp_path, role="auditor")
    assert (described["principal"], [each["Id"] for each in described["policy"]]) == (
        "library-auditor",
        ["AmazonDynamoDBReadOnlyAccess"],
    )


def test_a_statement_about_dynamodb_with_an_unknown_value_needs_a_parameter(tmp_path):
    text = ROLES.replace("${aws_dynamodb_table.books.arn}", "${data.aws_ssm_parameter.books.value}")
    path = Project(tmp_path, {"main.tf": BOOKS + text}).main
    with pytest.raises(
        ValueError, match=r"main\.tf:\d+: .*--parameter data\.aws_ssm_parameter\.books\.value="
    ):
        describe_principal(path)
    described = describe_principal(path, parameters={"data.aws_ssm_parameter.books.value": ARN})
    assert described["policy"][0]["Statement"][0]["Resource"] == [ARN]


def test_a_role_of_a_state_names_the_tables_of_the_default_account(tmp_path):
    statement = {"Effect": "Allow", "Action": "dynamodb:Query", "Resource": ARN.replace("0" * 12, "1" * 12)}
    role = {"name": "lender", "arn": f"arn:aws:iam::{'1' * 12}:role/lender"}
    inline = {"role": "lender", "policy": json.dumps({"Statement": statement})}
    path = Project(
        tmp_path, {"s.tfstate": state(("aws_iam_role", role), ("aws_iam_role_policy", inline))}
    ).main
    assert describe_principal(path)["policy"][0]["Statement"] == [{**statement, "Resource": [ARN]}]


@pytest.mark.parametrize("module", ["some/grants/aws", "terraform-aws-modules/iam/aws"])
def test_a_module_that_may_add_policies_and_is_not_installed_is_named(module, tmp_path, capsys):
    Project(tmp_path, {"main.tf": BOOKS + ROLES + f'module "grants" {{ source = "{module}" }}'})
    describe_principal(tmp_path)
    assert "run `terraform init`; policies in this part are left out" in capsys.readouterr().err


@pytest.mark.parametrize(("suffix", "action"), [("", "s3:GetObject"), ("/stream/2026", "dynamodb:PutItem")])
def test_a_policy_with_an_action_that_does_not_suit_its_resource_is_left_out(tmp_path, suffix, action):
    statement = {"Effect": "Deny", "Principal": "*", "Action": action, "Resource": "*"}
    policy = f"""
        resource "aws_dynamodb_resource_policy" "it" {{
          resource_arn = "{ARN}{suffix}"
          policy       = jsonencode({json.dumps({"Statement": [statement]})})
        }}
    """
    initial = Project(tmp_path, {"main.tf": BOOKS + policy}).read()
    [note] = initial.notes
    assert ("Invalid policy document" in note, action in repr(initial.tables)) == (True, False)
