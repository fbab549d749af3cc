"""Signatures: their form, and on a server with `--auth` also their validity."""

import base64
import gzip
import hashlib
import json
import random
import re
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import attrs
import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError

from cli.calls import error_of, output_of
from dynamodb.facts import fact
from dynamodb.fuzzing.fuzz import break_signature
from dynamodb.support import server
from dynamodb.support.clients import create_table
from dynamodb.support.raw import CORAL, Answer, ask, connect, send, target
from dynamodb.support.signing import Signed, Signer

MISSING = ("MissingAuthenticationTokenException", "Request is missing Authentication Token")
UNRECOGNIZED = ("UnrecognizedClientException", "The security token included in the request is invalid.")
INVALID = "InvalidSignatureException"
MISMATCH = (
    INVALID,
    (
        "The request signature we calculated does not match the signature you provided. Check your AWS Secret"
        " Access Key and signing method. Consult the service documentation for details."
    ),
)

CREDENTIALS = """
[default]
aws_access_key_id = AKIDLASTING
aws_secret_access_key = wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY

[session]
aws_access_key_id = ASIASESSION
aws_secret_access_key = another/Secret+
aws_session_token = FwoGZXIvYXdzE/session+token==

[one]
aws_access_key_id = 111111111111
aws_secret_access_key = one

[two]
aws_access_key_id = 222222222222
aws_secret_access_key = two
"""
LASTING = Signer(key="AKIDLASTING", secret="wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY")
SESSION = Signer(key="ASIASESSION", secret="another/Secret+", token="FwoGZXIvYXdzE/session+token==")
ONE, TWO = Signer(key="1" * 12, secret="one"), Signer(key="2" * 12, secret="two")


@pytest.fixture(scope="module")
def guarded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The URL of a server that verifies signatures."""
    path: Path = tmp_path_factory.mktemp("auth") / "credentials"
    path.write_text(CREDENTIALS)
    with server.serving("--nodes", "1", "--auth", str(path)) as running:
        yield running.url


@pytest.fixture(scope="module")
def operated(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The same with a control token, which changes of the whole cluster need if there are several accounts."""
    path: Path = tmp_path_factory.mktemp("auth") / "credentials"
    path.write_text(CREDENTIALS)
    with server.serving("--nodes", "1", "--auth", str(path), "--control-token", "token") as running:
        yield running.url


def operate(url: str, name: str, **body: str) -> int:
    headers = {"Content-Type": "application/json", "Authorization": "Bearer token"}
    return send(url, json.dumps(body).encode(), headers, path=f"/_trinamo/{name}").status


def post(url: str, signed: Signed) -> Answer:
    return send(url, signed.body, signed.headers, path=signed.path)


def refused(answer: Answer) -> tuple[str, str]:
    assert answer.status == 400
    assert list(answer.tree) == ["__type", "message"]
    assert answer.crc_holds
    prefix, code = answer.tree["__type"].split("#")
    assert prefix + "#" == CORAL
    return code, answer.tree["message"]


def client(url: str, signer: Signer, service: str = "dynamodb") -> Any:
    return boto3.session.Session().client(
        service,
        endpoint_url=url,
        region_name=signer.region,
        aws_access_key_id=signer.key,
        aws_secret_access_key=signer.secret,
        aws_session_token=signer.token,
        config=Config(retries={"total_max_attempts": 1}),
    )


# --- form, with and without --auth


@pytest.fixture(params=["open", "guarded"])
def either(request: pytest.FixtureRequest, url: str) -> str:
    """A server with and one without `--auth`."""
    found: str = url if request.param == "open" else request.getfixturevalue("guarded")
    return found


@pytest.mark.slow
@fact("protocol.64", "protocol.65", "protocol.66")
@pytest.mark.parametrize("authorization", [None, "", "Basic abc", "AWS AKID:signature", "aws4-hmac-sha256 x"])
def test_a_request_without_a_signature_is_refused(either: str, authorization: str | None) -> None:
    assert refused(send(either, b"{}", target("ListTables", Authorization=authorization))) == MISSING


HALF = "AWS4-HMAC-SHA256 Credential=a/20260101/us-east-1/dynamodb/aws4_request"
NEEDS = "Authorization header requires '{}' parameter."
UNDATED = "Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header."


@fact("protocol.69")
@pytest.mark.parametrize(
    ("authorization", "dated", "complaints"),
    [
        (HALF, False, [NEEDS.format("Signature"), NEEDS.format("SignedHeaders"), UNDATED]),
        (f"{HALF}, SignedHeaders=host", True, [NEEDS.format("Signature")]),
        (f"{HALF}, SignedHeaders=host, Signature=0", False, [UNDATED]),
        (
            "AWS4-HMAC-SHA256",
            True,
            [NEEDS.format("Credential"), NEEDS.format("Signature"), NEEDS.format("SignedHeaders")],
        ),
    ],
)
def test_an_incomplete_authorization_header_is_refused(
    either: str, authorization: str, dated: bool, complaints: list[str]
) -> None:
    date = "20260101T000000Z" if dated else None
    answer = send(either, b"{}", target("ListTables", Authorization=authorization, X_Amz_Date=date))
    digest = base64.b64encode(hashlib.sha256(authorization.encode()).digest()).decode()
    text = " ".join([*complaints, f"(Hashed with SHA-256 and encoded with Base64) Authorization={digest}"])
    assert refused(answer) == ("IncompleteSignatureException", text)


@fact("protocol.68")
@pytest.mark.parametrize(
    ("query", "lacking"),
    [
        (
            "X-Amz-Algorithm=AWS4-HMAC-SHA256",
            ["X-Amz-Credential", "X-Amz-Signature", "X-Amz-SignedHeaders", "X-Amz-Date"],
        ),
        (
            "X-Amz-Algorithm=&X-Amz-Signature=0&X-Amz-Date=x&X-Amz-Credential=c",
            ["X-Amz-Algorithm", "X-Amz-SignedHeaders"],
        ),
        ("X-Amz-Algorithm=x&X-Amz-Signature=0&X-Amz-SignedHeaders=host&X-Amz-Credential=c", ["X-Amz-Date"]),
    ],
)
def test_an_incomplete_signed_query_is_refused(either: str, query: str, lacking: list[str]) -> None:
    answer = send(either, b"{}", target("ListTables", Authorization=None), path=f"/?{query}")
    sentences = [f"AWS query-string parameters must include '{name}'. " for name in lacking]
    text = "".join(sentences) + "Re-examine the query-string parameters."
    assert refused(answer) == ("IncompleteSignatureException", text)


@fact("protocol.67")
def test_a_request_that_is_signed_twice_is_refused(either: str) -> None:
    answer = send(either, b"{}", target("ListTables"), path="/?X-Amz-Algorithm=AWS4-HMAC-SHA256")
    assert (answer.status, answer.tree) == (400, {"__type": CORAL + INVALID})
    assert answer.crc_holds


# --- validity, with --auth


@fact("protocol.75")
@pytest.mark.parametrize("signer", [LASTING, SESSION])
def test_requests_signed_by_boto3_are_served(guarded: str, signer: Signer) -> None:
    signing = client(guarded, signer)
    name = f"of.{signer.key}"
    create_table(signing, name)
    key = {"pk": {"S": "ключ"}, "sk": {"S": "x"}}
    signing.put_item(TableName=name, Item={**key, "b": {"B": b"\x00"}})
    assert signing.get_item(TableName=name, Key=key)["Item"] == {**key, "b": {"B": b"\x00"}}


def test_the_signature_covers_all_of_a_large_body(guarded: str) -> None:
    body = b'{"Unknown": "' + b"x" * 2_000_000 + b'"}'
    assert post(guarded, LASTING.sign(guarded, "ListTables", body)).status == 200
    forged = LASTING.sign(guarded, "ListTables", body)
    assert refused(send(guarded, body[:-3] + b'y"}', forged.headers)) == MISMATCH


@pytest.mark.parametrize("query", [False, True])
@pytest.mark.parametrize(
    ("headers", "path"),
    [
        ({}, "/"),
        ({"X-Custom": "  two   words "}, "/"),
        ({"X-Amz-Meta-Z": "z", "X-Amz-Meta-A": "a"}, "/"),
        ({}, "/?b=2&a=1&c="),
        ({}, "/?q=%20%2F~%C3%A9&p=a%2Bb"),
    ],
)
@fact("protocol.75")
def test_signatures_of_botocore_are_accepted_for_any_request(
    guarded: str, query: bool, headers: dict[str, str], path: str
) -> None:
    for signer in (LASTING, SESSION):
        signed = _like(signer, query=query).sign(guarded, "ListTables", b'{"Limit":1}', headers, path)
        assert post(guarded, signed).status == 200


@pytest.mark.parametrize("query", [False, True])
def test_signatures_with_date_headers_and_compressed_bodies_are_accepted(guarded: str, query: bool) -> None:
    body = gzip.compress(b'{"Limit":1}')
    headers = {"Content-Encoding": "gzip", **({} if query else {"Date": "set by botocore"})}
    signed = _like(LASTING, query=query).sign(guarded, "ListTables", body, headers)
    assert post(guarded, signed).status == 200


def _like(signer: Signer, **change: Any) -> Signer:
    return attrs.evolve(signer, **change)


REFUSED: list[Any] = [
    pytest.param({"secret": "guess"}, MISMATCH, marks=fact("protocol.71")),
    pytest.param({"key": "AKIDUNKNOWN"}, UNRECOGNIZED, marks=fact("protocol.70")),
    pytest.param({"token": "none of its own"}, UNRECOGNIZED, marks=fact("protocol.70")),
    pytest.param(
        {"service": "s3"},
        (INVALID, "Credential should be scoped to correct service: 'dynamodb'."),
        marks=fact("protocol.73"),
    ),
    pytest.param(
        {"region": ""}, (INVALID, "Credential should be scoped to a valid region."), marks=fact("protocol.73")
    ),
    pytest.param(
        {"region": "no region"},
        (INVALID, "Credential should be scoped to a valid region."),
        marks=fact("protocol.73"),
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize("query", [False, True])
@pytest.mark.parametrize(("change", "error"), REFUSED)
def test_signatures_with_another_key_or_scope_are_refused(
    guarded: str, query: bool, change: dict[str, Any], error: tuple[str, str]
) -> None:
    signer = _like(LASTING, query=query, **change)
    assert refused(post(guarded, signer.sign(guarded, "ListTables"))) == error


@fact("protocol.70")
@pytest.mark.parametrize("token", [None, "", "FwoGZXIvYXdzE/session+token"])
@pytest.mark.parametrize("query", [False, True])
def test_a_temporary_key_without_its_session_token_is_refused(
    guarded: str, query: bool, token: str | None
) -> None:
    signer = _like(SESSION, token=token, query=query)
    assert refused(post(guarded, signer.sign(guarded, "ListTables"))) == UNRECOGNIZED


@fact("protocol.72")
@pytest.mark.parametrize("query", [False, True])
def test_a_signature_is_valid_for_15_minutes(guarded: str, query: bool) -> None:
    for late in (-840, 840):
        assert post(guarded, _like(LASTING, late=late, query=query).sign(guarded, "ListTables")).status == 200
    for late, words in (
        (-960, ("Signature expired: ", " is now earlier than ", " - 15 min.)")),
        (960, ("Signature not yet current: ", " is still later than ", " + 15 min.)")),
    ):
        answer = post(guarded, _like(LASTING, late=late, query=query).sign(guarded, "ListTables"))
        code, text = refused(answer)
        assert code == INVALID
        assert all(word in text for word in words), text


@pytest.mark.parametrize(
    ("header", "value"),
    [
        ("X-Amz-Target", "DynamoDB_20120810.DescribeLimits"),
        ("Content-Type", "application/json"),
        ("X-Amz-Date", None),
    ],
)
@fact("protocol.71")
def test_a_changed_signed_header_is_refused(guarded: str, header: str, value: str | None) -> None:
    signed = LASTING.sign(guarded, "ListTables")
    if value is None:  # a second earlier or later
        stamp = signed.headers[header]
        value = f"{stamp[:-3]}{(int(stamp[-3:-1]) + 1) % 60:02}Z"
    assert refused(send(guarded, signed.body, {**signed.headers, header: value})) == MISMATCH


@fact("protocol.71")
def test_a_changed_body_query_or_signature_is_refused(guarded: str) -> None:
    signed = LASTING.sign(guarded, "ListTables")
    assert refused(send(guarded, b"{ }", signed.headers)) == MISMATCH
    assert refused(send(guarded, signed.body, signed.headers, path="/?a=b")) == MISMATCH
    authorization = signed.headers["Authorization"]
    flipped = authorization[:-1] + ("0" if authorization[-1] != "0" else "1")
    for forged in (flipped, authorization[:-1], authorization[:-64] + "é" * 10):
        headers = {**signed.headers, "Authorization": forged}
        assert refused(send(guarded, signed.body, headers)) == MISMATCH


def test_the_scope_must_have_the_date_of_the_signature(guarded: str) -> None:
    signed = LASTING.sign(guarded, "ListTables")
    day = signed.headers["X-Amz-Date"][:8]
    stale = signed.headers["Authorization"].replace(f"/{day}/", "/20150830/")
    code, _ = refused(send(guarded, signed.body, {**signed.headers, "Authorization": stale}))
    assert code == INVALID


_PARTS = re.compile("(Credential|SignedHeaders|Signature)=([^, ]+)")


@pytest.mark.slow
def test_changed_signatures_are_refused_with_the_service_text(guarded: str) -> None:
    """Only spaces and empty parts are ignored."""
    with closing(connect(guarded)) as connection:
        for number in range(500):
            signed = LASTING.sign(guarded, "ListTables")
            headers = dict(signed.headers)
            path = break_signature(random.Random(number), headers)
            given, right = (each.get("Authorization", "") for each in (headers, signed.headers))
            answer = ask(connection, signed.body, headers, path=path)
            if answer.status == 200:
                assert (path, _PARTS.findall(given)) == ("/", _PARTS.findall(right)), (number, given)
            elif given and "X-Amz-Algorithm=" in path:
                assert (answer.status, answer.tree) == (400, {"__type": CORAL + INVALID})
            else:
                refused(answer)


def test_an_error_of_the_signature_comes_before_those_of_the_body(guarded: str) -> None:
    wrong = _like(LASTING, secret="guess")
    for body in (b"", b"[]", b'{"TableName":1}'):
        assert refused(post(guarded, wrong.sign(guarded, "GetItem", body))) == MISMATCH


def test_boto3_gets_the_reason(guarded: str) -> None:
    with pytest.raises(ClientError) as caught:
        client(guarded, _like(LASTING, secret="guess")).list_tables()
    assert caught.value.response["Error"]["Code"] == INVALID


@pytest.mark.parametrize("header", ["X-Amz-Target", "Host"])
def test_the_headers_that_decide_what_a_request_does_must_be_signed(guarded: str, header: str) -> None:
    signed = LASTING.sign(guarded, "ListTables")
    without = attrs.evolve(LASTING, unsigned=header).sign(guarded, "ListTables")
    assert post(guarded, signed).status == 200
    assert refused(post(guarded, without)) == (
        INVALID,
        f"'{header}' must be a 'SignedHeader' in the AWS Authorization.",
    )


# --- the control API


def test_only_health_needs_no_signature(guarded: str) -> None:
    assert send(guarded, b"", {}, method="GET").status == 200
    assert send(guarded, b"", {}, method="GET", path="/_trinamo/health").status == 200
    assert send(guarded, b"", {}, method="GET", path="/_trinamo/cluster").status == 401
    json_type = {"Content-Type": "application/json"}
    for name in ("reset", "faults", "clock", "snapshot", "restore"):
        assert send(guarded, b"{}", json_type, path=f"/_trinamo/{name}").status == 401


def test_a_signed_control_request_is_performed(guarded: str) -> None:
    json_type = {"Content-Type": "application/json"}
    signed = LASTING.sign(guarded, "", b'{"region": "ca-west-1"}', json_type, "/_trinamo/reset")
    assert post(guarded, signed).status == 200
    other = attrs.evolve(signed, body=b"{}")
    assert post(guarded, other).status == 401


@pytest.mark.slow
def test_commands_sign_control_requests(guarded: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", LASTING.key)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", LASTING.secret)
    monkeypatch.delenv("AWS_SESSION_TOKEN", raising=False)
    assert output_of("transactions", "--url", guarded) == []
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "guess")
    assert "need a valid signature" in error_of("transactions", "--url", guarded, status=1)


@pytest.mark.slow
def test_advancing_the_clock_does_not_expire_signatures(operated: str) -> None:
    assert operate(operated, "clock", advance="3d") == 200
    assert post(operated, LASTING.sign(operated, "ListTables")).status == 200


# --- accounts


def denied(account: str, operation: str, resource: str) -> tuple[str, str]:
    text = (
        f"User: arn:aws:iam::{account}:root is not authorized to perform: dynamodb:{operation} on resource: {resource}"
        f" because no resource-based policy allows the dynamodb:{operation} action"
    )
    return "AccessDeniedException", text


@pytest.mark.slow
@fact("protocol.46", "protocol.49", "protocol.63")
def test_an_account_cannot_use_the_table_of_another_by_its_arn(guarded: str) -> None:
    owner, stranger = client(guarded, ONE), client(guarded, TWO)
    created = create_table(
        owner, "own", None, StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    )
    arn, stream = created["TableDescription"]["TableArn"], created["TableDescription"]["LatestStreamArn"]
    key = {"pk": {"S": "a"}}
    owner.put_item(TableName=arn, Item=key)
    put = {"PutRequest": {"Item": key}}
    calls: list[tuple[Any, str, dict[str, Any]]] = [
        (stranger, "GetItem", {"TableName": arn, "Key": key}),
        (stranger, "PutItem", {"TableName": arn, "Item": key}),
        (stranger, "Scan", {"TableName": arn}),
        (stranger, "BatchWriteItem", {"RequestItems": {arn: [put]}}),
        (stranger, "BatchGetItem", {"RequestItems": {arn: {"Keys": [key]}}}),
        (stranger, "ExecuteStatement", {"Statement": f'SELECT * FROM "{arn}"'}),
        (stranger, "DescribeTable", {"TableName": arn}),
        (stranger, "DeleteTable", {"TableName": arn}),
        (stranger, "ListTagsOfResource", {"ResourceArn": arn}),
        (stranger, "TagResource", {"ResourceArn": arn, "Tags": [{"Key": "a", "Value": "b"}]}),
        (client(guarded, TWO, "dynamodbstreams"), "DescribeStream", {"StreamArn": stream}),
    ]
    for api, operation, parameters in calls:
        with pytest.raises(ClientError) as caught:
            api._make_api_call(operation, parameters)
        error = caught.value.response["Error"]
        action = "PartiQLSelect" if operation == "ExecuteStatement" else operation
        expected = denied("2" * 12, action, stream if operation == "DescribeStream" else arn)
        if operation.endswith(("Table", "Resource")):
            expected = "AccessDeniedException", "Access is denied"
        assert (error["Code"], error["Message"]) == expected
    answer = post(guarded, TWO.sign(guarded, "Scan", json.dumps({"TableName": arn}).encode()))
    assert answer.tree == {
        "__type": f"{CORAL}AccessDeniedException",
        "Message": denied("2" * 12, "Scan", arn)[1],
    }
    assert owner.get_item(TableName=arn, Key=key)["Item"] == key
    with pytest.raises(ClientError) as caught:
        stranger.scan(TableName="own")
    assert caught.value.response["Error"]["Message"] == "Requested resource not found"  # not who has one


@pytest.mark.slow
def test_accounts_are_isolated_while_faults_are_injected(operated: str) -> None:
    arn = create_table(client(operated, ONE), "faulty", None)["TableDescription"]["TableArn"]
    stranger = client(operated, TWO)
    assert operate(operated, "faults", verb="throttle", table="no.such") == 200
    with pytest.raises(stranger.exceptions.ClientError, match="AccessDeniedException"):
        stranger.scan(TableName=arn)


# --- without --auth


@pytest.mark.slow
def test_a_server_without_auth_accepts_every_signature(url: str) -> None:
    for signer in (_like(LASTING, late=-86_400), _like(LASTING, service="s3"), _like(SESSION, token="any")):
        for query in (False, True):
            assert post(url, _like(signer, query=query).sign(url, "ListTables")).status == 200


@fact("protocol.69")
@pytest.mark.slow
def test_the_older_wording_shows_an_incomplete_authorization_header(older: Any) -> None:
    answer = send(older.meta.endpoint_url, b"{}", target("ListTables", Authorization="AWS4-"))
    assert refused(answer)[1].endswith(". Authorization=AWS4-")
