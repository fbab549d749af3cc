"""The header Trinamo-Caller, and the outcomes of tests."""

import json

import pytest
from structlog.testing import capture_logs

from server.test_sandboxes import outside
from trinamo.bugs.findings.model import Location
from trinamo.bugs.findings.senders import Sender
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_router import ControlPolicy, ControlRouter
from trinamo.gateway.http.protocol import DYNAMODB, JSON_1_0, Admission, ApiRequest
from trinamo.gateway.http.requests import RequestReader
from trinamo.server.layers import callers
from trinamo.server.layers.callers import declared_sender, header_of
from trinamo.server.layers.chain import Place
from trinamo.server.service.control_api import routes_of


def http_request(line, headers, body=b""):
    head = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    reader = RequestReader()
    reader.receive(
        f"{line} HTTP/1.1\r\nHost: localhost\r\n{head}Content-Length: {len(body)}\r\n\r\n".encode() + body
    )
    return reader.requests[0]


async def send(client, operation, parameters, header=None):
    """Send a request from its bytes, as the HTTP port does."""
    headers = {
        "X-Amz-Target": f"{DYNAMODB}.{operation}",
        "X-Amz-Date": "20240101T000000Z",
        "Authorization": f"AWS4-HMAC-SHA256 Credential={client.key}/20240101/us-east-1/dynamodb/aws4_request,"
        f" SignedHeaders=host, Signature={'0' * 64}",
    } | ({} if header is None else {"trinamo-CALLER": header})
    admission = Admission(client.cluster.clock, entrance=client.cluster.permissions.entrance)
    request = http_request("POST /", headers, json.dumps(parameters).encode())
    return await client.cluster.handle(admission.admit(request, JSON_1_0))


def read(header):
    return declared_sender(ApiRequest("ListTables", DYNAMODB, {}, "", "", caller_header=header))


async def test_a_layer_learns_the_caller_from_the_header_or_else_from_the_sandbox(autojump_clock):
    seen = []

    def layer(following, request):
        seen.append(declared_sender(request))
        return following(request)

    lines = Location("src/größe a.ts", 14, "Cart::add [as 1:2]"), Location(r"C:\a.test.ts", 8)
    caller = Sender(lines, "cart > a&b=c", "3", True, frozenset({"race", "hot-key"}))
    async with outside() as out:
        box = await out.sandbox(name="of the sandbox")
        out.cluster.layers.set(Place.CHAOS, layer)
        for client in out, box:
            for header in None, header_of(caller), "call=1&new=x":
                await send(client, "Scan", {"TableName": "notes"}, header)
    assert seen[:3] == [Sender(), caller, Sender(call="1")]
    assert seen[3:] == [Sender(test="of the sandbox"), caller, Sender(test="of the sandbox", call="1")]


@pytest.mark.parametrize(
    ("header", "expected", "problem"),
    [
        (b"just text", Sender(), "does not have the form"),
        (
            b"test=%ff\xff%1b[2J&at=a.ts&at=b.ts:0&at=c.ts:2",
            Sender((Location("c.ts", 2),), "\ufffd\ufffd [2J"),
            "'a.ts'",
        ),
        (b"run=-1&caller=B&waited-ms=250", Sender(caller="B", waited_s=0.25), "run must be an integer"),
        (b"test-code=yes", Sender(), "must be 1 or 0"),
        (
            b"call=1" + b"&at=a:1" * 5_000,
            Sender((Location("a", 1),) * 16, call="1"),
            "more than 16,384 bytes",
        ),
    ],
    ids=["text", "fields", "run", "flag", "size"],
)
def test_what_is_malformed_is_ignored_with_one_warning(monkeypatch, header, expected, problem):
    monkeypatch.setattr(callers, "_has_warned", False)
    with capture_logs() as logs:
        assert read(header) == expected
        read(header + b"&at=x")
    [warning] = logs
    assert problem in warning["problem"]


async def test_the_report_has_the_outcome_of_its_test(autojump_clock):
    async with outside() as out:
        reports = []
        out.cluster.sandboxes.on_report.append(reports.append)
        box = await out.sandbox(name="first")
        with pytest.raises(BadControlRequest, match="outcome must be passed, failed or skipped"):
            await box.do("reset", outcome=["ok"])
        await box.do("reset", outcome="failed", name="second")
        await box.do("reset")
        request = http_request(
            f"DELETE /_trinamo/sandboxes/{box.id}?outcome=passed&test=a+b",
            {"Content-Type": "application/json"},
        )
        await ControlRouter(routes_of(out.cluster), ControlPolicy()).answer(request)
    assert [(each["test"], each["outcome"]) for each in reports] == [
        ("first", "failed"),
        ("second", None),
        ("a b", "passed"),
    ]
