"""DynamoDB's protocol, in the order in which a request is checked."""

import base64
import gc
import gzip
import hashlib
import tracemalloc

import pytest

from gateway.http.raw_client import AUTHORIZATION, FixedClock, Response, parse, post, running
from trinamo.gateway.http.protocol import STREAMS, TARGETS, Admission, ApiRequest
from trinamo.gateway.http.requests import BODY_SIZE_MAX
from trinamo.gateway.http.sigv4 import Secret
from trinamo.model.requests.errors import ApiError

SERVICE = "com.amazon.coral.service#"
SERIALIZATION = {"__type": SERVICE + "SerializationException"}
UNKNOWN = {"__type": SERVICE + "UnknownOperationException"}
MISSING_TOKEN = {
    "__type": SERVICE + "MissingAuthenticationTokenException",
    "message": "Request is missing Authentication Token",
}
NOT_FOUND = b"<UnknownOperationException/>\n"


async def ask(raw: bytes) -> Response:
    async with running() as site:
        return await site.connect().ask(raw)


def get(url: str, *lines: str, method: str = "GET") -> bytes:
    return "\r\n".join((f"{method} {url} HTTP/1.1", "Host: h", *lines)).encode() + b"\r\n\r\n"


# Answers


async def test_an_operation_gets_the_content_of_the_request() -> None:
    response = await ask(post(body=b'{"TableName": "T", "Key": {"id": {"S": "\xc3\xa9"}}}'))
    assert response.status == 200
    assert response.json == {
        "operation": "GetItem",
        "service": "DynamoDB_20120810",
        "parameters": {"TableName": "T", "Key": {"id": {"S": "é"}}},
        "account": "000000000000",
        "region": "eu-west-1",
        "large": False,
        "background": False,
        "notes": [],
    }


async def test_every_answer_has_the_headers_of_the_service() -> None:
    for raw in (post(), post(body=b"["), get("/"), get("/nowhere"), get("/", method="DELETE")):
        headers = (await ask(raw)).headers  # the client has checked the CRC
        assert len(headers["x-amzn-requestid"]) == 52
        assert headers["server"] == "Server"
        assert headers["connection"] == "keep-alive"
        assert headers["date"].startswith("Mon, 23 Nov 2026 03:5")
        assert headers["date"].endswith(" GMT")
        assert "content-encoding" not in headers
        assert "access-control-allow-origin" not in headers


@pytest.mark.parametrize(
    ("sent", "echoed"),
    [
        ("application/x-amz-json-1.0", "application/x-amz-json-1.0"),
        ("application/json", "application/json"),
        ("Application/X-AMZ-json-1.0 ; charset=utf-8", "application/x-amz-json-1.0"),
        ("application/json; charset=UTF-8", "application/json"),
    ],
)
async def test_the_content_type_is_echoed_without_parameters(sent: str, echoed: str) -> None:
    good, bad = await ask(post(content_type=sent)), await ask(post(content_type=sent, body=b"["))
    assert (good.status, good.headers["content-type"]) == (200, echoed)
    assert (bad.status, bad.headers["content-type"]) == (400, echoed)


async def test_an_error_of_an_operation_is_rendered_whether_returned_or_raised() -> None:
    refusal = ApiError("ResourceNotFoundException", "Requested resource not found")

    async def returned(_: object) -> ApiError:
        return refusal

    async def raised(_: object) -> bytes:
        raise refusal

    for handle in (returned, raised):
        async with running(handle) as site:
            response = await site.connect().ask(post())
        assert response.status == 400
        assert response.json == {
            "__type": "com.amazonaws.dynamodb.v20120810#ResourceNotFoundException",
            "message": "Requested resource not found",
        }


async def test_the_status_is_that_of_the_error() -> None:
    async def handle(_: object) -> ApiError:
        return ApiError("ServiceUnavailable", "later", status=503)

    async with running(handle) as site:
        assert (await site.connect().ask(post())).status == 503


# 1. Path and method


async def test_get_is_a_health_check() -> None:
    async with running(region="ap-south-1") as site:
        response = await site.connect().ask(get("/"))
    assert (response.status, response.body) == (200, b"healthy: dynamodb.ap-south-1.amazonaws.com ")
    assert response.headers["content-type"] == "text/plain"


@pytest.mark.parametrize("method", ["PUT", "DELETE", "PATCH", "OPTIONS", "TRACE"])
async def test_other_methods_are_a_404(method: str) -> None:
    response = await ask(get("/", method=method))
    assert (response.status, response.body) == (404, NOT_FOUND)


async def test_other_paths_are_a_404() -> None:
    for raw in (
        get("/x"),
        post(url="/x"),
        post(url="//"),
        get("*", method="OPTIONS"),
        post(url="/_trinamo/reset"),
    ):
        response = await ask(raw)
        assert (response.status, response.body) == (404, NOT_FOUND)


async def test_the_answer_to_a_head_has_no_body() -> None:
    async with running() as site:
        client = site.connect()
        await client.send(get("/", method="HEAD"))
        response = await client.read(to_head=True)
        assert response.status == 404
        assert response.headers["content-length"] == str(len(NOT_FOUND))
        assert (await client.ask(post())).status == 200


async def test_a_query_string_does_not_change_the_path() -> None:
    assert (await ask(post(url="/?a=b"))).status == 200


# CORS

ORIGIN = "Origin: http://localhost:3000"


async def test_a_preflight_allows_what_was_requested() -> None:
    response = await ask(
        get(
            "/",
            ORIGIN,
            "Access-Control-Request-Headers: x-amz-target,authorization",
            "Access-Control-Request-Method: POST",
            method="OPTIONS",
        )
    )
    assert (response.status, response.body, response.headers["content-length"]) == (200, b"", "0")
    assert response.headers["access-control-allow-origin"] == "*"
    assert response.headers["access-control-max-age"] == "172800"
    assert response.headers["access-control-allow-headers"] == "x-amz-target,authorization"
    assert response.headers["access-control-allow-methods"] == "POST"


async def test_a_preflight_mentions_only_what_was_requested() -> None:
    response = await ask(get("/", ORIGIN, method="OPTIONS"))
    assert response.status == 200
    assert "access-control-allow-headers" not in response.headers
    assert "access-control-allow-methods" not in response.headers


async def test_every_answer_to_a_request_with_an_origin_has_cors_headers() -> None:
    for raw in (
        post(headers=(ORIGIN,)),
        post(headers=(ORIGIN,), body=b"["),
        get("/", ORIGIN),
        get("/x", ORIGIN),
    ):
        response = await ask(raw)
        assert response.headers["access-control-allow-origin"] == "*"
        exposed = "x-amzn-requestid,x-amzn-errortype,x-amzn-errormessage,date"
        assert response.headers["access-control-expose-headers"] == exposed


# Compression

GZIP = "Content-Encoding: gzip"


def gzipped(body: bytes) -> bytes:
    """Compress without the time that gzip's header usually has, since test ids include these bytes."""
    return gzip.compress(body, compresslevel=1, mtime=0)


@pytest.mark.parametrize("coding", ["gzip", "GZIP", " x-gzip "])
async def test_a_body_in_gzip_is_decompressed(coding: str) -> None:
    packed = gzipped(b'{"a": "b"}')
    response = await ask(post(body=packed, headers=(f"Content-Encoding:{coding}",)))
    assert response.json["parameters"] == {"a": "b"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "coding"),
    [
        (b"{}", "gzip"),
        (gzipped(b"{}")[:-1], "gzip"),
        (gzipped(b"{}") * 2, "gzip"),
        (gzipped(b"{}") + b"x", "gzip"),
        (gzipped(b"{"), "gzip"),
        (gzipped(b""), "gzip"),
        (gzipped(b"{}"), "identity"),
        (gzipped(b"{}"), "br"),
    ],
)
async def test_a_body_that_is_not_in_its_encoding_is_an_error(body: bytes, coding: str) -> None:
    response = await ask(post("No.Such", body, headers=(f"Content-Encoding: {coding}",)))
    assert (response.status, response.json) == (400, SERIALIZATION)


async def test_an_unknown_encoding_of_a_plain_body_is_ignored() -> None:
    assert (await ask(post(headers=("Content-Encoding: identity",)))).status == 200


@pytest.mark.slow
async def test_a_decompressed_body_has_at_most_16_mb() -> None:
    def packed(size: int) -> bytes:
        return post(body=gzipped(b'{"a": "' + b"x" * (size - 9) + b'"}'), headers=(GZIP,))

    async with running(lambda request: _length(request.parameters["a"])) as site:
        client = site.connect()
        assert (await client.ask(packed(BODY_SIZE_MAX))).body == str(BODY_SIZE_MAX - 9).encode()
        refused = await client.ask(packed(BODY_SIZE_MAX + 1))
        assert (refused.status, refused.body, refused.headers["connection"]) == (413, b"", "keep-alive")
        bomb = await client.ask(packed(4 * BODY_SIZE_MAX))
        assert bomb.status == 413


async def _length(text: str) -> bytes:
    return str(len(text)).encode()


LONG = b'{"long": "' + bytes(range(97, 123)) * 10_000 + b'"}'


@pytest.mark.slow
@pytest.mark.parametrize(
    ("accepted", "packed"),
    [
        ("gzip", True),
        ("gzip, deflate, br, zstd", True),
        ("br;q=1.0, GZIP;q=0.8, *;q=0.1", True),
        ("x-gzip", True),
        ("identity", False),
        ("gzip;q=0", False),
        ("gzip; q=0.000, deflate", False),
        ("gzip;q=none", False),
        ("deflate, br", False),
        ("*", False),
        ("", False),
        ("gzip" + "," * 256, False),
        (None, False),
    ],
)
async def test_an_answer_is_compressed_if_the_client_accepts_gzip(accepted: str | None, packed: bool) -> None:
    async def handle(_: object) -> bytes:
        return LONG

    headers = () if accepted is None else (f"Accept-Encoding: {accepted}",)
    async with running(handle) as site:
        response = await site.connect().ask(post(headers=headers))  # the client has checked the CRC
    assert response.headers.get("content-encoding") == ("gzip" if packed else None)
    assert (gzip.decompress(response.body) if packed else response.body) == LONG


async def test_a_small_answer_is_not_compressed() -> None:
    response = await ask(post(headers=("Accept-Encoding: gzip",)))
    assert "content-encoding" not in response.headers
    assert response.status == 200


async def test_a_large_error_is_not_compressed() -> None:
    """The SDK for Java would lose the type and the item of a ConditionalCheckFailedException."""

    async def handle(_: object) -> ApiError:
        return ApiError("ValidationException", "x" * 10_000)

    async with running(handle) as site:
        response = await site.connect().ask(post(headers=("Accept-Encoding: gzip",)))
    assert response.status == 400
    assert "content-encoding" not in response.headers
    assert b'"message":"xxx' in response.body


# 2 to 6. The order of checks: each request also fails every later check


@pytest.mark.parametrize(
    "content_type", ["text/plain", "application/x-amz-json-1.1", "application/jsonp", "", None]
)
async def test_the_content_type_is_checked_first(content_type: str | None) -> None:
    response = await ask(post("No.Such", b"[", content_type=content_type, authorization=None))
    assert (response.status, response.body) == (404, NOT_FOUND)


@pytest.mark.parametrize("body", [b"[", b"{'a': 1}", b"\xff", b'{"a": NaN}', b"{} x", b" "])
async def test_then_the_body_must_be_json(body: bytes) -> None:
    response = await ask(post("No.Such", body, authorization=None))
    assert (response.status, response.json) == (400, SERIALIZATION)


@pytest.mark.slow
@pytest.mark.parametrize(
    "target",
    [
        None,
        "",
        "GetItem",
        "DynamoDB_20120810.",
        "DynamoDB_20111205.GetItem",
        "DynamoDB_20120810.getitem",
        "DynamoDB_20120810.GetRecords",
        "DynamoDBStreams_20120810.GetItem",
        "Kinesis_20131202.GetRecords",
        "DynamoDB_20120810.DropEverything",
    ],
)
async def test_then_the_target_must_be_an_operation(target: str | None) -> None:
    for body in (b"{}", b""):
        response = await ask(post(target, body, authorization=None))
        assert (response.status, response.json) == (400, UNKNOWN)


async def test_then_the_request_must_be_signed() -> None:
    for body in (b"{}", b"", b"[]"):
        response = await ask(post(body=body, authorization=None))
        assert (response.status, response.json) == (400, MISSING_TOKEN)


async def test_then_there_must_be_a_body() -> None:
    for content_type in ("application/x-amz-json-1.0", "text/plain", None):
        response = await ask(post(body=b"", content_type=content_type))
        assert (response.status, response.json) == (400, SERIALIZATION)
        json_type = "application/json" if content_type != "application/x-amz-json-1.0" else content_type
        assert response.headers["content-type"] == json_type


@pytest.mark.parametrize("body", [b"[]", b"1", b'"x"', b"null"])
async def test_then_the_body_must_be_an_object(body: bytes) -> None:
    response = await ask(post(body=body))
    assert (response.status, response.json) == (400, SERIALIZATION)


async def test_operations_of_streams_have_their_own_targets() -> None:
    response = await ask(post("DynamoDBStreams_20120810.ListStreams"))
    assert (response.json["service"], response.json["operation"]) == (STREAMS, "ListStreams")


def test_all_operations_of_the_api_models_are_known() -> None:
    session = pytest.importorskip("botocore.session").get_session()
    for service in ("dynamodb", "dynamodbstreams"):
        model = session.get_service_model(service)
        prefix = model.metadata["targetPrefix"]
        missing = [name for name in model.operation_names if f"{prefix}.{name}".encode() not in TARGETS]
        assert missing == []


# 5. The form of the signature


def error(code: str, message: str) -> dict[str, str]:
    return {"__type": SERVICE + code, "message": message}


@pytest.mark.parametrize(
    "authorization", ["", "Bearer x", "AWS AKID:signature", "aws4-hmac-sha256 Credential=x"]
)
async def test_other_authentication_schemes_are_an_error(authorization: str) -> None:
    assert (await ask(post(authorization=authorization))).json == MISSING_TOKEN


@pytest.mark.parametrize(
    ("authorization", "date", "lacking"),
    [
        ("AWS4-HMAC-SHA256", True, ("Credential", "Signature", "SignedHeaders")),
        ("AWS4-HMAC-SHA256 Credential=a/b/c/d/e, Signature=x", True, ("SignedHeaders",)),
        ("AWS4-HMAC-SHA256 Signature=,SignedHeaders=a", True, ("Credential", "Signature")),
        ("AWS4-HMAC-SHA256 Nonsense", False, ("Credential", "Signature", "SignedHeaders")),
        (AUTHORIZATION, False, ()),
    ],
)
async def test_an_authorization_header_must_be_complete(
    authorization: str, date: bool, lacking: tuple[str, ...]
) -> None:
    texts = [f"Authorization header requires '{name}' parameter." for name in lacking]
    if not date:
        texts.append("Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header.")
    digest = base64.b64encode(hashlib.sha256(authorization.encode()).digest()).decode()
    texts.append(f"(Hashed with SHA-256 and encoded with Base64) Authorization={digest}")
    response = await ask(post(authorization=authorization, date=date))
    assert response.json == error("IncompleteSignatureException", " ".join(texts))


async def test_the_date_may_be_in_either_header() -> None:
    raw = post(date=False, headers=("Date: Mon, 23 Nov 2026 03:57:00 GMT",))
    assert (await ask(raw)).status == 200


async def test_a_cached_caller_still_needs_a_date() -> None:
    async with running() as site:
        client = site.connect()
        assert (await client.ask(post())).status == 200
        assert (await client.ask(post(date=False))).status == 400


async def test_a_query_may_have_any_bytes() -> None:
    parts = "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Date=%E2%82%AC&X-Amz-Signature=%80&X-Amz-SignedHeaders=%E2%82%AC&"
    raw = post(url=f"/?{parts}X-Amz-Credential=%E2%82%AC%FF", authorization=None)
    async with running(credentials={"â\x82¬ÿ": Secret("s")}) as site:
        response = await site.connect().ask(raw)
    assert response.json == error(
        "InvalidSignatureException", "Credential should be scoped to a valid region."
    )


async def test_a_request_cannot_be_signed_in_header_and_query() -> None:
    response = await ask(post(url="/?X-Amz-Algorithm=AWS4-HMAC-SHA256"))
    assert response.json == {"__type": "com.amazon.coral.service#InvalidSignatureException"}


async def test_a_signature_in_the_query_must_be_complete() -> None:
    response = await ask(post(url="/?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Date=x", authorization=None))
    assert response.json == error(
        "IncompleteSignatureException",
        "AWS query-string parameters must include 'X-Amz-Credential'. "
        "AWS query-string parameters must include 'X-Amz-Signature'. "
        "AWS query-string parameters must include 'X-Amz-SignedHeaders'. "
        "Re-examine the query-string parameters.",
    )


async def test_a_request_can_be_signed_in_the_query() -> None:
    url = (
        "/?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=123456789012%2F20261123%2Fus-west-2%2Fdynamodb"
        "%2Faws4_request&X-Amz-Signature=x&X-Amz-SignedHeaders=host&X-Amz-Date=20261123T035700Z"
    )
    response = await ask(post(url=url, authorization=None))
    assert (response.json["account"], response.json["region"]) == ("123456789012", "us-west-2")


# Account and region


@pytest.mark.parametrize(
    ("credential", "account", "region"),
    [
        ("AKIDEXAMPLE/20261123/eu-west-1/dynamodb/aws4_request", "000000000000", "eu-west-1"),
        ("123456789012/20261123/local/dynamodb/aws4_request", "123456789012", "local"),
        ("12345678901/20261123/eu-west-1/dynamodb/aws4_request", "000000000000", "eu-west-1"),
        ("a/b/20261123/eu-west-1/dynamodb/aws4_request", "000000000000", "eu-west-1"),
        ("123456789012/20261123//dynamodb/aws4_request", "123456789012", "sa-east-1"),
        ("123456789012", "123456789012", "sa-east-1"),
    ],
)
async def test_the_credential_selects_account_and_region(credential: str, account: str, region: str) -> None:
    authorization = f"AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders=host, Signature={'0' * 64}"
    async with running(region="sa-east-1") as site:
        client = site.connect()
        for _ in range(2):  # the second time from the cache
            response = await client.ask(post(authorization=authorization))
            assert (response.json["account"], response.json["region"]) == (account, region)


async def test_callers_are_cached_separately() -> None:
    async with running() as site:
        client = site.connect()
        for region in ("eu-west-1", "eu-west-2", "eu-west-1"):
            authorization = AUTHORIZATION.replace("eu-west-1", region)
            assert (await client.ask(post(authorization=authorization))).json["region"] == region


async def test_an_invalid_region_is_an_error() -> None:
    for region in ("a b", "x" * 65, "é"):
        authorization = AUTHORIZATION.replace("eu-west-1", region)
        response = await ask(post(authorization=authorization))
        expected = error("InvalidSignatureException", "Credential should be scoped to a valid region.")
        assert response.json == expected


@pytest.mark.slow
def test_long_authorization_headers_do_not_stay_in_memory() -> None:
    admission = Admission(FixedClock())
    tracemalloc.start()
    try:
        before = tracemalloc.get_traced_memory()[0]
        for number in range(300):
            signed = AUTHORIZATION.replace("host", f"{number}{'x' * 60_000}")
            admitted = admission.admit(parse(post(authorization=signed)), b"application/json")
            assert isinstance(admitted, ApiRequest)
        gc.collect()
        assert tracemalloc.get_traced_memory()[0] - before < 4 << 20
    finally:
        tracemalloc.stop()
