"""A policy is evaluated for the caller and the resource with which the request is then performed."""

import json

import pytest

from dynamodb.support.server import serving
from permissions.requests import (
    ARN,
    DENIED,
    DOCS,
    Caller,
    allow,
    caller_with,
    code,
    deny,
    get,
    key,
    policy,
    signed,
)
from trinamo.permissions.errors import Undecided
from trinamo.permissions.needs import ApiCall, needs_of
from trinamo.testing import cluster_in_thread

OWN, OTHER = "4" * 12, "5" * 12
OWN_DOCS = f"arn:aws:dynamodb:us-east-1:{OWN}:table/docs"


@pytest.fixture(scope="module")
def of_one_account():
    with cluster_in_thread(nodes=1, shared=True, regions=True, account=OWN) as cluster:
        assert cluster.request("CreateTable", DOCS)["TableDescription"]["TableArn"] == OWN_DOCS
        yield cluster


@pytest.mark.parametrize("name", ["docs", OWN_DOCS, OWN_DOCS.replace(OWN, OTHER)])
def test_with_regions_and_an_account_a_policy_holds_under_every_name(of_one_account, name):
    cluster, request = of_one_account, get("ann", name)
    for statements, expected in (
        ([allow(), deny("GetItem", OWN_DOCS)], DENIED),
        ([allow("GetItem", OWN_DOCS)], ""),
        ([allow("GetItem", ARN + "docs")], ""),  # as a template without parameters names it
        ([allow("GetItem", OWN_DOCS.replace("us-east-1", "eu-west-1"))], DENIED),
    ):
        assert caller_with(cluster, *statements).code("GetItem", request) == expected
        with cluster.acting_as(policy(*statements)):
            assert [Caller(cluster, each).code("GetItem", request) for each in ("a", OTHER)] == [expected] * 2


@pytest.mark.parametrize("regions", [False, True])
def test_an_arn_with_an_empty_field_matches_no_table(regions):
    with cluster_in_thread(nodes=1, shared=True, regions=regions) as cluster:
        cluster.request("CreateTable", DOCS)
        for field in OWN, "us-east-1":
            arn = OWN_DOCS.replace(field, "")
            assert caller_with(cluster, allow("GetItem", arn)).code("GetItem", get("ann")) == DENIED
            assert caller_with(cluster, allow(), deny("GetItem", arn)).code("GetItem", get("ann")) == ""


def test_the_least_policy_names_the_account_that_has_the_tables(of_one_account):
    of_one_account.least_policy(clear=True)
    Caller(of_one_account).ask("GetItem", get("ann"))
    Caller(of_one_account, OTHER).ask("ListBackups", {"TableName": "docs"})
    assert of_one_account.least_policy() == policy(
        allow("GetItem", [OWN_DOCS]), allow("ListBackups", [OWN_DOCS + "/backup/*"])
    )


def test_a_principal_of_another_account_stays_foreign(of_one_account):
    visitor = caller_with(of_one_account, allow(), principal=f"arn:aws:iam::{OTHER}:role/visitor")
    assert "no resource-based policy" in visitor.ask("GetItem", get("ann", OWN_DOCS))["Message"]


def test_a_backup_is_protected_whichever_region_its_arn_names(of_one_account):
    made = of_one_account.request("CreateBackup", {"TableName": "docs", "BackupName": "weekly"})
    moved = {"BackupArn": made["BackupDetails"]["BackupArn"].replace("us-east-1", "ap-south-1")}
    assert Caller(of_one_account).code("DescribeBackup", moved) == ""
    limited = caller_with(of_one_account, allow(), deny("*", OWN_DOCS + "/backup/*"))
    assert [limited.code(each, moved) for each in ("DescribeBackup", "DeleteBackup")] == [DENIED] * 2


def test_a_policy_for_all_tables_allows_the_lists(cluster):
    of_all, of_one = (caller_with(cluster, allow("*", ARN + each)) for each in ("*", "docs*"))
    for operation in ("ListTables", "ListStreams", "ListBackups"):
        assert (of_all.code(operation, {}), of_one.code(operation, {})) == ("", DENIED)
    assert of_one.code("ListStreams", {"TableName": "docs"}) == ""


def test_a_bulk_operation_is_authorized_by_its_arn(cluster):
    jobs = ARN.replace("table/", "bulk-operation/")
    for operation in ("DescribeBulkOperation", "CancelBulkOperation"):
        request = {"BulkOperationArn": jobs + "01234567890123-abcdef01"}
        assert caller_with(cluster, allow()).code(operation, request) == "ResourceNotFoundException"
        assert caller_with(cluster, allow(), deny("*", jobs + "*")).code(operation, request) == DENIED


def test_keys_beyond_those_that_are_read_are_never_allowed():
    """An upstream may accept larger batches than DynamoDB does."""
    request = {"RequestItems": {"docs": {"Keys": [key(str(each)) for each in range(150)]}}}
    assert [type(each) for each in needs_of(ApiCall("BatchGetItem", request, OWN, "us-east-1"))] == [
        Undecided
    ]


@pytest.mark.slow
def test_with_auth_and_shared_tables_the_policy_of_a_table_holds_for_all_keys(tmp_path):
    profile = "[{0}]\naws_access_key_id = {0}\naws_secret_access_key = test\n".format
    (tmp_path / "keys").write_text(profile("plain") + profile(OTHER))
    with serving("--nodes", "1", "--shared", "--auth", str(tmp_path / "keys")) as server:
        plain, other = signed(server, "plain"), signed(server, OTHER)
        plain.request("CreateTable", DOCS)
        attached = json.dumps(policy(deny("GetItem", ARN + "docs", Principal="*")))
        plain.request("PutResourcePolicy", {"ResourceArn": ARN + "docs", "Policy": attached})
        for each in (plain, other):
            assert code(each, "GetItem", get("ann")) == DENIED
            assert code(each, "Scan", {"TableName": "docs"}) == ""
