"""A template's tables, roles and policies agree on their account and Region, wherever these come from."""

import json
import os
import signal

import pytest

from cli.calls import output_of
from cli.conftest import use_server
from dynamodb.support.server import serving, wait_until
from permissions.requests import DENIED, Caller, allow, code, deny, policy, signed
from templates.declaring import resource
from trinamo.testing import cluster_in_thread
from trinamo.testing.threaded import continue_in

pytestmark = pytest.mark.slow

ONE, EU = "1" * 12, "eu-west-1"
KEY = {"TableName": "books", "Key": {"isbn": {"S": "a"}}}
TABLE = {"Fn::Sub": "arn:aws:dynamodb:${AWS::Region}:${AWS::AccountId}:table/books"}
ONLY_BOOKS = [allow("*Item", TABLE), {"Effect": "Deny", "Action": "dynamodb:*", "NotResource": TABLE}]


def guarded_table(role):
    foreign = {"StringNotEquals": {"aws:PrincipalAccount": {"Ref": "AWS::AccountId"}}}
    guard = policy(
        deny("DeleteItem", TABLE, Principal={"AWS": {"Fn::GetAtt": [role, "Arn"]}}),
        deny("GetItem", TABLE, Principal="*", Condition=foreign),
    )
    return resource("books", ResourcePolicy={"PolicyDocument": guard})


APP = {"Type": "AWS::Serverless::Function", "Properties": {"Policies": [policy(*ONLY_BOOKS)]}}
SAM = {"Resources": {"Books": guarded_table("AppRole"), "App": APP}}
SERVICE = {
    "service": "shop",
    "provider": {"name": "aws", "iamRoleStatements": ONLY_BOOKS},
    "functions": {"app": {"handler": "app.handler"}},
    "resources": {"Resources": {"Books": guarded_table("IamRoleLambdaExecution")}},
}


@pytest.fixture(autouse=True)
def profile(tmp_path, monkeypatch):
    (tmp_path / "config").write_text(f"[default]\nregion = {EU}\n")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    for name in ("AWS_REGION", "AWS_DEFAULT_REGION"):
        monkeypatch.delenv(name, raising=False)


def verdicts(server, region, *key):
    client = signed(server, *key)
    client._region = region
    return [code(client, operation, KEY) for operation in ("GetItem", "DeleteItem")]


@pytest.mark.parametrize("template", [SAM, SERVICE], ids=["sam", "serverless"])
@pytest.mark.parametrize("source", ["shared", "profile", "variable"])
def test_a_role_meets_its_tables_policy_in_a_test(template, source, monkeypatch):
    if source == "variable":
        monkeypatch.setenv("AWS_REGION", EU)
    with cluster_in_thread(nodes=1, shared=True, regions=source != "shared", account=ONE) as cluster:
        cluster.load(template)
        with cluster.acting_as(template):
            assert verdicts(cluster, EU, "test") == ["", DENIED]


def test_a_role_meets_its_tables_policy_on_a_server(tmp_path, monkeypatch):
    template = tmp_path / "template.json"
    template.write_text(json.dumps(SAM))
    key = f"[{{0}}]\naws_access_key_id = {{0}}\naws_secret_access_key = test\naws_account_id = {ONE}\n".format
    (tmp_path / "keys").write_text(f"{key('test')}{key('app')}policy = template.json\n")
    with serving("--nodes", "1", "--init", str(template), "--auth", str(tmp_path / "keys")) as server:
        use_server(server, monkeypatch)
        for name in ("AWS_REGION", "AWS_DEFAULT_REGION"):
            monkeypatch.delenv(name, raising=False)
        for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
            monkeypatch.setenv(name, "test")
        [issued] = output_of("credentials", str(template), "--json")
        for region in (EU, "us-east-1"):
            assert verdicts(server, region, "app") == ["", DENIED]
            assert verdicts(server, region, *json.loads(issued).values()) == ["", DENIED]
        monkeypatch.setenv("AWS_REGION", "us-west-2")
        running = signed(server, "test")
        running.load(SAM)
        assert verdicts(server, "us-west-2", *running.credentials(SAM).values()) == ["", DENIED]


def test_a_policy_that_denies_everybody_does_not_stop_the_start(tmp_path):
    books = resource("books", ResourcePolicy={"PolicyDocument": policy(deny("*", TABLE, Principal="*"))})
    (tmp_path / "books.json").write_text(json.dumps({"Resources": {"Books": books}}))
    (tmp_path / "keys").write_text("[test]\naws_access_key_id = test\naws_secret_access_key = test\n")
    flags = "--init", str(tmp_path / "books.json"), "--auth", str(tmp_path / "keys")
    with serving("--nodes", "1", *flags) as server:
        assert verdicts(server, EU, "test") == [DENIED, DENIED]


def test_an_open_block_applies_to_the_cluster_that_replaces_its_own():
    with cluster_in_thread(nodes=1) as old, cluster_in_thread(nodes=1) as new, old.acting_as(policy()):
        continue_in(old, new)
        assert Caller(new).code("ListTables", {}) == DENIED


def test_the_least_policy_keeps_the_requests_of_a_removed_process_and_a_crash_gets_a_warning():
    with serving("--processes", "--nodes", "4") as server:
        client = signed(server, "test")
        for number in range(40):
            code(client, "DescribeTable", {"TableName": f"table{number}"})
        before = client.least_policy()
        client.control("DELETE", "nodes/n2")
        assert client.least_policy() == before

        warning = "the least policy lacks the requests that it received"
        assert warning not in server.complaints()
        os.kill(server.view("cluster")["nodes"][-1]["pid"], signal.SIGKILL)
        wait_until(lambda: warning in server.complaints(), "the crash has its warning", 60)
