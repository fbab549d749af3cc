"""Requests of keys with policies, as a cluster answers them."""

import json
from functools import partial

import pytest

from dynamodb.facts import fact
from permissions.requests import (
    ACCOUNT,
    ARN,
    DENIED,
    DOCS,
    Caller,
    allow,
    caller_with,
    deny,
    get,
    key,
    only,
    policy,
    put,
    query,
)
from trinamo.testing import cluster_in_thread

OTHER = "2" * 12
T = {"TableName": "docs"}
USER = f"User: arn:aws:sts::{ACCOUNT}:assumed-role/test/trinamo is not authorized to perform: dynamodb:"
OWN_KEYS = allow(Condition=only("LeadingKeys", "ann"))
ROLE = {"AWS": f"arn:aws:iam::{ACCOUNT}:role/test"}


@pytest.fixture(scope="module")
def running():
    with cluster_in_thread(nodes=1) as cluster:
        yield cluster


@pytest.fixture
def root(running):
    """A key without a policy, and a table with the items of ann and bob."""
    running.reset()
    running.request("CreateTable", DOCS)
    for name in ("ann", "bob"):
        running.request("PutItem", put(name, kind=f"of-{name}", secret=f"secret of {name}"))
    return Caller(running)


@pytest.fixture
def having(running, root):
    return partial(caller_with, running)


def attach(root, *statements, arn=ARN + "docs", **more):
    return root.code(
        "PutResourcePolicy", {"ResourceArn": arn, "Policy": json.dumps(policy(*statements)), **more}
    )


def select(name):
    return {"Statement": f"SELECT * FROM docs WHERE pk = '{name}' AND sk = '1'"}


@fact("access.60", "access.61", "access.63")
def test_a_refusal_names_the_caller_the_action_the_resource_and_the_cause(root, having):
    unallowed = "because no identity-based policy allows the dynamodb:PartiQLSelect action"
    for caller, ending in (
        (having(allow("GetItem")), unallowed),
        (having(OWN_KEYS), unallowed),
        (having(allow(), deny()), "with an explicit deny in an identity-based policy"),
    ):
        expected = {"Code": DENIED, "Message": f"{USER}PartiQLSelect on resource: {ARN}docs {ending}"}
        assert caller.ask("ExecuteStatement", select("bob")) == expected
    assert attach(root, deny("GetItem", Principal="*")) == ""
    assert (
        having(allow())
        .ask("GetItem", get("ann"))["Message"]
        .endswith(" with an explicit deny in a resource-based policy")
    )
    root.ask("UpdateTable", {**T, "DeletionProtectionEnabled": True})
    assert having(allow("Get*")).code("DeleteTable", T) == DENIED


@fact("access.23", "access.24", "access.25", "access.66")
def test_leading_keys_limit_everything_but_scans(root, having):
    ann = having(allow(Condition=only("LeadingKeys", "ann", "of-ann")))
    for name, code in (("ann", ""), ("bob", DENIED)):
        writes = [{"PutRequest": {"Item": key("ann", "2")}}, {"PutRequest": {"Item": key(name, "3")}}]
        assert {
            ann.code("Query", query(name)),
            ann.code("Query", query(f"of-{name}", "kind", IndexName="kinds")),
            ann.code("BatchGetItem", {"RequestItems": {"docs": {"Keys": [key("ann", "2"), key(name)]}}}),
            ann.code("BatchWriteItem", {"RequestItems": {"docs": writes}}),
            ann.code("TransactGetItems", {"TransactItems": [{"Get": get(name)}]}),
            ann.code("TransactWriteItems", {"TransactItems": [{"Delete": {**T, "Key": key(name, "3")}}]}),
        } == {code}
    assert [item["pk"]["S"] for item in ann.ask("Scan", T)["Items"]].count("bob") == 1


@fact("access.64", "access.65")
def test_partiql_refuses_single_statements(root, having):
    ann = having(OWN_KEYS)
    statements = [select("bob"), select("ann"), {"Statement": "nonsense"}]
    refused, answered, invalid = ann.ask("BatchExecuteStatement", {"Statements": statements})["Responses"]
    assert (refused["Error"]["Code"], refused["TableName"]) == ("AccessDenied", "docs")
    assert refused["Error"]["Message"].startswith(USER)
    assert answered["Item"]["pk"] == {"S": "ann"}
    assert [invalid] == root.ask("BatchExecuteStatement", {"Statements": statements[2:]})["Responses"]
    deletes = [{"Statement": f"DELETE FROM docs WHERE pk = '{name}' AND sk = '1'"} for name in ("ann", "bob")]
    cancelled = ann.ask("ExecuteTransaction", {"TransactStatements": deletes})
    assert [each["Code"] for each in cancelled["CancellationReasons"]] == ["None", "AccessDenied"]
    assert root.ask("Scan", T)["Count"] == 2


@fact("access.28", "access.29")
def test_attributes_limit_what_is_named_and_not_what_is_returned(root, having):
    named = only("Attributes", "pk", "sk", "kind")
    loose = having(allow(Condition=named))
    settings = {"dynamodb:Select": "SPECIFIC_ATTRIBUTES", "dynamodb:ReturnValues": "NONE"}
    strict = having(allow(Condition=named | {"StringEqualsIfExists": settings}))
    assert loose.code("GetItem", {**get("ann"), "ProjectionExpression": "secret"}) == DENIED
    assert "secret" in loose.ask("GetItem", get("ann"))["Item"]
    assert strict.code("GetItem", get("ann")) == DENIED
    assert list(strict.ask("GetItem", {**get("ann"), "ProjectionExpression": "kind"})["Item"]) == ["kind"]
    assert strict.code("PutItem", {**put("ann"), "ReturnValues": "ALL_OLD"}) == DENIED
    assert "secret" in loose.ask("PutItem", {**put("ann"), "ReturnValues": "ALL_OLD"})["Attributes"]
    assert root.ask("GetItem", get("ann"))["Item"] == key("ann")


@fact("access.35")
def test_conditions_see_the_tags_of_tables_and_streams(root, having):
    team = having(allow(Condition={"StringEquals": {"aws:ResourceTag/team": "a"}}))
    stream = root.ask("DescribeTable", T)["Table"]["LatestStreamArn"]

    def codes():
        on_index = team.code("Scan", {**T, "IndexName": "kinds"})
        return team.code("Scan", T), on_index, team.code("DescribeStream", {"StreamArn": stream})

    assert codes() == (DENIED, DENIED, DENIED)
    for arn, expected in ((ARN + "docs", ("", "", DENIED)), (stream, ("", "", ""))):
        assert root.code("TagResource", {"ResourceArn": arn, "Tags": [{"Key": "team", "Value": "a"}]}) == ""
        assert codes() == expected


@fact("access.70")
def test_the_policy_of_a_table_governs_its_indexes_and_not_its_stream(root, having):
    created = {**DOCS, "TableName": "new", "ResourcePolicy": json.dumps(policy(deny(Principal=ROLE)))}
    stream = root.ask("CreateTable", created)["TableDescription"]["LatestStreamArn"]
    caller = having(allow())
    assert caller.code("Scan", {"TableName": "new", "IndexName": "kinds"}) == DENIED
    shard = caller.ask("DescribeStream", {"StreamArn": stream})["StreamDescription"]["Shards"][0]["ShardId"]
    iterator = caller.ask(
        "GetShardIterator", {"StreamArn": stream, "ShardId": shard, "ShardIteratorType": "LATEST"}
    )
    assert caller.code("GetRecords", iterator) == ""
    assert attach(root, deny("GetRecords", Principal=ROLE), arn=stream) == ""
    assert caller.code("GetRecords", iterator) == DENIED


@fact("access.72")
def test_a_caller_must_confirm_a_policy_that_locks_it_out(root, having):
    caller, lock = having(allow()), deny(Principal="*")
    assert attach(caller, lock) == DENIED
    assert attach(caller, lock, ConfirmRemoveSelfResourceAccess=True) == ""
    assert caller.code("DeleteResourcePolicy", {"ResourceArn": ARN + "docs"}) == DENIED
    assert root.code("DeleteResourcePolicy", {"ResourceArn": ARN + "docs"}) == ""


@fact("access.44", "access.62", "access.73")
def test_another_account_needs_both_policies(root, having):
    foreign, without = (having(allow(actions), account=OTHER) for actions in ("*", "Scan"))
    asked = get("ann", ARN + "docs")
    assert foreign.code("GetItem", get("ann")) == "ResourceNotFoundException"
    assert foreign.ask("GetItem", asked)["Message"].endswith(
        "no resource-based policy allows the dynamodb:GetItem action"
    )
    assert foreign.ask("DescribeTable", {"TableName": ARN + "docs"})["Message"] == "Access is denied"
    assert attach(root, allow(Principal={"AWS": OTHER})) == ""
    assert (foreign.code("GetItem", asked), without.code("GetItem", asked)) == ("", DENIED)
    backup = root.ask("CreateBackup", {**T, "BackupName": "copy"})["BackupDetails"]["BackupArn"]
    assert foreign.ask("DescribeBackup", {"BackupArn": backup})["Message"] == "Access is denied"
    assert root.code("UpdateTable", {**T, "SSESpecification": {"Enabled": True}}) == ""
    managed = root.ask("DescribeTable", T)["Table"]["SSEDescription"]["KMSMasterKeyArn"]
    assert foreign.code("GetItem", asked) == DENIED
    for key_id, code in (("alias/own", ""), (managed, DENIED)):
        encryption = {"SSEType": "KMS", "KMSMasterKeyId": key_id}
        assert root.code("UpdateTable", {**T, "SSESpecification": encryption}) == ""
        assert root.ask("DescribeTable", T)["Table"]["SSEDescription"]["Status"] == "ENABLED"
        assert foreign.code("GetItem", asked) == code


def test_a_role_acts_in_the_account_of_the_key_that_it_stands_in_for(running, root):
    other = Caller(running, OTHER)
    assert other.code("CreateTable", DOCS) == ""
    with running.acting_as(policy(OWN_KEYS)):
        assert (root.code("GetItem", get("ann")), other.code("GetItem", get("ann"))) == ("", "")
        assert other.code("GetItem", get("ann", ARN + "docs")) == DENIED
