"""Issued keys, `acting_as` and the least policy, with each kind of client and cluster."""

import asyncio
import json
from concurrent.futures import ThreadPoolExecutor

import orjson
import pytest
from botocore.exceptions import ClientError

import trinamo.client
import trinamo.testing
from dynamodb.support.clients import connect
from permissions.requests import (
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
from trinamo.gateway import seen_actions
from trinamo.gateway.http.protocol import DYNAMODB
from trinamo.model.requests.signing import Credentials
from trinamo.server.layers.authorization import permissions
from upstream.engines import front

T = {"TableName": "docs"}
UNKNOWN = "UnrecognizedClientException"
OF_ANN = policy(allow(Sid="Own", Condition=only("LeadingKeys", "ann")))


@pytest.fixture
def unused_cluster():
    """In the shared cluster, a rejected request of an earlier test keeps the layer until Python collects that request."""
    with trinamo.testing.cluster_in_thread(nodes=1, shared=True) as cluster:
        cluster.load(DOCS)
        yield cluster


def layers(cluster):
    return cluster._thread.cluster._cluster.layers


def test_acting_as_judges_clients_of_any_age_until_its_block_ends(unused_cluster):
    cluster = unused_cluster
    older, keyed = connect(cluster.url), caller_with(cluster, allow("Scan"))
    older.get_item(**get("bob"))
    with cluster.acting_as(OF_ANN):
        for client in (older, connect(cluster.url, account="1" * 12)):
            client.get_item(**get("ann"))
            with pytest.raises(ClientError, match=DENIED):
                client.get_item(**get("bob"))
        with cluster.acting_as(policy(allow("Scan"))):
            assert Caller(cluster).code("GetItem", get("ann")) == DENIED
        assert Caller(cluster).code("GetItem", get("ann")) == ""
        assert keyed.code("GetItem", get("ann")) == DENIED
        cluster.reset()
        cluster.load(DOCS)
        assert Caller(cluster).code("GetItem", get("bob")) == DENIED
    older.get_item(**get("bob"))
    assert not layers(cluster).active


@pytest.mark.slow
def test_a_block_that_ends_in_one_thread_does_not_end_that_of_another(unused_cluster):
    cluster = unused_cluster

    def act(_):
        with cluster.acting_as(policy()):
            return Caller(cluster).code("ListTables", {})

    with ThreadPoolExecutor(2) as threads:
        assert set(threads.map(act, range(100))) == {DENIED}
    assert not layers(cluster).active


def test_a_refusal_that_fails_a_test_says_which_statement_did_not_apply(cluster):
    with pytest.raises(ClientError) as raised, cluster.acting_as(OF_ANN):
        connect(cluster.url).get_item(**get("bob"))
    assert raised.value.__notes__ == [
        (
            "Trinamo's last denial: dynamodb:GetItem on table/docs denied: statement Own in the identity-based policy does"
            " not apply, because dynamodb:LeadingKeys is 'bob'"
        )
    ]


@pytest.mark.slow
def test_aiobotocore_and_our_client_are_judged_at_both_ports(cluster):
    from aiobotocore.session import get_session

    async def read_bob(credentials):
        for url in (cluster.url, cluster.tcp_url):
            async with trinamo.client.connect(url, credentials=credentials) as db:
                assert await db.table("docs").get({"pk": "ann", "sk": "1"})
                with pytest.raises(
                    trinamo.client.ClientError, match="not authorized to perform: dynamodb:GetItem"
                ):
                    await db.table("docs").get({"pk": "bob", "sk": "1"})
        named = {"aws_access_key_id": credentials.key, "aws_secret_access_key": credentials.secret}
        async with get_session().create_client(
            "dynamodb", "us-east-1", endpoint_url=cluster.url, **named
        ) as client:
            with pytest.raises(ClientError, match=DENIED):
                await client.get_item(**get("bob"))

    asyncio.run(read_bob(Credentials(*cluster.credentials(OF_ANN).values())))
    with cluster.acting_as(OF_ANN):
        asyncio.run(read_bob(Credentials("test", "test")))


async def test_a_key_that_is_forgotten_is_refused(autojump_clock, monkeypatch):
    monkeypatch.setattr(permissions, "ISSUED_MAX", 2)
    async with trinamo.testing.cluster(nodes=1) as cluster:

        async def issue(**more):
            body = {"policy": policy(allow()), **more}
            return (await cluster._control_request("POST", "credentials", body))["AccessKeyId"]

        async def is_known(key):
            status, body = await cluster.call("ListTables", b"{}", key=key)
            assert status == 200 or UNKNOWN in body.decode()
            return status == 200

        keys = [await issue(account="1" * 12), await issue(), await issue()]
        assert [await is_known(each) for each in keys] == [True, False, True]
        await cluster.reset(await cluster.snapshot())
        assert await is_known(keys[2])
        running = cluster._cluster
        holder = running.permissions.entrance.keyring.identify(keys[2], "us-east-1")
        on_its_way = running.permissions.entrance.admit("ListTables", DYNAMODB, {}, holder, False)
        await cluster.reset()
        assert (await running.handle(on_its_way)).code == UNKNOWN
        assert [await is_known(each) for each in (*keys, "test")] == [False, False, False, True]
        assert not running.layers.active


def test_a_key_of_another_server_is_refused_on_the_fast_path(cluster):
    assert Caller(cluster, "TRINAMOKEYAAAAAAAAAA").code("GetItem", get("bob")) == UNKNOWN


async def test_policies_hold_in_front_of_another_engine(cluster, tmp_path):
    by_team = {"StringEquals": {"aws:ResourceTag/team": "a"}}
    attached = policy(deny("DeleteItem", Principal="*"), deny("PutItem", Principal="*", Condition=by_team))
    cluster.request("PutResourcePolicy", {"ResourceArn": ARN + "docs", "Policy": json.dumps(attached)})
    cluster.request("TagResource", {"ResourceArn": ARN + "docs", "Tags": [{"Key": "team", "Value": "a"}]})
    async with front(cluster.url, tmp_path) as proxy, proxy.acting_as(OF_ANN):
        for operation, parameters, expected in (
            ("GetItem", get("ann"), "secret of ann"),
            ("GetItem", get("bob"), "no identity-based policy"),
            ("Query", query("note", "kind", IndexName="kinds"), "no identity-based policy"),
            ("GetItem", get("ann", "missing"), "ResourceNotFoundException"),
            ("DeleteItem", get("ann"), "deny in a resource-based policy"),
            ("PutItem", put("ann"), "deny in a resource-based policy"),
        ):
            assert expected in (await proxy.call(operation, orjson.dumps(parameters)))[1].decode()
        assert len((await proxy.least_policy())["Statement"]) == 3


@pytest.mark.slow
def test_the_least_policy_allows_what_was_seen_and_needs_each_action(cluster):
    stream = cluster.request("DescribeTable", T)["Table"]["LatestStreamArn"]
    checks = [{"ConditionCheck": {**get("ann"), "ConditionExpression": "pk = pk"}}, {"Delete": get("cay")}]
    requests = [
        ("GetItem", get("ann")),
        ("GetItem", get("ann", "missing")),
        ("Query", query("note", "kind", IndexName="kinds")),
        ("Scan", T),
        ("Scan", {**T, "IndexName": "kinds"}),
        ("BatchGetItem", {"RequestItems": {ARN + "docs": {"Keys": [key("ann")]}}}),
        ("TransactWriteItems", {"TransactItems": checks[:1]}),
        ("TransactWriteItems", {"TransactItems": checks}),
        ("BatchExecuteStatement", {"Statements": [{"Statement": "x"}, {"Statement": "DELETE FROM docs"}]}),
        ("DescribeStream", {"StreamArn": stream}),
        ("ListTables", {}),
    ]

    def is_refused():
        return "AccessDenied" in json.dumps([Caller(cluster).ask(*each) for each in requests])

    assert not is_refused()
    least = cluster.least_policy(clear=True)
    assert least == policy(
        allow("ListTables", [ARN + "*"]),
        allow("BatchGetItem ConditionCheckItem DeleteItem GetItem PartiQLDelete Scan", [ARN + "docs"]),
        allow("Query Scan", [ARN + "docs/index/kinds"]),
        allow("DescribeStream", [ARN + "docs/stream/*"]),
        allow("GetItem", [ARN + "missing"]),
    )
    assert cluster.least_policy() == policy()
    with cluster.acting_as(least):
        assert not is_refused()
    assert cluster.least_policy() == least
    for statement in least["Statement"]:
        for action in statement["Action"]:
            with cluster.acting_as(
                policy(*least["Statement"], {**statement, "Effect": "Deny", "Action": action})
            ):
                assert is_refused()


def test_a_least_policy_that_would_be_incomplete_is_not_written(cluster, monkeypatch):
    monkeypatch.setattr(seen_actions, "ACTIONS_MAX", 1)
    for table in ("docs", "other"):
        Caller(cluster).ask("GetItem", get("ann", table))
    with pytest.raises(Exception, match="too many actions and resources"):
        cluster.least_policy()
