"""A cluster in memory for all black-box tests; each test has its own tables."""

import itertools
import warnings
from collections.abc import Iterator
from typing import Any

import pytest

from dynamodb.facts import held_by
from dynamodb.support import clients, server
from dynamodb.support.audit import Audit
from dynamodb.support.calls import item
from dynamodb.support.kinesis import ARN, serving_kinesis

_numbers = itertools.count(1)


@pytest.fixture(autouse=True)
def _facts_are_noted(request: pytest.FixtureRequest) -> None:
    """Record the facts that a test verifies."""
    request.node.user_properties += [("fact", name) for name in sorted(held_by(request.node))]


@pytest.fixture(scope="package")
def kinesis_stream() -> Iterator[tuple[str, str]]:
    """The endpoint and the ARN of a Kinesis data stream for destinations."""
    with serving_kinesis("common-stream") as kinesis:
        yield kinesis.url, f"{ARN}common-stream"


@pytest.fixture(scope="package")
def cluster(kinesis_stream: tuple[str, str]) -> Iterator[server.Server]:
    with server.serving("--kinesis-endpoint", kinesis_stream[0]) as running:
        yield running
        code = running.stop()
        assert code == 0, f"exit code {code}\n{running.complaints()}"


@pytest.fixture(scope="package")
def url(cluster: server.Server) -> str:
    return cluster.url


@pytest.fixture(scope="package")
def client(url: str) -> Any:
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)  # from botocore, while it loads its modules
        return clients.connect(url)


@pytest.fixture(scope="package")
def older(client: Any) -> Iterator[Any]:
    """A client of a server with the error texts from before mid-2026. It needs `client`, which has loaded the modules that warn."""
    with server.serving("--nodes", "1", "--wording", "older") as running:
        yield clients.connect(running.url)


@pytest.fixture(scope="package")
def streams(url: str, client: Any) -> Any:
    """A client of DynamoDB Streams. It needs `client`, which has loaded the modules that warn."""
    return clients.connect(url, service="dynamodbstreams")


@pytest.fixture(scope="package")
def audit(client: Any, streams: Any) -> Audit:
    return Audit(client, streams)


@pytest.fixture(autouse=True)
def _every_answer_has_its_shape(audit: Audit) -> Iterator[None]:
    """Fail a test if an answer does not match botocore's model."""
    audit.found.clear()
    yield
    assert audit.found == []


@pytest.fixture
def name() -> str:
    """A unique table name."""
    return f"black-box.{next(_numbers)}"


@pytest.fixture
def table(client: Any, name: str) -> Iterator[str]:
    """A table with the keys pk (string) and sk (number)."""
    clients.create_table(client, name, sort_type="N")
    yield name
    client.delete_table(TableName=name)


@pytest.fixture
def filled(client: Any, table: str) -> str:
    """A table with ten items with the partition key a, and one with b."""
    clients.load(client, table, [item(sk, even={"BOOL": sk % 2 == 0}) for sk in range(10)] + [item(0, "b")])
    return table


@pytest.fixture(scope="module")
def standing(client: Any) -> Iterator[str]:
    """A table like `table`, shared by the tests of a module that write all items they read, or none."""
    name = f"standing.{next(_numbers)}"
    clients.create_table(client, name, sort_type="N")
    yield name
    client.delete_table(TableName=name)
