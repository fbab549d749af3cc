"""CloudFormation's functions and Serverless variables: valid ones have the predicted value, in JSON and in YAML."""

import json

import yaml

from fuzzers.mutation import damaged, reshaped
from fuzzers.templates import check_any, check_name

VARIABLES = ("self:custom.a", "self:custom.b", "self:custom", "self:resources", "opt:stage", "file(template.yml):custom", "'x'", "env:X")  # fmt: skip


def check(random, directory):
    written, value = string(random, 3)
    tree, path = template({"Fn::Join": ["", ["name", written]]}), directory / "template.yml"
    if random.random() < 0.25:
        return check_name(path, encoded(random, tree), f"name{value}")
    if random.random() < 0.25:
        tree = {
            "service": "shop",
            "provider": {"stage": variable(random, 1)},
            "custom": {"a": variable(random, 2), "b": [variable(random, 1)]},
            "resources": template(variable(random, 3)),
        }
    if random.random() < 0.3:
        return check_any(path, damaged(random, encoded(random, tree)))
    return check_any(path, encoded(random, reshaped(random, tree)))


def encoded(random, tree):
    """YAML has an alias for each object that occurs twice."""
    return (json.dumps(tree) if random.random() < 0.6 else yaml.dump(tree, Dumper=yaml.CSafeDumper)).encode()


def template(name):
    properties = {
        "TableName": name,
        "AttributeDefinitions": [{"AttributeName": "k", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}],
        "ProvisionedThroughput": {"ReadCapacityUnits": "1", "WriteCapacityUnits": {"Fn::Length": [1]}},
        "StreamSpecification": {"StreamViewType": "KEYS_ONLY"},
        "Tags": [{"Key": "name", "Value": name}],
    }
    mapping = {
        "EventSourceArn": {"Fn::GetAtt": "Ta.StreamArn"},
        "FunctionName": "f",
        "StartingPosition": "LATEST",
    }
    table = {"Type": "AWS::DynamoDB::Table", "Condition": "Yes", "Properties": properties}
    return {
        "Parameters": {"Stage": {"Type": "String", "Default": "dev"}},
        "Mappings": {"Sizes": {"dev": {"name": "small"}}},
        "Conditions": {
            "Yes": {"Fn::Equals": [{"Ref": "Stage"}, "dev"]},
            "No": {"Fn::Not": [{"Condition": "Yes"}]},
        },
        "Resources": {
            "Fn::ForEach::Tables": ["X", ["a"], {"T${X}": table}],
            "Mapping": {"Type": "AWS::Lambda::EventSourceMapping", "Properties": mapping},
        },
    }


def string(random, depth):
    """Return a function and its value."""
    if depth == 0:
        value = "".join(random.choices("ab1-", k=random.randint(1, 4)))
        return random.choice(((value, value), ({"Ref": "Stage"}, "dev"), ({"Ref": "X"}, "a")))
    (a, x), (b, y) = (string(random, random.randrange(depth)) for _ in range(2))
    return random.choice((
        ({"Fn::Join": ["-", [a, {"Ref": "AWS::NoValue"}, b, a]]}, f"{x}-{y}-{x}"),
        ({"Fn::Sub": ["${A}.${Stage}.${B}", {"A": a, "B": b}]}, f"{x}.dev.{y}"),
        ({"Fn::If": ["Yes", a, b]}, x),
        ({"Fn::If": ["No", a, b]}, y),
        ({"Fn::Select": [1, [a, b]]}, y),
        ({"Fn::Select": ["0", {"Fn::Split": ["-", a]}]}, x.split("-")[0]),
        ({"Fn::FindInMap": ["Sizes", a, "name", {"DefaultValue": b}]}, "small" if x == "dev" else y),
        ({"Fn::Select": [1, {"Fn::Split": ['"', {"Fn::ToJsonString": [a]}]}]}, x),
    ))  # fmt: skip


def variable(random, depth):
    if depth == 0:
        return random.choice(VARIABLES)
    a, b = (variable(random, random.randrange(depth)) for _ in range(2))
    return random.choice(
        ("dev", f"${{{a}}}", f"${{{a}, {b}}}", f"${{{a}}}-${{{b}}}", f"${{self:custom.{a}}}")
    )
