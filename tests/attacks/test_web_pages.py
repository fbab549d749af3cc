"""Web pages of other sites cannot use the server, and programs on this machine and in containers can, by any name."""

import pytest

from dynamodb.support.raw import Answer, send, target
from dynamodb.support.server import Server

PORT = 8000


def ask(server: Server, method: str = "POST", **headers: str) -> Answer:
    """List the tables, or send another request with the headers of a browser or a program."""
    body = b"{}" if method == "POST" else b""
    return send(server.url, body, target("ListTables", **headers), method)


@pytest.mark.parametrize(
    "origin", ["https://example.com", "null", "http://localhost.example.com", "http://10.0.0.1", "file://", "http://["]
)  # fmt: skip
def test_a_page_of_another_site_is_refused(attacked: Server, origin: str) -> None:
    for method in ("POST", "OPTIONS", "GET"):
        answer = ask(attacked, method, Origin=origin)
        assert answer.status == 403
        assert answer.headers["access-control-allow-origin"] is None


@pytest.mark.parametrize(
    "origin", ["http://localhost:3000", "https://app.localhost", "http://127.0.0.1", "http://[::1]:8080"]
)
def test_a_page_of_this_machine_is_answered(attacked: Server, origin: str) -> None:
    assert ask(attacked, Origin=origin).status == 200
    assert ask(attacked, "OPTIONS", Origin=origin).headers["access-control-allow-origin"] == "*"


@pytest.mark.slow
def test_a_page_whose_domain_resolves_to_this_machine_is_refused(attacked: Server) -> None:
    host = f"rebound.example.com:{PORT}"
    assert ask(attacked, Host=host, Origin=f"http://{host}").status == 403
    assert ask(attacked, Host=host, Referer=f"http://{host}/").status == 403
    assert send(attacked.url, b"", {"Host": host}, "GET", "/_trinamo/cluster").status == 403


@pytest.mark.slow
@pytest.mark.parametrize(
    "host", ["dynamodb:8000", "db.default.svc.cluster.local:8000", "192.168.1.7", "example.com"]
)
def test_a_program_may_use_any_name_of_the_server(attacked: Server, host: str) -> None:
    assert ask(attacked, Host=host).status == 200
