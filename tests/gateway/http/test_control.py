"""`/_trinamo/`: its answers, and which requests may change something."""

from typing import Any

import pytest
from prometheus_client.parser import text_string_to_metric_families

from gateway.http.raw_client import Response, post, running
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_router import ControlPolicy
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.gateway.http.web_pages import WebPolicy
from trinamo.model.requests.errors import ApiError, throttled
from trinamo.server.service.status_routes import health_response

HERE = "Host: localhost:8000"
TYPE = "Content-Type: application/json"


class Recorder:
    """Records what it was asked to do."""

    def __init__(self) -> None:
        self.done: list[tuple[str, dict[str, Any]]] = []

    async def health(self, _: ControlRequest) -> dict[str, Any]:
        return {"healthy": True}

    async def cluster(self, _: ControlRequest) -> dict[str, Any]:
        return {
            "nodes": [
                {"id": "n1", "alive": True, "history_bytes": 7},
                {"id": "n2", "alive": False, "history_bytes": 0},
            ],
            "tables": [],
            "partitions": [{"leader": "n1"}, {"leader": None}],
        }

    async def usage(self, _: ControlRequest) -> dict[str, Any]:
        return {}

    async def reset(self, request: ControlRequest) -> dict[str, Any]:
        self.done.append(("reset", request.parameters))
        return {}

    async def fault(self, request: ControlRequest) -> dict[str, Any]:
        body = request.parameters
        if body.get("verb") != "crash":
            raise BadControlRequest("verb must be crash")
        if "node" not in body:
            raise ZeroDivisionError("a bug")
        self.done.append(("fault", body))
        return {"crashed": body["node"]}

    async def remove(self, request: ControlRequest) -> dict[str, Any]:
        return dict(request.path)

    def __iter__(self):
        yield Route("GET", "health", self.health, Scope.PUBLIC, respond=health_response)
        yield Route("GET", "cluster", self.cluster, Scope.OWN_ACCOUNT)
        yield Route("GET", "usage", self.usage, Scope.OWN_ACCOUNT)
        yield Route("POST", "reset", self.reset, Scope.OWN_ACCOUNT)
        yield Route("POST", "faults", self.fault, Scope.WHOLE_CLUSTER)
        yield Route("DELETE", "faults/{id}", self.remove, Scope.WHOLE_CLUSTER)
        yield Route("DELETE", "boxes/{box}/keys/{key}", self.remove, Scope.OWN_ACCOUNT)


def raw(method: str, path: str, *lines: str, body: bytes = b"") -> bytes:
    length = f"Content-Length: {len(body)}"
    return "\r\n".join((f"{method} {path} HTTP/1.1", *lines, length)).encode() + b"\r\n\r\n" + body


async def ask(request: bytes, recorder: Recorder, policy: ControlPolicy) -> Response:
    async with running(control=recorder, policy=policy) as site:
        client = site.connect()
        response = await client.ask(request)
        assert (await client.ask(post())).status == 200  # the connection stays open
    assert response.headers["content-type"] == "application/json"
    assert not [name for name in response.headers if name.startswith("access-control")]
    return response


async def change(*lines: str, policy: ControlPolicy | None = None, body: bytes = b"{}") -> Response:
    """Request a reset, and check that it was done if and only if the answer says so."""
    recorder = Recorder()
    response = await ask(
        raw("POST", "/_trinamo/reset", *lines, body=body), recorder, policy or ControlPolicy()
    )
    assert (response.status == 200) == (len(recorder.done) == 1)
    return response


async def look(method: str, path: str, *lines: str) -> Response:
    recorder = Recorder()
    response = await ask(raw(method, path, *lines), recorder, ControlPolicy())
    assert recorder.done == []
    return response


async def test_reading_needs_no_token() -> None:
    assert (await look("GET", "/_trinamo/health")).json == {"healthy": True}
    assert (await look("GET", "/_trinamo/cluster?pretty")).json == await Recorder().cluster(
        ControlRequest({})
    )
    assert (await look("GET", "/_trinamo/health", "Origin: https://example.com")).status == 200


async def test_a_failing_cluster_answers_503_and_tells_strangers_no_names() -> None:
    class Failing(Recorder):
        async def health(self, _: ControlRequest) -> dict[str, Any]:
            return {"status": "failing", "problems": ["table orders: there is no leader"]}

    known = await ask(raw("GET", "/_trinamo/health"), Failing(), ControlPolicy())
    assert (known.status, known.json["problems"]) == (503, ["table orders: there is no leader"])
    stranger = await ask(raw("GET", "/_trinamo/health", "Host: evil.example"), Failing(), ControlPolicy())
    assert (stranger.status, stranger.json) == (503, {"status": "failing"})


async def test_the_server_shows_its_connections_and_tasks() -> None:
    async with running(control=Recorder()) as site:
        client = site.connect()
        await client.ask(post())
        shown = (await client.ask(raw("GET", "/_trinamo/server"))).json
        await site.connect().ask(post())
        after = (await client.ask(raw("GET", "/_trinamo/server"))).json
    assert (shown["connections"], shown["requests"], shown["failures"]) == (1, 1, 0)
    assert (after["connections"], after["tasks"]) == (2, shown["tasks"] + 1)


async def test_refused_requests_are_counted() -> None:
    async def throttle(request: ApiRequest) -> ApiError:
        return throttled("ThrottlingException", "TableReadKeyRangeThroughputExceeded", "arn")

    async with running(throttle, control=Recorder()) as site:
        client = site.connect()
        assert (await client.ask(post())).status == 400
        shown = (await client.ask(raw("GET", "/_trinamo/server"))).json
    assert (shown["requests"], shown["refusals"], shown["failures"]) == (1, 1, 0)


async def test_metrics_are_text_for_prometheus() -> None:
    async def handle(request: ApiRequest) -> bytes:
        if request.operation == "PutItem":
            raise throttled("ThrottlingException", "TableWriteKeyRangeThroughputExceeded", "arn")
        return b"{}"

    async with running(handle, control=Recorder()) as site:
        client = site.connect()
        for operation in ("GetItem", "GetItem", "PutItem", "NoSuchThing", "NorThis"):
            await client.ask(post(f"DynamoDB_20120810.{operation}"))
        response = await client.ask(raw("GET", "/_trinamo/metrics"))
        stranger = await client.ask(raw("GET", "/_trinamo/metrics", "Host: evil.example"))
    assert response.headers["content-type"].startswith("text/plain; version=0.0.4")
    samples = {
        (sample.name, *sample.labels.values()): sample.value
        for family in text_string_to_metric_families(response.body.decode())
        for sample in family.samples
    }
    assert samples["trinamo_requests_total",] == 5
    assert {
        key[1:]: value for key, value in samples.items() if key[0] == "trinamo_request_duration_seconds_count"
    } == {
        ("GetItem", "OK"): 2,
        ("PutItem", "ThrottlingException"): 1,
        ("unknown", "UnknownOperationException"): 2,
    }
    assert samples["trinamo_request_duration_seconds_bucket", "5.0", "GetItem", "OK"] == 2
    assert samples["trinamo_request_duration_seconds_sum", "GetItem", "OK"] > 0
    assert samples["trinamo_connections",] == 1
    assert (samples["trinamo_node_up", "n1"], samples["trinamo_node_up", "n2"]) == (1, 0)
    assert samples["trinamo_node_leads_partitions", "n1"] == 1
    assert samples["trinamo_partitions_without_leader",] == 1
    assert samples["process_resident_memory_bytes",] > 0
    assert stranger.status == 403


async def test_a_change_gets_the_body_of_its_request() -> None:
    recorder = Recorder()
    body = b'{"verb": "crash", "node": "n2"}'
    request = raw("POST", "/_trinamo/faults", HERE, TYPE, body=body)
    assert (await ask(request, recorder, ControlPolicy())).json == {"crashed": "n2"}
    assert recorder.done == [("fault", {"verb": "crash", "node": "n2"})]


async def test_a_route_gets_the_parameters_in_its_path() -> None:
    response = await look("DELETE", "/_trinamo/boxes/a%2Fb/keys/%C3%A4", HERE, TYPE)
    assert response.json == {"box": "a/b", "key": "ä"}


async def test_an_empty_body_is_an_empty_object() -> None:
    assert (await change(HERE, TYPE, body=b"")).status == 200


@pytest.mark.slow
@pytest.mark.parametrize(
    ("method", "path", "status"),
    [
        ("GET", "/_trinamo/", 404),
        ("GET", "/_trinamo/nothing", 404),
        ("POST", "/_trinamo/nothing", 404),
        ("DELETE", "/_trinamo/faults/", 404),
        ("DELETE", "/_trinamo/faults/f1/more", 404),
        ("GET", "/_trinamo/faults/f1", 405),
        ("POST", "/_trinamo/health", 405),
        ("DELETE", "/_trinamo/cluster", 405),
        ("GET", "/_trinamo/reset", 405),
        ("PUT", "/_trinamo/faults", 405),
        ("OPTIONS", "/_trinamo/reset", 405),
    ],
)
async def test_unknown_paths_and_methods_are_errors(method: str, path: str, status: int) -> None:
    for lines in ((HERE, TYPE), (HERE, TYPE, "Origin: http://localhost:3000")):
        response = await look(method, path, *lines)
        assert response.status == status
        assert len(response.json["error"].splitlines()) == 1
        assert ("allow" in response.headers) == (status == 405)


@pytest.mark.parametrize("body", [b"{", b"[]", b"1", b"null", b"\xff"])
async def test_a_body_must_be_a_json_object(body: bytes) -> None:
    response = await change(HERE, TYPE, body=body)
    assert response.status == 400
    assert len(response.json["error"].splitlines()) == 1


async def test_an_unknown_fault_is_a_400_with_the_reason() -> None:
    request = raw("POST", "/_trinamo/faults", HERE, TYPE, body=b'{"verb": "melt"}')
    response = await ask(request, Recorder(), ControlPolicy())
    assert (response.status, response.json) == (400, {"error": "verb must be crash"})


async def test_an_unexpected_exception_is_a_500() -> None:
    request = raw("POST", "/_trinamo/faults", HERE, TYPE, body=b'{"verb": "crash"}')
    async with running(control=Recorder()) as site:
        client = site.connect()
        assert (await client.ask(request)).status == 500
        assert (await client.ask(post())).status == 200


# Which requests may change something


@pytest.mark.parametrize(
    "content_type", ["text/plain", "application/x-www-form-urlencoded", "application/jsonx", None]
)
async def test_a_change_needs_the_json_content_type(content_type: str | None) -> None:
    lines = [] if content_type is None else [f"Content-Type: {content_type}"]
    assert (await change(HERE, *lines)).status == 415


async def test_the_content_type_may_have_parameters() -> None:
    assert (await change(HERE, "Content-Type: Application/JSON; charset=utf-8")).status == 200


@pytest.mark.parametrize(
    "origin", ["https://example.com", "http://localhost:3000", "http://127.0.0.1:8000", "null"]
)
async def test_a_change_from_a_web_page_is_refused(origin: str) -> None:
    assert (await change(HERE, TYPE, f"Origin: {origin}")).status == 403


async def test_a_change_from_the_console_is_accepted() -> None:
    assert (await change(HERE, TYPE, "Origin: http://localhost:8000")).status == 200
    rebound = "rebound.example.com:8000"
    assert (await change(f"Host: {rebound}", TYPE, f"Origin: http://{rebound}")).status == 403


async def test_the_last_requests_are_shown_without_those_in_the_background() -> None:
    async with running(control=Recorder()) as site:
        client = site.connect()
        for url in ("/", "/?background", "/"):
            await client.ask(
                post(body=b'{"TableName":"orders"}', url=url, headers=("X-Trinamo-Operator: a",))
            )
        shown = (await client.ask(raw("GET", "/_trinamo/requests?after=1"))).json
        assert [(each["operation"], each["table"], each["id"]) for each in shown["requests"]] == [
            ("GetItem", "orders", 2)
        ]
        assert (await client.ask(raw("GET", "/_trinamo/requests/2"))).status == 404
        await client.ask(post(target="DynamoDB_20120810.Putitem", body=b'{"TableName":"orders"}'))
        details = (await client.ask(raw("GET", "/_trinamo/requests/3"))).json
        assert details["request"] == {"TableName": "orders"}
        assert (await client.ask(raw("POST", "/_trinamo/requests", HERE, TYPE))).status == 405
        assert (await client.ask(raw("GET", "/_trinamo/requests", "Host: rebound.example.com"))).status == 403


@pytest.mark.slow
@pytest.mark.parametrize(
    ("host", "allowed"),
    [
        ("localhost", True),
        ("LocalHost:8000", True),
        ("dynamodb.localhost:8000", True),
        ("127.0.0.1:8000", True),
        ("127.1.2.3", True),
        ("[::1]:8000", True),
        ("trinamo:8000", True),
        ("TRINAMO", True),
        ("rebound.example.com:8000", False),
        ("localhost.example.com", False),
        ("notlocalhost", False),
        ("192.168.1.1:8000", False),
        ("[::2]:8000", False),
        ("", False),
        (None, False),
    ],
)
async def test_a_change_needs_a_loopback_or_configured_host(host: str | None, allowed: bool) -> None:
    lines = [] if host is None else [f"Host: {host}"]
    policy = ControlPolicy(WebPolicy(hosts=frozenset({"trinamo"})))
    assert (await change(*lines, TYPE, policy=policy)).status == (200 if allowed else 403)


async def test_changes_need_the_token_if_other_machines_can_connect() -> None:
    bearer = "Authorization: Bearer secret"
    assert (await change(HERE, TYPE, policy=ControlPolicy(exposed=True))).status == 403
    policy = ControlPolicy(exposed=True, token="secret")
    assert (await change(HERE, TYPE, policy=policy)).status == 401
    assert (await change(HERE, TYPE, bearer + "s", policy=policy)).status == 401
    assert (await change(HERE, TYPE, bearer, policy=policy)).status == 200
    assert (await change(HERE, TYPE, bearer, "Origin: http://localhost", policy=policy)).status == 403


@pytest.mark.parametrize(
    ("host", "allowed"),
    [
        ("localhost:8000", True),
        ("127.0.0.1:8000", True),
        ("[::1]:8000", True),
        ("192.168.1.1", True),
        ("dynamodb:8000", True),
        ("db.example.com", True),
        ("rebound.example.com:8000", False),
    ],
)
async def test_a_view_needs_a_host_that_no_web_page_can_own(host: str, allowed: bool) -> None:
    policy = ControlPolicy(WebPolicy(hosts=frozenset({"db.example.com"})), token="secret")
    for path, lines, ok in (
        ("cluster", (), allowed),
        ("cluster", ("Authorization: Bearer secret",), True),
        ("health", (), True),
    ):
        request = raw("GET", f"/_trinamo/{path}", f"Host: {host}", *lines)
        assert (await ask(request, Recorder(), policy)).status == (200 if ok else 403)
