""" "Copy as code": whatever a logged request has stays text in every language."""

import ast
import json
import shlex
from typing import Any

import pytest

from console.browser import Browser
from console.javascript import run_javascript
from dynamodb.support.server import Server

pytestmark = pytest.mark.slow

REGION = "eu\"';$(planted)"
REQUESTS: list[dict[str, Any]] = [
    {
        "TableName": "t",
        "a=planted(), $(planted) `planted`": "1",
        "class": 2,
        "None": None,
        "__proto__": {"a": 1},
    },
    {"TableName": "t", "EndpointUrl": "elsewhere"},
    {"TableName": "file:///etc/hostname"},
    {"TableName": "t\x1b[2J\x9b\u202e"},
    {"TableName": "t\b\b; planted\r\t"},
]


def codes(browser: Browser, server: Server, parameters: Any, operation: str = "PutItem") -> dict[str, str]:
    browser.open(server.url)
    return browser.script(
        """
        const { LANGUAGES } = await import("/console/code.js");
        const place = { region: arguments[2], account: arguments[2] };
        const codes = Object.entries(LANGUAGES).map(([name, write]) => [name, write(arguments[0], JSON.parse(arguments[1]), place)]);
        return Object.fromEntries(codes);
        """,
        operation,
        json.dumps(parameters),
        REGION,
    )


def calls(code: str) -> dict[str, ast.Call]:
    found = [node for node in ast.walk(ast.parse(code)) if isinstance(node, ast.Call)]
    return {ast.unparse(node.func): node for node in found}


def keywords(call: ast.Call) -> dict[str, Any]:
    given = {}
    for each in call.keywords:
        value = ast.literal_eval(each.value)
        given |= value if each.arg is None else {each.arg: value}
    return given


@pytest.mark.parametrize(
    "parameters", REQUESTS, ids=["names", "option", "file", "control characters", "backspace"]
)
def test_names_and_values_stay_text(browser: Browser, server: Server, parameters: dict[str, Any]) -> None:
    written = codes(browser, server, parameters)
    assert all(line.isprintable() for code in written.values() for line in code.split("\n"))

    boto3 = calls(written["boto3"])
    assert keywords(boto3["dynamodb.put_item"]) == parameters
    assert keywords(boto3["boto3.client"])["region_name"] == REGION

    client = calls(written["trinamo.client"])
    assert ast.literal_eval(client["db.call"].args[1]) == parameters
    assert ast.literal_eval(client["Credentials"].args[0]) == REGION

    *words, text = shlex.split(written["AWS CLI"].replace("\\\n", ""))
    assert words == [
        *(f"AWS_ACCESS_KEY_ID={REGION}", "AWS_SECRET_ACCESS_KEY=any", "aws", "dynamodb", "put-item"),
        *("--endpoint-url", server.url, "--region", REGION, "--cli-input-json"),
    ]
    assert json.loads(text) == parameters

    sent = run_javascript(written["JavaScript"])
    assert (sent["input"], sent["config"]["region"]) == (parameters, REGION)


def test_only_binary_values_are_decoded(browser: Browser, server: Server) -> None:
    item = {"set": {"BS": ["] + planted() + ["]}, "map": {"M": {'a"B': "text"}}}
    boto3 = calls(codes(browser, server, {"Item": item})["boto3"])
    assert set(boto3) == {"boto3.client", "dynamodb.put_item", "base64.b64decode", "print"}
    assert ast.literal_eval(boto3["base64.b64decode"].args[0]) == "] + planted() + ["


def test_an_operation_of_streams_goes_to_their_service(browser: Browser, server: Server) -> None:
    written = codes(browser, server, {}, "ListStreams")
    assert ast.literal_eval(calls(written["boto3"])["boto3.client"].args[0]) == "dynamodbstreams"
    assert "aws dynamodbstreams list-streams" in written["AWS CLI"]
    assert '"@aws-sdk/client-dynamodb-streams"' in written["JavaScript"]


def test_javascript_gives_native_values_to_the_document_client(browser: Browser, server: Server) -> None:
    def sent(parameters: Any, operation: str = "PutItem") -> tuple[str, Any]:
        result = run_javascript(codes(browser, server, parameters, operation)["JavaScript"])
        return result["command"], result["input"]

    long = "0.12345678901234567890123"
    item = {
        "B": {"S": "not binary"},
        "Key": {"M": {"n": {"N": "1.5"}, "list": {"L": [{"NULL": True}, {"BOOL": False}, {"B": "AQ=="}]}}},
        "large": {"N": "9007199254740992"},
        "tags": {"SS": ["a"]},
        "numbers": {"NS": ["1", long]},
    }
    native = {
        "B": "not binary",
        "Key": {"n": 1.5, "list": [None, False, "AQ=="]},
        "large": {"digits": "9007199254740992"},
        "tags": {"set": ["a"]},
        "numbers": {"set": [{"digits": "1"}, {"digits": long}]},
    }
    assert sent({"Item": item}) == ("PutCommand", {"Item": native})
    batch = {"RequestItems": {"Item": {"Keys": [{"id": {"N": "7"}}]}}}
    assert sent(batch, "BatchGetItem") == (
        "BatchGetCommand",
        {"RequestItems": {"Item": {"Keys": [{"id": 7}]}}},
    )
    for unsuitable in {"Item": {"constructor": {"S": "a"}}}, {"Item": {"id": {"SS": []}}}:
        assert sent(unsuitable) == ("PutItemCommand", unsuitable)
