"""The tokens of transactions that an upstream may have committed. A fault must not report their retries as canceled."""

from collections import OrderedDict
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from trinamo.base import Tree
from trinamo.model.requests.errors import ApiError
from trinamo.world import Clock

TOKENS_MAX: Final = 10_000  # the oldest token is then forgotten
LIFETIME_S: Final = 600  # DynamoDB: a ClientRequestToken is valid for 10 minutes
_TOKEN_SIZE_MAX: Final = 36  # DynamoDB


class SentTokens:
    """The latest tokens that were sent to an upstream, except those of requests that it rejected."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._expiries: OrderedDict[str, float] = OrderedDict()

    def is_repeated(self, parameters: Tree) -> bool:
        expiry = self._expiries.get(_token_of(parameters))
        return expiry is not None and self._clock.monotonic() < expiry

    @contextmanager
    def sending(self, parameters: Tree) -> Iterator[None]:
        """Remember the token of the request that the block sends."""
        token = _token_of(parameters)
        is_new = bool(token) and not self.is_repeated(parameters)
        if is_new:
            self._expiries[token] = self._clock.monotonic() + LIFETIME_S
            self._expiries.move_to_end(token)
            if len(self._expiries) > TOKENS_MAX:
                self._expiries.popitem(last=False)
        try:
            yield
        except ApiError as error:
            if is_new and error.status == 400:
                self._expiries.pop(token, None)
            raise


def _token_of(parameters: Tree) -> str:
    token = parameters.get("ClientRequestToken")
    return token if isinstance(token, str) and len(token) <= _TOKEN_SIZE_MAX else ""
