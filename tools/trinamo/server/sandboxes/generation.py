"""A generation of a sandbox: the time from its creation, a checkpoint or a successful reset to the next of these.

It owns whatever could change the response to a later request, except for the tables. A new generation begins empty, so nothing
has to be cleared.
"""

import hashlib
from collections.abc import Callable, Collection
from typing import Final

import attrs

from trinamo.gateway.http.protocol import ApiRequest
from trinamo.server.checkpoints.contents import ANYTHING
from trinamo.server.layers.chain import Layer

TOKEN_SIZE_MAX: Final = 36  # DynamoDB: of a ClientRequestToken
IN_DOUBT_MAX: Final = 100  # requests may name any number of tables that do not exist


@attrs.define(eq=False)
class Generation:
    number: int
    layers: dict[Callable[[], Layer], Layer] = attrs.Factory(dict)
    """Its own instance of each layer that remembers requests, by the function that makes that layer."""
    in_progress: dict[object, Collection[str]] = attrs.Factory(dict)
    """The requests that have not ended, each with the names of the tables that it may write."""
    in_doubt: set[str] = attrs.Factory(set)
    """The tables that a write may still reach, because its outcome is unknown. A reset must replace them."""

    @property
    def unsettled(self) -> set[str]:
        """The tables that are in doubt, or are being written."""
        return self.in_doubt.union(*self.in_progress.values())

    def begin(self, written: Collection[str]) -> object:
        """Note a request, and return the argument for `end`."""
        self.in_progress[ticket := object()] = written
        return ticket

    def end(self, ticket: object, *, is_known: bool) -> None:
        """Note the end of a request. Unless its outcome `is_known`, the tables that it may have written are in doubt."""
        written = self.in_progress.pop(ticket)
        if not is_known:
            self.in_doubt.update(written if len(self.in_doubt) < IN_DOUBT_MAX else (ANYTHING,))

    def renew_token(self, request: ApiRequest) -> None:
        renew_token(request, self.number)


def renew_token(request: ApiRequest, generation: int) -> None:
    """Hash a request's idempotency token with the number of the generation.

    A table that a reset only reverts still knows its transactions. If the next test used the same token, its transaction
    would count as a repetition.
    """
    token = request.parameters.get("ClientRequestToken")
    # Generation 0 has no earlier one to differ from. An invalid token stays, so that the request is still rejected.
    if generation and isinstance(token, str) and 0 < len(token) <= TOKEN_SIZE_MAX:
        digest = hashlib.sha256(f"{generation}/{token}".encode()).hexdigest()
        request.parameters["ClientRequestToken"] = digest[:TOKEN_SIZE_MAX]
