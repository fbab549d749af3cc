"""A table's policy recognizes a role under each name that a project gives it, and in the role's local handler."""

import json
import re

import pytest

from dynamodb.support.server import serving, wait_until
from permissions.requests import ACCOUNT, DENIED, Caller, allow, code, deny, policy, signed
from templates.declaring import Project, resource
from trinamo.testing import cluster_in_thread

pytestmark = pytest.mark.slow

ONE = "1" * 12
KEY = {"Key": {"isbn": {"S": "a"}}}
SHARED_ROLE = "IamRoleLambdaExecution"
APP = f"arn:aws:iam::{ACCOUNT}:role/app"


def arn_of(role):
    return {"Fn::GetAtt": [role, "Arn"]}


def deny_others(action, *arns):
    return deny(action, Principal="*", Condition={"ArnNotEquals": {"aws:PrincipalArn": list(arns)}})


def guarded(name, *statements):
    stream = {"StreamViewType": "KEYS_ONLY"}
    return resource(name, ResourcePolicy={"PolicyDocument": policy(*statements)}, StreamSpecification=stream)


def service(table, **function):
    return {
        "service": "shop",
        "provider": {"name": "aws", "iamRoleStatements": [allow()]},
        "functions": {"app": {"handler": "app.handler", **function}},
        "resources": {"Resources": {"Books": table}},
    }


@pytest.fixture(scope="module")
def clusters():
    with (
        cluster_in_thread(nodes=1, shared=True) as default,
        cluster_in_thread(nodes=1, shared=True, account=ONE) as other,
    ):
        yield {ACCOUNT: default, ONE: other}


def denied(cluster):
    request = {"TableName": "books", **KEY}
    codes = {each: Caller(cluster).code(each, request) for each in ("GetItem", "UpdateItem", "DeleteItem")}
    assert set(codes.values()) <= {"", DENIED}
    return [operation for operation, found in codes.items() if found]


@pytest.mark.parametrize(
    ("account", "principal", "expected"),
    [
        (ACCOUNT, {}, ["UpdateItem", "DeleteItem"]),
        (ONE, {"principal": APP}, ["UpdateItem", "DeleteItem"]),
        (ONE, {"principal": f"{APP}2"}, ["GetItem", "UpdateItem"]),
        (ONE, {"principal": APP.replace(ACCOUNT, "2" * 12)}, ["GetItem"]),
    ],
)
def test_a_role_has_the_arn_that_only_its_table_was_given(clusters, account, principal, expected):
    table = guarded(
        "books",
        deny_others("GetItem", arn_of(SHARED_ROLE)),
        deny("UpdateItem", Principal={"AWS": {"Ref": "AWS::AccountId"}}),
        deny("DeleteItem", Principal={"AWS": arn_of(SHARED_ROLE)}),
    )
    cluster = clusters[account]
    cluster.reset()
    cluster.load(service(table), parameters={f"{SHARED_ROLE}.Arn": APP})
    with cluster.acting_as(service(table), **principal):
        assert denied(cluster) == expected


def test_a_principal_of_the_default_account_keeps_its_own_arn(clusters):
    foreign = {"StringNotEquals": {"aws:PrincipalAccount": ONE}}
    table = guarded(
        "books",
        deny_others("GetItem", APP),
        deny("UpdateItem", Principal="*", Condition=foreign),
        deny("DeleteItem", Principal={"AWS": APP}),
    )["Properties"]
    del table["StreamSpecification"]
    table["ResourcePolicy"] = json.dumps(table["ResourcePolicy"]["PolicyDocument"])
    cluster = clusters[ONE]
    cluster.reset()
    cluster.request("CreateTable", table)
    with cluster.acting_as(policy(allow()), principal=APP):
        assert denied(cluster) == ["UpdateItem", "DeleteItem"]


def test_a_terraform_deny_on_a_stream_holds(clusters, tmp_path):
    module = """
        resource "aws_dynamodb_table" "books" {
          name = "books"
          stream_enabled = true
          stream_view_type = "KEYS_ONLY"
          KEYS
        }
        resource "aws_dynamodb_resource_policy" "stream" {
          resource_arn = aws_dynamodb_table.books.stream_arn
          policy = jsonencode({ Statement = [{
            Effect = "Deny", Principal = "*", Action = "dynamodb:DescribeStream"
            Resource = aws_dynamodb_table.books.stream_arn
          }] })
        }
    """
    cluster = clusters[ACCOUNT]
    cluster.reset()
    cluster.load(Project(tmp_path, {"main.tf": module}).main)
    stream = cluster.request("DescribeTable", {"TableName": "books"})["Table"]["LatestStreamArn"]
    with cluster.acting_as(policy(allow())):
        assert Caller(cluster).code("DescribeStream", {"StreamArn": stream}) == DENIED


HANDLER = """
import botocore.session

def handler(event, context):
    db, denied = botocore.session.get_session().create_client("dynamodb"), []
    table = event["Records"][0]["eventSourceARN"].split("/")[1]
    for method in ("get_item", "update_item", "delete_item"):
        try:
            getattr(db, method)(TableName=table, Key={"isbn": {"S": "a"}})
        except db.exceptions.ClientError:
            denied.append(method)
    print(f"<{context.function_name}: {' '.join(denied)}>")
"""


@pytest.mark.parametrize(
    ("setting", "first", "flags"),
    [
        (f"aws_account_id = {ONE}", f"{ONE}:root", ["--processes", "--nodes=3"]),
        ("principal = user/ann", f"{ACCOUNT}:user/ann", ["--nodes=1"]),
    ],
    ids=["root", "user"],
)
def test_a_deny_spares_a_handler_if_it_exempts_its_role_or_the_first_key(tmp_path, setting, first, flags):
    def table(name, *roles):
        return guarded(
            name,
            deny_others("GetItem", *map(arn_of, roles)),
            deny_others("UpdateItem", f"arn:aws:iam::{first}"),
            deny("DeleteItem", Principal="*"),
        )

    def function(**more):
        event = {"Type": "DynamoDB", "Properties": {"Stream": stream, "StartingPosition": "TRIM_HORIZON"}}
        properties = {"CodeUri": ".", "Handler": "app.handler", "Timeout": 60, "Events": {"Changes": event}}
        return {"Type": "AWS::Serverless::Function", "Properties": properties | more}

    stream = {"Fn::GetAtt": ["Books", "StreamArn"]}
    functions = {"Own": function(), "Declared": function(Role=arn_of("Role")), "Stranger": function()}
    resources = {"Books": table("books", "OwnRole", "Role"), "Role": {"Type": "AWS::IAM::Role"}, **functions}
    events = [{"stream": {"type": "dynamodb", "arn": stream}}]
    files = {
        "template.json": {"Resources": resources},
        "serverless.json": service(table("loans", SHARED_ROLE), name="app", timeout=60, events=events),
        "app.py": HANDLER,
        "keys": f"[test]\naws_access_key_id = test\naws_secret_access_key = test\n{setting}\n",
    }
    Project(tmp_path, files)
    expected = dict.fromkeys(["Own", "Declared", "app"], "delete_item") | {"Stranger": "get_item delete_item"}
    project = [f"--init={tmp_path / name}" for name in ("template.json", "serverless.json")]
    project += [f"--function={name}" for name in expected]
    with serving("--auth", str(tmp_path / "keys"), *project, *flags) as server:

        def reports():
            return dict(re.findall(r"<(\w+): ([\w ]*)>", server.complaints()))

        client = signed(server, "test")
        for name in ("books", "loans"):
            client.request("UpdateItem", {"TableName": name, **KEY})
        wait_until(lambda: reports().keys() == expected.keys(), "each handler has reported", 60)
        assert reports() == expected
        assert code(client, "GetItem", {"TableName": "books", **KEY}) == DENIED
