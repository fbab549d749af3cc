"""Requests that the service makes by itself, with JSON trees as parameters and results."""

from typing import Any

import attrs
import orjson

from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.operations import service_of


async def call(
    engine: Handle,
    operation: str,
    parameters: dict[str, Any],
    sender: tuple[str, str] | ApiRequest,
    *,
    background: bool = True,
) -> dict[str, Any]:
    """Perform an operation, which may change `parameters`. Raises `ApiError`.

    `sender` is an account and a Region, or a client's request whose identity and grants apply. A request in the `background`
    is neither counted nor throttled.
    """
    service = service_of(operation)
    if isinstance(sender, ApiRequest):
        request = attrs.evolve(sender, operation=operation, service=service, parameters=parameters)
    else:
        request = ApiRequest(operation, service, parameters, *sender)
    request.background = background
    response = await engine(request)
    if isinstance(response, ApiError):
        raise response
    tree: dict[str, Any] = orjson.loads(response or b"{}")  # TagResource responds with no body
    return tree
