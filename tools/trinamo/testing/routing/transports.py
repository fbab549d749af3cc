"""Copies of a botocore client that send one request in another way. Signatures, event handlers and retries stay botocore's."""

from collections.abc import Callable
from contextlib import closing
from functools import partial
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

from botocore.awsrequest import AWSResponse
from botocore.credentials import Credentials
from botocore.exceptions import ConnectionClosedError, EndpointConnectionError, ReadTimeoutError
from botocore.httpsession import ProxyConfiguration, URLLib3Session

from trinamo.testing.routing.async_responses import is_conversion_patched, send_like_moto
from trinamo.testing.routing.environment import KEY

if TYPE_CHECKING:
    from trinamo.testing.threaded import ThreadCluster


class NoDynamoDB(EndpointConnectionError):  # type: ignore[misc]  # botocore has no types
    """The guard has refused a request."""

    fmt = (
        "A request for DynamoDB was not sent, because it comes from outside a test that uses Trinamo. Give the test "
        "a fixture such as dynamodb_url, the dynamodb marker or mock_dynamodb; or give the client an endpoint_url."
    )


def is_async(client: Any) -> bool:
    return hasattr(type(client), "__aenter__")


def is_replaced(client: Any) -> bool:
    """Whether the test has patched how the client sends, for example to count requests or to let them fail."""
    send = client._endpoint.http_session.send
    module = getattr(getattr(send, "__func__", None), "__globals__", {}).get("__name__", "")
    return not module.startswith(("botocore.", "aiobotocore."))


def supply_credentials(client: Any, context: dict[str, Any], key: str | None, secret: str) -> None:
    """Have a request signed with `key`, or with any key if the client has found none. An issued key stays, with its policy."""
    own = client._request_signer._credentials
    if own is not None and (key is None or _is_issued(own)):
        return
    kind = Credentials
    if is_async(client):
        from aiobotocore.credentials import AioCredentials

        kind = AioCredentials
    context.setdefault("signing", {})["request_credentials"] = kind(key or KEY, secret)


def _is_issued(credentials: Any) -> bool:
    from trinamo.gateway.http.keyring import is_issued

    # Refreshable credentials would fetch a new key if they were asked, so this reads the one that they have.
    members = getattr(credentials, "__dict__", {})
    return is_issued(members.get("access_key") or members.get("_access_key") or "")


def in_process(client: Any, cluster: "ThreadCluster") -> Any:
    """Return a client that hands its request to the cluster's thread. It raises what it would raise over HTTP."""

    def send(request: Any) -> AWSResponse:
        timeout = getattr(request, "context", {}).get("read_timeout") or client.meta.config.read_timeout
        return send_prepared(request, cluster, timeout)

    return _with_endpoint(client, http_session=SimpleNamespace(send=send))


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
    raw = SimpleNamespace(stream=lambda: (answer.body,))
    return AWSResponse(request.url, answer.status, answer.headers, raw)


def without_proxy(client: Any) -> Any:
    """Return a client that connects directly. A proxy that was chosen for AWS cannot reach a port of this machine."""
    session = client._endpoint.http_session
    if not getattr(getattr(session, "_proxy_config", None), "_proxies", None):
        return client
    return _with_endpoint(client, http_session=_copy(session, _proxy_config=ProxyConfiguration()))


def like_moto(client: Any) -> Any:
    """Return a client whose responses suit an aiobotocore that is patched for moto."""
    if not is_async(client) or is_replaced(client) or not is_conversion_patched():
        return client
    send = partial(send_like_moto, client._endpoint.http_session)
    return _with_endpoint(client, http_session=SimpleNamespace(send=send))


def guarded(client: Any, moto: Callable[..., Any] | None) -> Any:
    """Return a client whose request fails at once, unless an event handler or `moto` answers it."""
    endpoint = client._endpoint

    def send(request: Any) -> Any:
        # A client that is older than the import of moto does not have its handler.
        answer = None if moto is None or is_async(client) else moto("before-send", request)
        if answer is None:
            raise NoDynamoDB(endpoint_url=request.url)
        return answer

    def needs_retry(attempts: int, model: Any, request: Any, response: Any = None, error: Any = None) -> Any:
        if isinstance(error, NoDynamoDB):
            raise error
        return endpoint._needs_retry(attempts, model, request, response, error)

    return _with_endpoint(client, http_session=SimpleNamespace(send=send), _needs_retry=needs_retry)


def _with_endpoint(client: Any, **members: Any) -> Any:
    for name in members:
        getattr(
            client._endpoint, name
        )  # if botocore has renamed it, the copy would send as the original does
    return _copy(client, _endpoint=_copy(client._endpoint, **members))


def _copy(original: Any, **members: Any) -> Any:
    """`copy.copy` is slower, and does not end for a client, whose `__getattr__` needs its members."""
    twin = object.__new__(type(original))
    vars(twin).update(vars(original), **members)
    return twin


def _text(value: str | bytes) -> str:
    return value.decode("latin-1") if isinstance(value, bytes) else value
