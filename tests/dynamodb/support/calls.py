"""Calls of boto3 clients by operation names, their errors, and items for tests."""

import json
import re
import urllib.error
import urllib.request
from typing import Any

import pytest
from botocore import xform_name
from botocore.exceptions import ClientError

Item = dict[str, Any]
VE = "ValidationException"
RNF = "ResourceNotFoundException"
P = "One or more parameter values were invalid: "
E = "1 validation error detected: "
EMPTY_VALUE = "Supplied AttributeValue is empty, must contain exactly one of the supported datatypes"
SEVERAL_TYPES = (
    "Supplied AttributeValue has more than one datatypes set,"
    " must contain exactly one of the supported datatypes"
)
NOT_FOUND = "Requested resource not found"
EMPTY_KEY = (
    "One or more parameter values are not valid."
    " The AttributeValue for a key attribute cannot contain an empty string value. Key: pk"
)
OWNER_ONLY = "This action is only supported by accounts that match the resource owner\u2019s account."
MISMATCH = "The provided key element does not match the schema"
MIXED = (
    "Can not use both expression and non-expression parameters in the same request:"
    " Non-expression parameters: {{{}}} Expression parameters: {{{}}}"
)
PREFIXING = ("PutItem", "UpdateItem", "DeleteItem", "Query", "Scan")
_VIOLATION = re.compile(f"{E}(Value (null|at|')|Failed )")
TABLE = "TABLE"  # replaced by the name of a table, see `for_table`


def item(sk: int, pk: str = "a", **attributes: Any) -> Item:
    return {"pk": {"S": pk}, "sk": {"N": str(sk)}, **attributes}


def call(client: Any, operation: str, request: dict[str, Any]) -> dict[str, Any]:
    answer: dict[str, Any] = getattr(client, xform_name(operation))(**request)
    del answer["ResponseMetadata"]
    return answer


def for_table(table: str, tree: Any) -> Any:
    """Return a request of a parametrized test with the table name in place of `TABLE`."""
    if isinstance(tree, dict):
        return {for_table(table, name): for_table(table, value) for name, value in tree.items()}
    if isinstance(tree, list):
        return [for_table(table, value) for value in tree]
    return tree.replace(TABLE, table) if isinstance(tree, str) else tree


def refusal(client: Any, operation: str, request: dict[str, Any]) -> ClientError:
    with pytest.raises(ClientError) as caught:
        call(client, operation, request)
    return caught.value


def code_and_text(error: ClientError) -> tuple[str, str]:
    """Return the code and text of an error.

    Some operations put a prefix before the text of errors in the request. It is left out here, so that most tests need not
    know it; test_protocol_wording.py verifies it.
    """
    code, text = error.response["Error"]["Code"], error.response["Error"]["Message"]
    is_prefixed = error.operation_name in PREFIXING and not _VIOLATION.match(text)
    return code, text.removeprefix(E) if is_prefixed else text


def raw_refusal(url: str, operation: str, request: dict[str, Any], **more: str) -> tuple[str, str]:
    """Return the code and text of the error of a request that boto3 would not send."""
    headers = {
        "Content-Type": "application/x-amz-json-1.0",
        "X-Amz-Target": f"DynamoDB_20120810.{operation}",
        "X-Amz-Date": "20260101T000000Z",
        "Authorization": "AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/dynamodb/aws4_request,"
        " SignedHeaders=host, Signature=0",
        **more,
    }
    with pytest.raises(urllib.error.HTTPError) as caught:
        urllib.request.urlopen(urllib.request.Request(url, json.dumps(request).encode(), headers), timeout=10)
    with caught.value as answer:
        body = json.load(answer)
    return body["__type"].partition("#")[2], body.get("message") or body["Message"]


# Attributes of every type, with edge cases.
EVERY_TYPE: Item = {
    "s": {"S": "naïve \U0001f600"},
    "empty": {"S": ""},
    "n": {"N": "-12.5"},
    "b": {"B": b"\x00\xff"},
    "no bytes": {"B": b""},
    "yes": {"BOOL": True},
    "no": {"BOOL": False},
    "null": {"NULL": True},
    "l": {"L": [{"N": "1"}, {"S": "x"}, {"L": []}, {"M": {" ": {"S": ""}}}]},
    "m": {"M": {"deep": {"M": {"er": {"NULL": True}}}, "none": {"M": {}}}},
    "ss": {"SS": ["a", "", "b"]},
    "ns": {"NS": ["1", "0.5", "-3"]},
    "bs": {"BS": [b"1", b"\xfe"]},
}
