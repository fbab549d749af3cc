"""Files of other tools become the CreateTable requests that these tools would send."""

import json
from pathlib import Path
from typing import Any

import pytest

from trinamo.templates import Declared, Given, read_declaration

KEYS = [{"AttributeName": "id", "KeyType": "HASH"}, {"AttributeName": "at", "KeyType": "RANGE"}]
ATTRIBUTES = [
    {"AttributeName": "id", "AttributeType": "S"},
    {"AttributeName": "at", "AttributeType": "N"},
]
REQUEST: dict[str, Any] = {
    "TableName": "orders",
    "AttributeDefinitions": ATTRIBUTES,
    "KeySchema": KEYS,
    "BillingMode": "PAY_PER_REQUEST",
}


def requests(declared: Declared, **parameters: str) -> list[dict[str, Any]]:
    return [table.request for table in read_declaration(declared, Given(parameters)).tables]


def write(path: Path, text: str) -> Path:
    path.write_text(text)
    return path


CLOUDFORMATION = """\
AWSTemplateFormatVersion: 2010-09-09
Parameters:
  Stage: {Type: String, Default: dev}
  Units: {Type: Number, Default: "5"}
Conditions:
  IsProduction: !Equals [!Ref Stage, prod]
Mappings:
  Names: {prod: {suffix: live}, dev: {suffix: trial}}
Resources:
  Bucket:
    Type: AWS::S3::Bucket
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: !Sub "${Stage}-orders-${AWS::Region}"
      AttributeDefinitions:
        - {AttributeName: id, AttributeType: N}
      KeySchema:
        - AttributeName: id
          KeyType: HASH
      BillingMode: !If [IsProduction, PROVISIONED, !Ref AWS::NoValue]
      ProvisionedThroughput: {ReadCapacityUnits: !Ref Units, WriteCapacityUnits: 1}
      StreamSpecification: {StreamViewType: NEW_IMAGE}
      TimeToLiveSpecification: {AttributeName: expires, Enabled: "true"}
      SSESpecification: {KMSMasterKeyId: !ImportValue key}
      Tags:
        - {Key: bucket, Value: !GetAtt Bucket.Arn}
        - {Key: since, Value: 2024-01-01}
        - {Key: name, Value: !Join ["-", [!Ref Orders, !FindInMap [Names, !Ref Stage, suffix]]]}
  Archive:
    Type: AWS::DynamoDB::Table
    Condition: IsProduction
"""


def test_a_cloudformation_template_is_evaluated_with_parameters(tmp_path: Path) -> None:
    template = write(tmp_path / "template.yaml", CLOUDFORMATION)
    [orders] = requests(template)
    assert orders == {
        "TableName": "dev-orders-us-east-1",
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "N"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "ProvisionedThroughput": {"ReadCapacityUnits": 5, "WriteCapacityUnits": 1},
        "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
        "TimeToLiveSpecification": {"AttributeName": "expires", "Enabled": True},
        "Tags": [
            {"Key": "bucket", "Value": "arn:aws:dynamodb:us-east-1:000000000000:table/Bucket"},
            {"Key": "since", "Value": "2024-01-01"},
            {"Key": "name", "Value": "dev-orders-us-east-1-trial"},
        ],
    }
    orders, archive = requests(template, Stage="prod")
    assert (orders["TableName"], orders["BillingMode"]) == ("prod-orders-us-east-1", "PROVISIONED")
    assert archive == {"TableName": "Archive"}


def test_a_template_may_be_json_or_an_object(tmp_path: Path) -> None:
    properties = {**REQUEST, "TableName": {"Fn::Sub": ["${a}-${!b}", {"a": {"Ref": "Orders"}}]}}
    properties["TableName"] = {"Fn::Sub": ["${a}-${!b}", {"a": "x"}]}
    tree = {"Resources": {"Orders": {"Type": "AWS::DynamoDB::Table", "Properties": properties}}}
    expected = [{**REQUEST, "TableName": "x-${b}"}]
    assert requests(tree) == expected
    assert requests(write(tmp_path / "template.json", json.dumps(tree))) == expected


def test_sams_simple_tables_have_one_key(tmp_path: Path) -> None:
    text = """\
Transform: AWS::Serverless-2016-10-31
Resources:
  Plain: {Type: AWS::Serverless::SimpleTable}
  Named:
    Type: AWS::Serverless::SimpleTable
    Properties: {TableName: named, PrimaryKey: {Name: n, Type: Number}, Tags: {team: sales}}
"""
    plain, named = requests(write(tmp_path / "template.yml", text))
    assert plain == {
        "TableName": "Plain",
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
    }
    assert named["AttributeDefinitions"] == [{"AttributeName": "n", "AttributeType": "N"}]
    assert (named["TableName"], named["Tags"]) == ("named", [{"Key": "team", "Value": "sales"}])


SERVERLESS = """\
service: shop
provider: {name: aws, stage: "${opt:stage, 'dev'}"}
custom:
  table: ${self:service}-${sls:stage}
  keys:
    - {AttributeName: id, KeyType: HASH}
resources:
  Resources:
    Orders:
      Type: AWS::DynamoDB::Table
      Properties:
        TableName: ${self:custom.table}-orders-${self:provider.stage}
        KeySchema: ${self:custom.keys}
        Tags: [{Key: region, Value: !Sub "${AWS::Region}"}]
"""


def test_variables_of_the_serverless_framework_are_resolved(tmp_path: Path) -> None:
    path = write(tmp_path / "serverless.yml", SERVERLESS)
    [orders] = requests(path, stage="test")
    assert orders == {
        "TableName": "shop-test-orders-test",
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "Tags": [{"Key": "region", "Value": "us-east-1"}],
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "text", "reason"),
    [
        ("a.yaml", "Resources:\n  A: [}", "a.yaml:2: this is not YAML: "),
        ("a.json", '{\n"Resources": }', "a.json:2: this is not JSON: "),
        ("a.yaml", "- 1", "a.yaml:1: this is not an object"),
        ("a.json", '{"a": 1}', "a.json:1: this file contains no CreateTable request, no "),
        (
            "a.yaml",
            CLOUDFORMATION.replace("!Ref Units", "!Ref Unit"),
            "a.yaml:22: there is no parameter or resource Unit",
        ),
        (
            "a.yaml",
            CLOUDFORMATION.replace(", Default: dev", ""),
            "a.yaml:15: the parameter Stage has no default: give it as a parameter (--parameter Stage=…)",
        ),
        (
            "a.yaml",
            CLOUDFORMATION.replace("!Ref Units", "!ImportValue x"),
            "a.yaml:22: the export x is only known on AWS: give it as a parameter",
        ),
        (
            "serverless.yml",
            SERVERLESS.replace("${self:custom.keys}", "${file(keys.yml):keys}"),
            "serverless.yml:13: ${file(keys.yml):keys} has no value here",
        ),
        (
            "serverless.yml",
            SERVERLESS.replace("${sls:stage}", "${self:custom.table}"),
            "serverless.yml:4: this variable refers to itself",
        ),
        (
            "a.tf.json",
            '{"resource": {"aws_dynamodb_table": {\n"a": {"name": "a"}}}}',
            "a.tf.json:2: this table has no hash_key",
        ),
    ],
)
def test_an_error_names_the_file_and_the_line(name: str, text: str, reason: str, tmp_path: Path) -> None:
    with pytest.raises(ValueError) as refusal:
        requests(write(tmp_path / name, text))
    assert str(refusal.value).startswith(f"{tmp_path}/{reason}")
    assert "\n" not in str(refusal.value)


TERRAFORM = {
    "name": "orders",
    "billing_mode": "PAY_PER_REQUEST",
    "hash_key": "id",
    "range_key": "at",
    "attribute": [{"name": "id", "type": "S"}, {"name": "at", "type": "N"}],
    "ttl": {"attribute_name": "expires", "enabled": True},
    "tags": {"team": "sales"},
}
OF_TERRAFORM = {
    **REQUEST,
    "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "expires"},
    "Tags": [{"Key": "team", "Value": "sales"}],
}


@pytest.mark.parametrize(
    "declared",
    [
        {"resource": {"aws_dynamodb_table": {"orders": TERRAFORM}}},
        {"resource": {"aws_dynamodb_table": [{"orders": [TERRAFORM]}]}},
        {
            "planned_values": {
                "root_module": {
                    "child_modules": [{"resources": [{"type": "aws_dynamodb_table", "values": TERRAFORM}]}],
                    "resources": [{"type": "aws_s3_bucket", "values": {}}],
                }
            }
        },
    ],
)
def test_terraforms_json_has_tables(declared: dict[str, Any], tmp_path: Path) -> None:
    assert requests(declared) == [OF_TERRAFORM]
    assert requests(write(tmp_path / "declared.json", json.dumps(declared))) == [OF_TERRAFORM]


def test_indexes_and_capacity_of_terraform() -> None:
    table = {
        **TERRAFORM,
        "billing_mode": None,
        "read_capacity": 5,
        "write_capacity": 2,
        "stream_enabled": True,
        "stream_view_type": "KEYS_ONLY",
        "local_secondary_index": [{"name": "local", "range_key": "n", "projection_type": "KEYS_ONLY"}],
        "global_secondary_index": {
            "name": "everywhere",
            "hash_key": "n",
            "projection_type": "INCLUDE",
            "non_key_attributes": ["x"],
            "read_capacity": 1,
            "write_capacity": 1,
        },
    }
    [request] = requests({"resource": {"aws_dynamodb_table": {"orders": table}}})
    assert request["ProvisionedThroughput"] == {"ReadCapacityUnits": 5, "WriteCapacityUnits": 2}
    assert request["LocalSecondaryIndexes"] == [
        {
            "IndexName": "local",
            "KeySchema": [
                {"AttributeName": "id", "KeyType": "HASH"},
                {"AttributeName": "n", "KeyType": "RANGE"},
            ],
            "Projection": {"ProjectionType": "KEYS_ONLY"},
        }
    ]
    assert request["GlobalSecondaryIndexes"] == [
        {
            "IndexName": "everywhere",
            "KeySchema": [{"AttributeName": "n", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["x"]},
            "ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1},
        }
    ]
    assert request["StreamSpecification"] == {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
