"""Proxies and CA bundles, for the client and for commands. The proxy sends AWS's names to a server on loopback."""

import ssl

import anyio
import pytest
import trustme

from cli.calls import error_of, output_of
from client.aws.substitute import serving_aws
from client.proxy import proxy_to
from trinamo.client import Policy, Unreachable, connect
from trinamo.client.network.origin import Origin
from trinamo.client.network.proxies import proxy_of

HOST = "dynamodb.ap-south-1.amazonaws.com"


def list_tables(target, backend="trio"):
    async def main():
        async with connect(target, retries=Policy(tries_max=1)) as db:
            return await db.list_tables()

    return anyio.run(main, backend=backend)


@pytest.fixture
def aws(tmp_path, monkeypatch):
    """AWS with a certificate of a company's own authority, which is in `ca.pem`."""
    authority, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert(HOST, "localhost").configure_cert(context)
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "CLERK")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "s")
    with serving_aws(context) as serving:
        serving.secrets["CLERK"] = ("s", None)
        serving.more["TableNames"] = ["ledger"]
        yield serving


@pytest.fixture
def proxy(aws, tmp_path, monkeypatch):
    with proxy_to(aws.url) as running:
        monkeypatch.setenv("HTTPS_PROXY", running.url)
        monkeypatch.setenv("AWS_CA_BUNDLE", str(tmp_path / "ca.pem"))
        yield running


@pytest.mark.parametrize("backend", ["trio", "asyncio"])
def test_aws_is_reached_through_a_tunnel(proxy, backend):
    assert list_tables("aws://ap-south-1", backend)["TableNames"] == ["ledger"]
    assert proxy.seen == [f"CONNECT {HOST}:443"]


def test_a_command_reaches_aws_although_the_environment_names_a_cluster(proxy, monkeypatch):
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:9")
    assert output_of("table", "list", "--aws", "ap-south-1") == ['"ledger"']
    assert proxy.seen == [f"CONNECT {HOST}:443"]


@pytest.mark.slow
def test_the_region_is_that_of_the_endpoint_or_the_profile(aws, proxy, tmp_path, monkeypatch):
    (tmp_path / "config").write_text("[default]\nregion = ap-south-1\n")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    list_tables("aws://")
    monkeypatch.setenv("AWS_REGION", "us-west-2")
    output_of("table", "list", "--endpoint", f"https://{HOST}")
    assert [region for _, region, _ in aws.asked] == ["ap-south-1"] * 2


def test_a_proxy_gets_the_password_of_its_url(proxy, monkeypatch):
    proxy.authorization = "Basic bWU6cEBzcw=="
    with pytest.raises(Unreachable, match=f"does not connect to {HOST}: status 407"):
        list_tables("aws://ap-south-1")
    assert "status 407" in error_of("table", "list", "--aws", "ap-south-1", status=1)
    monkeypatch.setenv("HTTPS_PROXY", proxy.url.replace("//", "//me:p%40ss@"))
    assert list_tables("aws://ap-south-1")["TableNames"] == ["ledger"]


@pytest.mark.slow
def test_a_proxy_that_is_down_or_invalid_is_named(monkeypatch, aws):
    monkeypatch.setenv("HTTPS_PROXY", "127.0.0.1:9")
    with pytest.raises(Unreachable, match=rf"127.0.0.1:9 \(the proxy for {HOST}\)"):
        list_tables("aws://ap-south-1")
    monkeypatch.setenv("HTTPS_PROXY", "socks5://me:hidden@127.0.0.1:9")
    message = error_of("table", "list", "--aws", "ap-south-1", status=1)
    assert "HTTPS_PROXY is not the URL of an HTTP proxy" in message
    assert "hidden" not in message


def test_without_tls_the_proxy_gets_the_whole_url(monkeypatch):
    with serving_aws() as aws, proxy_to(aws.url) as proxy:
        aws.secrets["any"] = ("any", None)
        monkeypatch.setenv("http_proxy", proxy.url)
        assert list_tables("http://tables.example:81") == {"echo": {}}
    assert proxy.seen == ["POST http://tables.example:81/"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("host", "is_aws", "no_proxy", "proxied"),
    [
        (HOST, True, "", True),
        (HOST, True, "example.com, .amazonaws.com", False),
        (HOST, True, "*", False),
        (HOST, True, "zonaws.com", True),
        ("localhost", True, "", False),
        ("dynamodb-local", True, "", False),
        ("192.168.0.9", True, "", False),
        ("100.64.0.9", False, "", False),
        ("localhost.", False, "", False),
        ("tables.example", False, "", True),
        ("tables.example", False, "tables.example:8000", False),
        *((host, False, "", False) for host in ("::1", "10.1.2.3", "trinamo", "host.docker.internal")),
    ],
)
def test_which_hosts_are_reached_directly(host, is_aws, no_proxy, proxied, monkeypatch):
    monkeypatch.setenv("HTTP_PROXY", "http://proxy.example:3128")
    monkeypatch.setenv("NO_PROXY", no_proxy)
    assert (proxy_of(Origin(host, 8000, False), aws=is_aws) is not None) == proxied


@pytest.mark.slow
def test_the_ca_bundle_of_a_profile_is_trusted(aws, tmp_path, monkeypatch):
    assert "has no valid certificate" in error_of("table", "list", "--endpoint", aws.url, status=1)
    (tmp_path / "config").write_text(f"[default]\nca_bundle = {tmp_path / 'ca.pem'}\n")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    assert output_of("table", "list", "--endpoint", aws.url) == ['"ledger"']
    assert list_tables(aws.url, "asyncio")["TableNames"] == ["ledger"]
    monkeypatch.setenv("AWS_CA_BUNDLE", str(tmp_path / "gone.pem"))
    with pytest.raises(Unreachable, match=r"gone\.pem cannot be read"):
        list_tables(aws.url)


def test_a_bundle_does_not_make_every_name_valid(proxy):
    with pytest.raises(Unreachable, match="has no valid certificate"):
        list_tables("aws://eu-west-3")
    assert "has no valid certificate" in error_of("table", "list", "--aws", "eu-west-3", status=1)


def test_a_cluster_on_a_machine_at_aws_is_not_taken_for_dynamodb(monkeypatch):
    with serving_aws() as cluster, proxy_to(cluster.url) as proxy:
        cluster.secrets["any"] = ("any", None)
        cluster.more["TableNames"] = []
        monkeypatch.setenv("HTTP_PROXY", proxy.url)
        output_of("table", "list", "--endpoint", "http://dynamodb-7.eu-west-1.elb.amazonaws.com")
    assert [(key, region) for key, region, _ in cluster.asked] == [("any", "us-east-1")]
