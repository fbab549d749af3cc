"""The private names of PynamoDB 5, which sends and retries requests itself. Later versions leave that to botocore."""

import functools
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

from trinamo.testing.patches.botocore import without_events
from trinamo.testing.patches.support import patch_when_imported, replace, version_of


class PynamoRequest(NamedTuple):
    """A request that PynamoDB 5 is about to send. `body` serializes it, and `send` sends it with all its attempts."""

    operation: str
    body: Callable[[], bytes]
    has_retries: bool
    send: Callable[[], Any]
    connection: Any


@contextmanager
def replaced_client(connection: Any, replacement: Callable[[Any], Any]) -> Iterator[None]:
    """Let a connection send through a copy of its client. `replacement` makes that copy."""
    client = connection.client
    # PynamoDB emits `before-send` itself, so the copy must not emit it again.
    connection._client = without_events(replacement(client))
    try:
        yield
    finally:
        connection._client = client


def wrap_requests(around: Callable[[PynamoRequest], Any], effect: str) -> None:
    """Let `around` send each request of PynamoDB 5, and return its result."""

    def patch(module: Any) -> None:
        if version_of("pynamodb") >= (6,):
            return
        from botocore.serialize import create_serializer

        original = module.Connection._make_api_call
        serializer = create_serializer("json", include_validation=False)

        @replace(module.Connection, "_make_api_call")
        def make_api_call(connection: Any, operation: str, parameters: Any, *more: Any, **named: Any) -> Any:
            __tracebackhide__ = True

            def body() -> Any:
                model = connection.client.meta.service_model.operation_model(operation)
                return serializer.serialize_to_request(parameters, model)["body"]

            send = functools.partial(original, connection, operation, parameters, *more, **named)
            return around(
                PynamoRequest(
                    operation, body, bool(connection._max_retry_attempts_exception), send, connection
                )
            )

    patch_when_imported("pynamodb.connection.base", patch, effect)


def supply_missing_keys(keys_for: Callable[[str], tuple[str, str] | None], effect: str) -> None:
    """If PynamoDB 5 has no credentials, let it sign with the key and secret that `keys_for` returns for a URL."""

    def patch(module: Any) -> None:
        if version_of("pynamodb") >= (6,):
            return
        from botocore.auth import SigV4Auth
        from botocore.credentials import Credentials
        from botocore.exceptions import NoCredentialsError

        original = module.Connection._sign_request

        @replace(module.Connection, "_sign_request")
        def sign_request(connection: Any, request: Any) -> None:
            try:
                original(connection, request)
            except NoCredentialsError:
                if (keys := keys_for(request.url)) is None:
                    raise
                SigV4Auth(Credentials(*keys), "dynamodb", connection.client.meta.region_name).add_auth(
                    request
                )

    patch_when_imported("pynamodb.connection.base", patch, effect)
