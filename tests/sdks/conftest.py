"""One cluster in memory for all tests. The clients find it through the environment, as their users configure them.

It verifies signatures.
"""

import itertools
from collections.abc import Iterator

import pytest

from dynamodb.support.server import Server, serving
from own_settings import clear_settings
from sdks.table_faults import TableFaults
from trinamo.cli.common.control import control_request

_numbers = itertools.count(1)


SECRET = "wJalrXUtnFEMI/K7MDENG+clients"


@pytest.fixture(scope="package")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    credentials = tmp_path_factory.mktemp("clients") / "credentials"
    credentials.write_text(f"[default]\naws_access_key_id = any\naws_secret_access_key = {SECRET}\n")
    with serving("--auth", str(credentials)) as running:
        yield running
        code = running.stop()
        assert code == 0, f"exit code {code}\n{running.complaints()}"


@pytest.fixture
def url(cluster: Server) -> str:
    return cluster.url


@pytest.fixture(autouse=True)
def _environment(url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Set endpoint, region and credentials, and remove the machine's own settings for AWS."""
    clear_settings(monkeypatch)
    monkeypatch.setenv("AWS_ENDPOINT_URL_DYNAMODB", url)
    monkeypatch.setenv("AWS_DEFAULT_REGION", "eu-west-1")
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "any")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", SECRET)


@pytest.fixture
def name() -> str:
    """A unique name for a table."""
    return f"sailings.{next(_numbers)}"


@pytest.fixture
def faults(cluster: Server, name: str) -> Iterator[TableFaults]:
    """Faults for the table of this name, until the test ends."""
    yield TableFaults(cluster, name)
    control_request(cluster.url, None, "DELETE", "faults")
