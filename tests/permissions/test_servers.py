"""Permissions of `trinamo dev`: with `--auth`, with `--processes`, in the request log and from the command line."""

import json
import os
import signal
import socket

import pytest

from cli.calls import error_of, output_of
from cli.conftest import use_server
from dynamodb.support.server import DEV, serving, wait_until
from permissions.requests import ARN, DENIED, DOCS, allow, code, deny, get, only, policy, put, signed
from trinamo.testing.clusters.running import ControlRefused

pytestmark = pytest.mark.slow

ONE, TWO = "1" * 12, "2" * 12
OF_ANN = policy(allow(Sid="Own", Condition=only("LeadingKeys", "ann")))


def test_with_auth_nobody_gets_more_through_the_control_api(tmp_path):
    (tmp_path / "ann.json").write_text(json.dumps(OF_ANN))
    profile = "[{0}]\naws_access_key_id = {0}\naws_secret_access_key = test\n".format
    (tmp_path / "keys").write_text(
        f"{profile(ONE)}{profile(TWO)}{profile('ann')}policy = ann.json\naws_account_id = {ONE}\n"
    )
    with serving("--nodes", "1", "--auth", str(tmp_path / "keys")) as server:
        one, two, ann = (signed(server, key) for key in (ONE, TWO, "ann"))
        one.request("CreateTable", DOCS)
        key, secret = one.credentials(OF_ANN).values()
        issued = signed(server, key, secret)
        assert code(signed(server, key), "GetItem", get("ann")) == "InvalidSignatureException"
        for limited in (ann, issued):
            assert [code(limited, "GetItem", get(name)) for name in ("ann", "bob")] == ["", DENIED]
            for method, name in (
                ("POST", "credentials"),
                ("DELETE", "acting"),
                ("POST", "reset"),
                ("GET", "requests"),
                ("GET", "past"),
            ):
                with pytest.raises(ControlRefused, match="a key with a policy cannot use the control API"):
                    limited.control(method, name)
        for more in (
            {"account": ONE},
            {"principal": f"arn:aws:iam::{ONE}:role/a"},
            {"account": ONE, "signer": ONE},
        ):
            with pytest.raises(ControlRefused, match=f"account {TWO} cannot act for account {ONE}"):
                two.control("POST", "credentials", policy=OF_ANN, **more)
        with pytest.raises(ControlRefused, match="other accounts may trust aws:principalorgid"):
            two.credentials(OF_ANN, context={"aws:PrincipalOrgID": "o-1"})
        with two.acting_as(policy()):
            assert (code(one, "ListTables", {}), code(two, "ListTables", {})) == ("", DENIED)
        assert two.least_policy() == policy(allow("ListTables", [ARN.replace("0" * 12, TWO) + "*"]))
        assert two.control("GET", "permissions")["keys"] == []
        assert [each["notes"] for each in one.control("GET", "requests")["requests"] if "notes" in each][
            :2
        ] == [
            ["dynamodb:GetItem allowed by statement Own in the identity-based policy"],
            [
                (
                    "dynamodb:GetItem on table/docs denied: statement Own in the identity-based policy does not apply, because"
                    " dynamodb:LeadingKeys is 'bob'"
                )
            ],
        ]
        one.control("POST", "reset")
        assert code(issued, "ListTables", {}) == "UnrecognizedClientException"
        assert code(ann, "PutItem", put("ann")) == "ResourceNotFoundException"


@pytest.mark.parametrize(
    "command",
    [(*DEV, "--processes"), ("node", "--id", "n1", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0")],
    ids=["processes", "node"],
)
def test_the_keys_of_the_auth_file_have_their_accounts_and_policies(tmp_path, command):
    profile = "[{0}]\naws_access_key_id = {0}\naws_secret_access_key = test\naws_account_id = {1}\n".format
    (tmp_path / "keys").write_text(
        f"{profile('shop', ONE)}{profile('bank', TWO)}{profile('ann', ONE)}policy = {json.dumps(OF_ANN)}\n"
    )
    with serving("--auth", str(tmp_path / "keys"), subcommand=command) as server:
        shop, bank, ann = (signed(server, key) for key in ("shop", "bank", "ann"))
        assert f":{ONE}:" in shop.request("CreateTable", DOCS)["TableDescription"]["TableArn"]
        assert code(bank, "GetItem", get("ann")) == "ResourceNotFoundException"
        bank.control("POST", "reset")
        assert [code(ann, "GetItem", get(name)) for name in ("ann", "bob")] == ["", DENIED]
        shop.control("POST", "acting", policy=policy(deny()))
        assert (code(shop, "ListTables", {}), code(bank, "ListTables", {})) == (DENIED, "")


def test_initial_tables_and_triggers_follow_keys_that_name_their_account(tmp_path):
    (tmp_path / "keys").write_text(
        f"[shop]\naws_access_key_id = shop\naws_secret_access_key = test\naws_account_id = {ONE}\n"
    )
    guard = json.dumps(policy(deny("PutItem", ARN + "docs", Principal="*")))
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    table = {**DOCS, "ResourcePolicy": guard, "StreamSpecification": stream}
    (tmp_path / "tables.json").write_text(json.dumps({"tables": [table]}))
    flags = "--nodes", "1", "--data", str(tmp_path / "data"), "--auth", str(tmp_path / "keys")
    with serving(*flags[:4]) as server:
        signed(server, "test").request("CreateTable", {**DOCS, "TableName": "earlier"})
    with socket.socket() as function:
        function.bind(("127.0.0.1", 0))  # it rejects every call
        trigger = f"docs=http://127.0.0.1:{function.getsockname()[1]}/"
        with serving(*flags, "--init", str(tmp_path / "tables.json"), "--trigger", trigger) as server:
            shop = signed(server, "shop")
            assert (code(shop, "GetItem", get("ann")), code(shop, "PutItem", put("ann"))) == ("", DENIED)
            shop.request("UpdateItem", get("ann"))
            wait_until(lambda: shop.control("GET", "triggers")["triggers"][0]["last_error"], "a call", 30)
            server.stderr.seek(0)
            assert "no key of --auth belongs to the default account" in server.stderr.read()


def test_all_processes_know_a_key_also_after_one_has_started_again(tmp_path, monkeypatch):
    (tmp_path / "ann.json").write_text(json.dumps(OF_ANN))
    with serving("--processes") as server:
        use_server(server, monkeypatch)
        assert "no requests were seen" in error_of("policy", status=1)
        root = signed(server, "test")
        root.request(
            "CreateTable", {**DOCS, "ResourcePolicy": json.dumps(policy(deny("PutItem", Principal="*")))}
        )
        assert output_of("policy", "--clear") == []
        [line] = output_of("credentials", str(tmp_path / "ann.json"), "--json")
        ann = signed(server, *json.loads(line).values())

        def codes():
            requests = [("GetItem", get("ann")), ("GetItem", get("bob")), ("PutItem", put("ann"))]
            return {tuple(code(ann, *each) for each in requests) for _ in range(15)}

        assert codes() == {("", DENIED, DENIED)}
        assert json.loads("".join(output_of("policy"))) == policy(allow("GetItem PutItem", [ARN + "docs"]))
        with root.acting_as(policy()):
            assert {code(root, "ListTables", {}) for _ in range(15)} == {DENIED}
        root.faults.crash("n3")  # its process now asks the others about tables
        assert codes() == {("", DENIED, DENIED)}
        root.faults.restart("n3")
        first = server.view("cluster")["nodes"][0]["pid"]
        os.kill(first, signal.SIGKILL)

        def has_returned():
            node = server.view("cluster")["nodes"][0]
            return node["alive"] and node["pid"] != first

        wait_until(has_returned, "the process has started again", 60)
        assert codes() == {("", DENIED, DENIED)}
