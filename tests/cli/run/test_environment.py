"""The environment that `trinamo run` gives to its command."""

import json

import pytest

from trinamo.cli.run.environment import region_of, variables_of_tables
from trinamo.server.launch.child_environment import environment_of
from trinamo.templates import Given
from trinamo.templates.initial_data import read_initial

URL = "http://127.0.0.1:1"

SAM = """
Globals: {Function: {Environment: {Variables: {ORDERS: !Ref Orders}}}}
Conditions: {Never: !Equals [a, b]}
Resources:
  Orders: {Type: AWS::Serverless::SimpleTable, Properties: {TableName: orders}}
  Carts: {Type: AWS::Serverless::SimpleTable}
  Api:
    Type: AWS::Serverless::Function
    Properties:
      Environment:
        Variables: {SECRET: !ImportValue other, QUEUE: !GetAtt Api.Url, LEVEL: debug, ARN: !GetAtt Orders.Arn, TABLE: !Ref Carts}
  Worker:
    Type: AWS::Lambda::Function
    Properties: {Environment: {Variables: {TABLE: !Ref Orders, LIST: [a]}}}
  Unused:
    Type: AWS::Lambda::Function
    Condition: Never
    Properties: {Environment: {Variables: {ORDERS: !Ref Carts}}}
"""
SERVERLESS = """
service: shop
provider: {region: eu-west-1, environment: {SECRET: "${ssm:/secret}", ORDERS: "${self:service}-orders"}}
functions:
  plain: {handler: a}
  api: {environment: {SAME: {Ref: Orders}}}
resources:
  Resources:
    Orders: {Type: AWS::Serverless::SimpleTable, Properties: {TableName: "${self:provider.environment.ORDERS}"}}
"""
TERRAFORM = """
resource "aws_dynamodb_table" "orders" {
  name = "orders"
  hash_key = "id"
  attribute {
    name = "id"
    type = "S"
  }
  global_secondary_index {
    name = "by-id"
    hash_key = "id"
    projection_type = "ALL"
  }
}
resource "aws_lambda_function" "api" {
  environment {
    variables = { QUEUE = aws_sqs_queue.jobs.url, ORDERS = aws_dynamodb_table.orders.name, INDEX = "by-id" }
  }
}
module "worker" {
  source = "terraform-aws-modules/lambda/aws"
  environment_variables = { SAME = aws_dynamodb_table.orders.id }
}
"""
TABLE = {"name": "orders", "hash_key": "id", "attribute": [{"name": "id", "type": "S"}]}
FUNCTION = {"environment": [{"variables": {"ORDERS": "orders", "LEVEL": "debug"}}]}
STATE = {
    "version": 4,
    "resources": [
        {"type": "aws_dynamodb_table", "instances": [{"attributes": TABLE}]},
        {"type": "aws_lambda_function", "instances": [{"attributes": FUNCTION}]},
    ],
}


@pytest.fixture
def read(tmp_path):
    def read(name, text, **environment):
        (tmp_path / name).write_text(text)
        return read_initial([tmp_path / name], Given({}, environment))

    return read


@pytest.mark.parametrize(
    ("name", "text", "variables"),
    [
        ("serverless.yml", SERVERLESS, {"ORDERS": "shop-orders", "SAME": "shop-orders"}),
        ("main.tf", TERRAFORM, {"ORDERS": "orders", "INDEX": "by-id", "SAME": "orders"}),
        ("terraform.tfstate", json.dumps(STATE), {"ORDERS": "orders"}),
    ],
    ids=["serverless", "terraform", "state"],
)
def test_the_variables_of_functions_that_name_tables_are_set(read, name, text, variables):
    initial = read(name, text)
    assert variables_of_tables(initial.environments, initial.tables, {}) == variables


def test_a_variable_is_not_set_if_functions_disagree_or_the_user_has_set_it(read, capsys):
    initial = read("template.yaml", SAM)
    variables = variables_of_tables(initial.environments, initial.tables, {})
    assert (variables.pop("ARN").endswith(":table/orders"), variables) == (True, {"ORDERS": "orders"})
    assert initial.notes == []
    assert (
        "TABLE is not set, because the template's functions have different values: Carts, orders"
        in capsys.readouterr().err
    )
    given = {"TABLE": "Carts", "ORDERS": "live"}
    assert list(variables_of_tables(initial.environments, initial.tables, given)) == ["ARN"]
    assert capsys.readouterr().err == "trinamo: ORDERS stays 'live', although the template gives it orders\n"


@pytest.mark.parametrize(
    ("given", "region"),
    [
        ({}, "eu-west-1"),
        ({"AWS_REGION": "us-west-2"}, "eu-west-1"),
        ({"AWS_DEFAULT_REGION": "us-east-1"}, "us-east-1"),
    ],
)
def test_the_region_is_one_that_has_the_tables(read, given, region):
    assert region_of(given, read("serverless.yml", SERVERLESS, **given).tables) == region


def test_without_tables_the_region_is_that_of_the_user():
    assert [region_of({"AWS_REGION": each}, ()) for each in ("us-west-2", "", "a b")] == [
        "us-west-2",
        "us-east-1",
        "us-east-1",
    ]


@pytest.mark.parametrize(
    ("given", "used"),
    [
        (None, URL),
        ("http://localhost:4566", "http://localhost:4566"),
        ("https://S3.amazonaws.com:443/", URL),
        ("https://s3.eusc-de-east-1.amazonaws.eu", URL),
    ],
)
def test_other_services_reach_only_an_emulator_of_the_user(given, used):
    inherited = {"AWS_ENDPOINT_URL_DYNAMODB": "http://localhost:8000"} | (
        {"AWS_ENDPOINT_URL": given} if given else {}
    )
    variables = environment_of(inherited, URL, "us-east-1", None)
    assert (variables["AWS_ENDPOINT_URL"], variables["AWS_ENDPOINT_URL_DYNAMODB"]) == (used, URL)


def test_the_hosts_that_bypass_the_proxy_are_kept():
    inherited = {"HTTP_PROXY": "http://127.0.0.1:9", "NO_PROXY": "intranet"}
    variables = environment_of(inherited, URL, "us-east-1", None)
    assert variables["NO_PROXY"] == variables["no_proxy"] == "intranet,127.0.0.1"


def test_no_credentials_of_the_user_remain():
    names = "ACCESS_KEY_ID SECRET_ACCESS_KEY SESSION_TOKEN PROFILE WEB_IDENTITY_TOKEN_FILE CONTAINER_CREDENTIALS_FULL_URI"
    inherited = {f"AWS_{name}": "mine" for name in (*names.split(), "CONFIG_FILE", "SHARED_CREDENTIALS_FILE")}
    inherited["AWS_BEARER_TOKEN_BEDROCK"] = "mine"
    variables = environment_of(inherited | {"OTHER": "mine"}, URL, "us-east-1", None)
    assert [name for name, value in variables.items() if value == "mine"] == ["OTHER"]
