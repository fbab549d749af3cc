"""HTTPS: certificates are verified with the roots of the machine or of `SSL_CERT_FILE`."""

import ssl
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import anyio
import pytest
import trustme

from client.aws.substitute import Aws, serving_aws
from trinamo.client import Credentials, Unreachable, connect
from trinamo.client.retries import Policy

KEYS = Credentials("AKIA", "the secret")
ONCE = Policy(tries_max=1)


@pytest.fixture(scope="module")
def authority() -> trustme.CA:
    return trustme.CA()


@pytest.fixture
def aws(authority: trustme.CA) -> Iterator[Aws]:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("localhost").configure_cert(context)
    with serving_aws(context) as serving:
        serving.secrets[KEYS.key] = (KEYS.secret, None)
        yield serving


def ask(url: str, backend: str) -> Any:
    async def main() -> Any:
        with anyio.fail_after(20):
            async with connect(url, credentials=KEYS, region="eu-west-1", retries=ONCE) as db:
                return [await db.list_tables(Limit=1) for _ in range(3)]

    return anyio.run(main, backend=backend)


@pytest.mark.parametrize("backend", ["trio", "asyncio"])
def test_a_valid_certificate_is_accepted(
    aws: Aws, authority: trustme.CA, backend: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    roots = tmp_path / "roots.pem"
    authority.cert_pem.write_to_path(str(roots))
    monkeypatch.setenv("SSL_CERT_FILE", str(roots))
    assert ask(aws.url, backend) == [{"echo": {"Limit": 1}}] * 3


@pytest.mark.slow
@pytest.mark.parametrize("backend", ["trio", "asyncio"])
def test_an_untrusted_certificate_is_an_error(aws: Aws, backend: str) -> None:
    with pytest.raises(Unreachable, match="certificate"):
        ask(aws.url, backend)
    assert aws.asked == []


def test_a_certificate_for_another_host_is_an_error(
    aws: Aws, authority: trustme.CA, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    roots = tmp_path / "roots.pem"
    authority.cert_pem.write_to_path(str(roots))
    monkeypatch.setenv("SSL_CERT_FILE", str(roots))
    with pytest.raises(Unreachable, match="certificate"):
        ask(aws.url.replace("localhost", "127.0.0.1"), "trio")
    assert aws.asked == []


@pytest.mark.slow
@pytest.mark.parametrize("variable", ["SSL_CERT_FILE", "AWS_CA_BUNDLE"])
def test_certificates_are_loaded_once_until_their_file_changes(
    aws, authority, monkeypatch, tmp_path, variable
):
    roots, loads, create = tmp_path / "roots.pem", [], ssl.create_default_context
    monkeypatch.setattr(ssl, "create_default_context", lambda **paths: loads.append(paths) or create(**paths))
    monkeypatch.setenv(variable, str(roots))
    roots.write_bytes(authority.cert_pem.bytes())
    for backend in ("asyncio", "trio"):
        ask(aws.url, backend)
    assert len(loads) == 1

    roots.write_bytes(trustme.CA().cert_pem.bytes() * 2)
    with pytest.raises(Unreachable, match="no valid certificate"):
        ask(aws.url, "asyncio")
