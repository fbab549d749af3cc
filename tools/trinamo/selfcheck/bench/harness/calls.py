"""Requests that are not measured: they create tables, store items, and look whether a change is visible."""

import itertools
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

import orjson

from trinamo.client.network.blocking import Blocking, run
from trinamo.client.network.http_client import EXCHANGE_ERRORS, HttpClient
from trinamo.client.network.origin import Origin
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System

DYNAMODB: Final = "DynamoDB_20120810"
STREAMS: Final = "DynamoDBStreams_20120810"
ANSWER_SECONDS_MAX: Final = 30.0
ACTIVE_SECONDS_MAX: Final = 300.0  # for an index of a million items
POLL_SECONDS: Final = 0.02
BATCH_ITEMS_MAX: Final = 25  # DynamoDB's limit
BATCH_ATTEMPTS_MAX: Final = 100


class RequestFailed(BenchmarkFailed):
    """The server answered with an error."""


class Caller:
    """Calls operations of one system, over one connection. Nothing is retried: a failure must not look like a slow answer."""

    def __init__(self, system: System) -> None:
        self._system = system
        self._origin = Origin(system.host, system.port, tls=False)
        machine = Blocking()
        self._http = HttpClient(machine, scheduler=machine)

    def __repr__(self) -> str:
        return f"<Caller {self._system.name}>"

    def __call__(
        self,
        operation: str,
        body: Mapping[str, Any],
        service: str = DYNAMODB,
        key: str = "AKIAIOSFODNN7EXAMPLE",
    ) -> dict[str, Any]:
        headers = {
            "Content-Type": "application/x-amz-json-1.0",
            "X-Amz-Target": f"{service}.{operation}",
            "X-Amz-Date": "20260101T000000Z",
            "Authorization": (
                f"AWS4-HMAC-SHA256 Credential={key}/20260101/us-east-1/dynamodb/aws4_request, "
                f"SignedHeaders=content-type;host;x-amz-date;x-amz-target, Signature={'9f' * 32}"
            ),
        }
        return self._exchange(operation, "/", orjson.dumps(body), headers)

    def view(self, name: str) -> dict[str, Any]:
        """Return the answer of `GET /_trinamo/<name>`."""
        return self._exchange(name, f"/_trinamo/{name}", None, {})

    def control(self, method: str, name: str, **body: Any) -> dict[str, Any]:
        headers = {"Content-Type": "application/json"}
        return self._exchange(name, f"/_trinamo/{name}", orjson.dumps(body), headers, method)

    def _exchange(
        self, operation: str, path: str, body: bytes | None, headers: Mapping[str, str], method: str = "POST"
    ) -> dict[str, Any]:
        exchange = self._http.exchange(
            self._origin,
            {"Host": str(self._origin), **headers},
            body or b"",
            method="GET" if body is None else method,
            path=path,
            seconds_max=ANSWER_SECONDS_MAX,
        )
        try:
            response = run(exchange)
        except EXCHANGE_ERRORS as error:
            raise BenchmarkFailed(f"{self._system.name}: {error}") from error
        if response.status != 200:
            shown = response.body[:200].decode(errors="replace")
            raise RequestFailed(f"{self._system.name}: {operation} answered {response.status}: {shown}")
        answer: dict[str, Any] = orjson.loads(response.body)
        return answer

    def close(self) -> None:
        run(self._http.aclose())


@contextmanager
def calling(system: System) -> Iterator[Caller]:
    """Connect to a system until the end of the block."""
    caller = Caller(system)
    try:
        yield caller
    finally:
        caller.close()


def create_table(call: Caller, declaration: Mapping[str, Any]) -> None:
    """Create a table and wait until it is active."""
    call("CreateTable", declaration)
    wait_until_active(call, declaration["TableName"])


def create_table_with_stream(call: Caller, declaration: Mapping[str, Any]) -> str | None:
    """Create a table and wait until it is active. Return the ARN of its stream, or None if the server has no streams."""
    name = declaration["TableName"]
    try:
        call("CreateTable", declaration)
    except RequestFailed:
        plain = {member: value for member, value in declaration.items() if member != "StreamSpecification"}
        call("CreateTable", plain)
    wait_until_active(call, name)
    return find_stream(call, name)


def find_stream(call: Caller, table: str) -> str | None:
    """Return the ARN of the stream of a table. Some servers accept a table with a stream, and have none."""
    try:
        return str(call("ListStreams", {"TableName": table}, STREAMS)["Streams"][0]["StreamArn"])
    except RequestFailed, LookupError:
        return None


def put_all(call: Caller, puts: Iterable[Mapping[str, Any]]) -> None:
    """Store the items of these PutItem requests, in batches."""
    remaining = iter(puts)
    while batch := list(itertools.islice(remaining, BATCH_ITEMS_MAX)):
        requests: dict[str, Any] = {}
        for put in batch:
            requests.setdefault(put["TableName"], []).append({"PutRequest": {"Item": put["Item"]}})
        for _ in range(BATCH_ATTEMPTS_MAX):
            requests = call("BatchWriteItem", {"RequestItems": requests}).get("UnprocessedItems", {})
            if not requests:
                break
        else:
            raise BenchmarkFailed("a batch was not stored completely, despite retries")


def wait_until_active(call: Caller, table: str) -> None:
    """Wait until a table and its indexes are active."""
    deadline = time.monotonic() + ACTIVE_SECONDS_MAX
    while time.monotonic() < deadline:
        found = call("DescribeTable", {"TableName": table})["Table"]
        indexes = found.get("GlobalSecondaryIndexes", [])
        if found["TableStatus"] == "ACTIVE" and all(each["IndexStatus"] == "ACTIVE" for each in indexes):
            return
        time.sleep(POLL_SECONDS)
    raise BenchmarkFailed(f"{table} does not become active")
