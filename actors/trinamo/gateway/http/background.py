"""Background requests, which are sent to `/?background`: they are not throttled, counted, disturbed by chaos or logged.

Any client can use that URL, so it has an effect only in two cases. Otherwise the request is an ordinary one.

1. The console polls descriptions and stream records. Other programs can send its Origin too, so this covers no operation that
   touches items or changes anything.
2. Tests load their initial items into a running server. Such a request has the `OPERATOR_HEADER`, and its sender must be
   allowed to reset these tables with the control API (`ControlRouter.is_operator`).
"""

from collections.abc import Callable
from typing import Final

from trinamo.access.operations import OperationEffect, Trait, row_of
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.gateway.http.requests import HttpRequest
from trinamo.gateway.http.web_pages import is_own_page
from trinamo.model.requests.operations import AUTO_SCALING_TARGETS

BACKGROUND_URL: Final = b"/?background"
OPERATOR_HEADER: Final = b"x-trinamo-operator"
"""Its value is the token of `--control-token`. If the server has no token, the value does not matter."""

IsOperator = Callable[[HttpRequest, ApiRequest], bool]


def is_background(request: HttpRequest, asked: ApiRequest, is_operator: IsOperator | None) -> bool:
    """Whether a request to `BACKGROUND_URL` gets what it asks for."""
    if is_own_page(request):
        operation = asked.operation
        row = row_of(operation)
        reads = row.effect is OperationEffect.NONE or (
            operation in AUTO_SCALING_TARGETS and "Describe" in operation
        )
        return reads and Trait.ITEMS not in row.traits
    return is_operator is not None and is_operator(request, asked)
