"""Writes a project, and checks single requests against its templates."""

from templates.declaring import KEYED, Project
from trinamo.access.accesses import ApiCall, accesses
from trinamo.access.schemas import TableSchema
from trinamo.bugs.chaos.records.runs import Address, Request, Site
from trinamo.bugs.chaos.rules import KINDS
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.model import Location
from trinamo.bugs.findings.senders import Sender
from trinamo.templates.deployment import read_deployment

KEY = {"isbn": {"S": "1"}}
ARN = {"Fn::GetAtt": "Books.Arn"}
CODE = {"src/loans.py": "def lend(event, context): ...\n"}
DELETE = "DeleteItem", {"TableName": "books", "Key": KEY}
QUERY = "Query", {"TableName": "books", "IndexName": "by-author", "KeyConditionExpression": "author = :a"}


def indexed(name="by-author", key="author", projection="ALL"):
    index = {
        "IndexName": name,
        "KeySchema": [{"AttributeName": key, "KeyType": "HASH"}],
        "Projection": {"ProjectionType": projection},
    }
    definitions = [*KEYED["AttributeDefinitions"], {"AttributeName": key, "AttributeType": "S"}]
    return KEYED | {"AttributeDefinitions": definitions, "GlobalSecondaryIndexes": [index]}


def table(**changes):
    return {"Type": "AWS::DynamoDB::Table", "Properties": {"TableName": "books"} | indexed() | changes}


def allow(actions, resource=ARN, **more):
    names = [each if ":" in each else f"dynamodb:{each}" for each in actions.split()]
    return {"Statement": [{"Effect": "Allow", "Action": names, "Resource": resource, **more}]}


def function(*policies, **changes):
    return {
        "Type": "AWS::Serverless::Function",
        "Properties": {"CodeUri": "src", "Handler": "loans.lend", "Policies": list(policies), **changes},
    }


def sam(lend, **others):
    template = {
        "Parameters": {"Open": {"Type": "String"}, "Stage": {"Type": "String", "Default": "dev"}},
        "Conditions": {"IsProd": {"Fn::Equals": [{"Ref": "Stage"}, "prod"]}},
        "Resources": {"Books": table(), "Lend": lend, **others},
    }
    return {"template.json": template}


def check(
    folder,
    files,
    request=DELETE,
    at="src/loans.py:1:lend",
    *,
    environment=None,
    chosen=(),
    expiry=None,
    is_mocked=False,
    answer=None,
):
    Project(folder, CODE | files)
    suite, (operation, parameters) = Suite(), request
    suite.deploy(read_deployment(folder, chosen), KINDS, environment or {})
    lines = tuple(
        Location(path, int(line), name) for path, line, name in (each.split(":") for each in at.split())
    )
    parts = accesses(ApiCall(operation, parameters, "111122223333", "eu-north-1"))
    suite.observe(
        [
            Request(
                Address(Site(lines, operation)),
                Sender(lines),
                parameters,
                parts,
                answer or {},
                schema=None if is_mocked else TableSchema.of(indexed()),
                expiry=expiry,
            )
        ]
    )
    assert not suite.coverage.errors
    return suite


def level(*arguments, **named):
    suite = check(*arguments, **named)
    assert suite.coverage.deployment.templates, suite.coverage.deployment.unresolved
    return " ".join("confirmed" if each.confirmed else "advice" for each in suite.findings())
