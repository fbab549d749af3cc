"""Which policies a table or a stream accepts, and what they grant to users, sessions and other accounts."""

import json

import pytest

from dynamodb.facts import fact
from permissions.requests import ACCOUNT, ARN, DENIED, DOCS, allow, caller_with, deny, get, policy, query
from trinamo.model.requests.errors import ApiError
from trinamo.testing import cluster_in_thread

IAM, OTHER = f"arn:aws:iam::{ACCOUNT}:", "7" * 12
SESSION = f"arn:aws:sts::{ACCOUNT}:assumed-role/app/trinamo"
ANN = {"AWS": IAM + "user/ann"}


def attach(cluster, *statements, arn=ARN + "docs"):
    cluster.request("PutResourcePolicy", {"ResourceArn": arn, "Policy": json.dumps(policy(*statements))})


@fact("access.42")
@pytest.mark.parametrize(
    ("named", "principal", "expected"),
    [
        (IAM + "user/ann", "user/ann", ""),
        (SESSION, "app", ""),
        (IAM + "role/app", "app", DENIED),
        (ACCOUNT, "user/ann", DENIED),
    ],
)
def test_a_silent_boundary_limits_no_grant_to_a_user_or_session(cluster, named, principal, expected):
    attach(cluster, allow("GetItem", Principal={"AWS": named}))
    caller = caller_with(cluster, allow(), principal=principal, boundary=policy(allow("PutItem")))
    assert caller.code("GetItem", get("ann")) == expected
    assert caller.code("Query", query("ann")) == DENIED
    caller = caller_with(cluster, allow(), principal=principal, boundary=policy(deny("GetItem")))
    assert caller.code("GetItem", get("ann")) == DENIED


@fact("access.42")
def test_a_silent_boundary_limits_no_grant_by_principal_arn(cluster):
    is_app = {"ArnEquals": {"aws:PrincipalArn": IAM + "role/app"}}
    attach(cluster, allow("GetItem", Principal="*", Condition=is_app))
    for principal, expected in (("app", ""), ("other", DENIED)):
        caller = caller_with(cluster, allow(), principal=principal, boundary=policy(allow("PutItem")))
        assert caller.code("GetItem", get("ann")) == expected


@fact("access.45")
def test_not_principal_exempts_only_those_that_it_names_and_nobody_with_a_boundary(cluster):
    attach(cluster, deny("GetItem", NotPrincipal={"AWS": [ACCOUNT, IAM + "role/app", SESSION]}))
    callers = [
        {"principal": "app"},
        {"principal": "other"},
        {"principal": "app", "boundary": policy(allow())},
    ]
    codes = [caller_with(cluster, allow(), **each).code("GetItem", get("ann")) for each in callers]
    assert codes == ["", DENIED, DENIED]


@fact("access.50")
def test_for_any_value_is_false_for_a_missing_key_also_with_if_exists(cluster):
    condition = {"ForAnyValue:StringLikeIfExists": {"dynamodb:LeadingKeys": "a*"}}
    caller = caller_with(cluster, allow(Condition=condition))
    assert caller.code("Query", query("ann")) == ""
    assert caller.code("Scan", {"TableName": "docs"}) == DENIED


@fact("access.76")
def test_another_account_has_only_the_operations_that_aws_supports_for_it():
    with cluster_in_thread(nodes=1) as cluster:
        cluster.request("CreateTable", DOCS)
        attach(cluster, allow(Principal={"AWS": OTHER}))
        guest, table = caller_with(cluster, allow(), account=OTHER), {"TableName": ARN + "docs"}
        assert [guest.code(operation, table) for operation in ("Scan", "DescribeTable")] == ["", ""]
        select = {"Statement": f'SELECT * FROM "{ARN}docs"'}
        for operation, parameters in [
            ("DescribeContinuousBackups", table),
            ("CreateBackup", table | {"BackupName": "stolen"}),
            ("DeleteResourcePolicy", {"ResourceArn": ARN + "docs"}),
            ("ExecuteStatement", select),
            ("ExecuteTransaction", {"TransactStatements": [select]}),
        ]:
            answer = guest.ask(operation, parameters)
            assert answer["Code"] == "ValidationException"
            assert "only supported by accounts that match the resource owner" in answer["message"]
        [response] = guest.ask("BatchExecuteStatement", {"Statements": [select]})["Responses"]
        assert "only supported by accounts" in response["Error"]["Message"]


@pytest.mark.slow
@fact("access.77")
@pytest.mark.parametrize(
    ("of_stream", "statement", "text"),
    [
        (
            False,
            allow("Query describestream ListStreams"),
            '"dynamodb:describestream", "dynamodb:ListStreams"',
        ),
        (False, allow("Scan RestoreTableFromBackup"), 'invalid: "dynamodb:RestoreTableFromBackup"$'),
        (True, allow("GetRecords PutItem"), 'action names are invalid: "dynamodb:PutItem"$'),
        (False, deny() | {"Action": "kms:*"}, "inconsistent with specified vendor"),
        (False, allow("Scan", ARN + "docs/stream/*"), r'relative-id "table/docs/stream/\*" is invalid'),
        (True, allow("GetRecords", ARN + "docs"), 'relative-id "table/docs" is invalid'),
        (
            False,
            allow(Principal={"Service": ["glue.amazonaws.com", "sns.amazonaws.com"]}),
            "service principal",
        ),
        (False, allow(NotPrincipal=ANN), "NotPrincipal is only supported with the Effect Deny"),
        (False, allow("Get* Query", [ARN + "docs/index/*", ARN + "stream"]), None),
        (False, allow(Principal={"Service": "redshift.amazonaws.com"}), None),
        (True, allow("GetRecords DescribeStream", [ARN + "docs/*", ARN + "docs/stream/2030"]), None),
    ],
)
def test_a_policy_must_suit_its_resource(cluster, of_stream, statement, text):
    described = cluster.request("DescribeTable", {"TableName": "docs"})["Table"]
    arn = described["LatestStreamArn" if of_stream else "TableArn"]
    if "NotPrincipal" not in statement:
        statement = {"Principal": ANN} | statement
    if text is None:
        attach(cluster, statement, arn=arn)
        return
    with pytest.raises(ApiError, match=text):
        attach(cluster, statement, arn=arn)
    if not of_stream:
        new = DOCS | {"TableName": "other", "ResourcePolicy": json.dumps(policy(statement))}
        with pytest.raises(ApiError, match=text):
            cluster.request("CreateTable", new)


@fact("access.67")
def test_a_denial_across_accounts_names_the_resource_policy_if_neither_policy_allows():
    with cluster_in_thread(nodes=1) as cluster:
        cluster.request("CreateTable", DOCS)
        guest = caller_with(cluster, allow("Scan"), account=OTHER)
        assert (
            "because no resource-based policy allows"
            in guest.ask("GetItem", get("ann", ARN + "docs"))["Message"]
        )
        attach(cluster, allow(Principal={"AWS": OTHER}))
        assert (
            "because no identity-based policy allows"
            in guest.ask("GetItem", get("ann", ARN + "docs"))["Message"]
        )


@fact("access.53")
@pytest.mark.parametrize(
    ("operator", "expected"),
    [("StringEquals", DENIED), ("StringLike", DENIED), ("StringNotEquals", ""), ("StringNotLike", "")],
)
def test_a_variable_without_a_value_satisfies_only_negated_operators(cluster, operator, expected):
    condition = {operator: {"aws:RequestedRegion": "${aws:PrincipalTag/home}"}}
    assert caller_with(cluster, allow(Condition=condition)).code("GetItem", get("ann")) == expected


@fact("access.39")
def test_a_backup_does_not_have_the_tags_of_its_table(cluster):
    cluster.request("TagResource", {"ResourceArn": ARN + "docs", "Tags": [{"Key": "team", "Value": "red"}]})
    backup = cluster.request("CreateBackup", {"TableName": "docs", "BackupName": "nightly"})["BackupDetails"]
    caller = caller_with(cluster, allow(Condition={"StringEquals": {"aws:ResourceTag/team": "red"}}))
    assert caller.code("Query", query("note", "kind", IndexName="kinds")) == ""
    assert caller.code("DescribeBackup", {"BackupArn": backup["BackupArn"]}) == DENIED


@fact("access.17")
@pytest.mark.parametrize("operation", ["ListExports", "ListImports"])
def test_lists_of_jobs_are_authorized_on_their_table(cluster, operation):
    caller = caller_with(cluster, allow(operation, ARN + "docs"))
    assert [caller.code(operation, {"TableArn": ARN + name}) for name in ("docs", "other")] == ["", DENIED]


@fact("access.18")
def test_tag_operations_are_authorized_on_the_arn_as_it_is_sent():
    elsewhere = {"ResourceArn": ARN.replace("us-east-1", "eu-north-1") + "docs"}
    with cluster_in_thread(nodes=1) as cluster:
        callers = [caller_with(cluster, allow("*", arn)) for arn in (ARN + "docs", elsewhere["ResourceArn"])]
        assert [each.code("ListTagsOfResource", elsewhere) for each in callers] == [
            DENIED,
            "ValidationException",
        ]
