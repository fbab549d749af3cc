"""Functions behind a URL: what counts as a reply and what as a failure."""

from typing import Any

import pytest
import trio

from node.web_server import answering, response
from trinamo.server.triggers.functions import FunctionFailed, url_function

EVENT: dict[str, Any] = {"Records": []}


@pytest.mark.parametrize(
    ("answer", "reply"),
    [
        (response(b'{"batchItemFailures": []}'), {"batchItemFailures": []}),
        (response(b"", "204 No Content"), None),
        (response(b"thank you"), None),
        (b"HTTP/1.1 103 Early Hints\r\nlink: x\r\n\r\n" + response(b"1"), 1),
        (b"HTTP/1.1 200 OK\r\n\r\n[2]", [2]),
    ],
    ids=["JSON", "no body", "text", "interim response", "body without a length"],
)
async def test_a_success_returns_the_reply(answer: bytes, reply: Any) -> None:
    async with answering(answer) as url:
        assert await url_function(url)(EVENT, "id") == reply


@pytest.mark.parametrize(
    ("answer", "reason"),
    [
        (response(b"", "500 Internal Server Error"), "answered 500"),
        (response(b"", "302 Found"), "answered 302"),
        (response(b'{"errorMessage": "no", "errorType": "KeyError"}'), "KeyError: no"),
        (b"", "closed before the response was complete"),
        (b"SSH-2.0-OpenSSH_9.2\r\n", "Expected HTTP/"),
        (b"HTTP/1.1 101 Switching\r\nconnection: upgrade\r\nupgrade: x\r\n\r\nx", "another protocol"),
        (b"HTTP/1.1 200 OK\r\ncontent-length: many\r\n\r\n", "Content-Length"),
    ],
    ids=["server error", "redirect", "Lambda's error", "nothing", "not HTTP", "upgrade", "invalid length"],
)
async def test_anything_else_is_a_failure(answer: bytes, reason: str) -> None:
    async with answering(answer) as url:
        with pytest.raises(FunctionFailed, match=reason):
            await url_function(url)(EVENT, "id")


@pytest.mark.parametrize(
    "url", ["http://", "http://host:port/", "http://user@host/", "http://ä/", "ftp://host/"]
)
async def test_an_invalid_url_is_a_failure(url: str) -> None:
    with pytest.raises(FunctionFailed):
        await url_function(url)(EVENT, "id")


async def test_a_server_that_does_not_listen_is_a_failure() -> None:
    (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
    port = listener.socket.getsockname()[1]
    await listener.aclose()
    with pytest.raises(FunctionFailed, match="no server is running"):
        await url_function(f"http://127.0.0.1:{port}/")(EVENT, "id")
