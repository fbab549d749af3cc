"""Copies of a botocore client that send one request in another way. Signatures, event handlers and retries stay botocore's."""

from collections.abc import Callable
from contextlib import closing
from functools import partial
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

from botocore.awsrequest import AWSResponse
from botocore.credentials import Credentials
from botocore.exceptions import ConnectionClosedError, EndpointConnectionError, ReadTimeoutError
from botocore.httpsession import URLLib3Session

from trinamo.testing.patches.botocore import access_key_of, past_aiomoto, session_of, sign_with, with_session
from trinamo.testing.patches.botocore import is_async as is_async
from trinamo.testing.patches.botocore import without_proxy as without_proxy
from trinamo.testing.routing.async_responses import is_conversion_patched, send_like_moto
from trinamo.testing.routing.destinations import NOT_SENT
from trinamo.testing.routing.environment import KEY

if TYPE_CHECKING:
    from trinamo.testing.threaded import ThreadCluster


class NoDynamoDB(EndpointConnectionError):  # type: ignore[misc]  # botocore has no types
    """The guard has refused a request."""

    fmt = f"{NOT_SENT}; or give the client an endpoint_url."


class _GuardedSession(SimpleNamespace):
    """A session that never uses the network."""


def is_replaced(client: Any) -> bool:
    """Whether the test has patched how the client sends, for example to count requests or to let them fail."""
    send = session_of(client).send
    # The module in which `send` is defined. A mock has none, and `functools.wraps` does not copy a function's globals.
    module = getattr(getattr(send, "__func__", None), "__globals__", {}).get("__name__", "")
    return not module.startswith(("botocore.", "aiobotocore."))


def supply_credentials(client: Any, context: dict[str, Any], key: str | None, secret: str) -> None:
    """Sign a request with `key`. Without `key`, supply a placeholder only if the client has no credentials."""
    if key is None and access_key_of(client) is not None:
        return
    credentials_class = Credentials
    if is_async(client):
        from aiobotocore.credentials import AioCredentials

        credentials_class = AioCredentials
    sign_with(client, context, credentials_class(key or KEY, secret))


def in_process(client: Any, cluster: "ThreadCluster") -> Any:
    """Return a client that hands its request to the cluster's thread. It raises what it would raise over HTTP."""

    def send(request: Any) -> AWSResponse:
        timeout = getattr(request, "context", {}).get("read_timeout") or client.meta.config.read_timeout
        return send_prepared(request, cluster, timeout)

    return with_session(client, SimpleNamespace(send=send))


def send_prepared(request: Any, cluster: "ThreadCluster | None", timeout: float | None = None) -> AWSResponse:
    """Hand a prepared request to the cluster's thread. Without a cluster in this process, send it to its URL."""
    if cluster is None:
        with closing(URLLib3Session()) as session:
            return session.send(request)
    headers = {name: _text(value) for name, value in request.headers.items()}
    body = request.body or b""
    try:
        answer = cluster.send(
            request.method, "/", headers, body.encode() if isinstance(body, str) else body, timeout
        )
    except TimeoutError as error:
        raise ReadTimeoutError(endpoint_url=request.url, error=error) from error
    except ConnectionRefusedError as error:
        raise EndpointConnectionError(endpoint_url=request.url, error=error) from error
    except ConnectionError as error:
        raise ConnectionClosedError(endpoint_url=request.url, error=error, request=request) from error
    # botocore reads a response's body from `raw.stream()`, as it would from urllib3.
    raw = SimpleNamespace(stream=lambda: (answer.body,))
    return AWSResponse(request.url, answer.status, answer.headers, raw)


def like_moto(client: Any) -> Any:
    """Return a client that reaches the cluster although the tests have patched aiobotocore for moto."""
    if not is_async(client):
        return client
    if is_conversion_patched() and not is_replaced(client):
        client = with_session(client, SimpleNamespace(send=partial(send_like_moto, session_of(client))))
    return past_aiomoto(client)


def guarded(client: Any, moto: Callable[..., Any] | None) -> Any:
    """Return a client whose request fails at once, unless an event handler or `moto` answers it."""

    def send(request: Any) -> Any:
        # A client that is older than the import of moto does not have its handler.
        answer = None if moto is None or is_async(client) else moto("before-send", request)
        if answer is None:
            raise NoDynamoDB(endpoint_url=request.url)
        return answer

    return with_session(client, _GuardedSession(send=send), never_retries=NoDynamoDB)


def is_guarded(client: Any) -> bool:
    return isinstance(session_of(client), _GuardedSession)


def _text(value: str | bytes) -> str:
    return value.decode("latin-1") if isinstance(value, bytes) else value
