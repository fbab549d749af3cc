"""The dispatcher: performs operations for callers without HTTP, which are the TCP port and programs in the same process.

Bodies are the JSON of the API. Injected faults and errors are those of HTTP, since both use the same `handle`.
"""

from functools import partial
from typing import Final

import orjson

from trinamo.base import WireError
from trinamo.base.log import Logger
from trinamo.gateway.caller import Caller
from trinamo.gateway.http.foreign_runs import error_of_change
from trinamo.gateway.http.protocol import (
    DEFAULT_REGION,
    Entrance,
    Handle,
    ReplyDropped,
    perform_large,
)
from trinamo.gateway.http.request_log import RequestLog
from trinamo.gateway.large_requests import LARGE_SIZE, TooManyValues, parse, run_in_turn
from trinamo.model.requests import errors
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.limits import REQUEST_SIZE_MAX
from trinamo.model.requests.operations import SERVICES

_TOO_LARGE: Final = 413, b"{}"  # over HTTP this answer has no body


class Dispatcher:
    """Performs operations that are given by name and JSON body."""

    def __init__(
        self,
        handle: Handle,
        *,
        region: str = DEFAULT_REGION,
        request_log: RequestLog | None = None,
        entrance: Entrance | None = None,
    ) -> None:
        self._entrance = entrance or Entrance()
        self.region = region
        """The region for callers that give none."""
        self.failures = 0
        """Requests that ended in an unexpected exception."""
        self._handle = handle
        self._request_log = request_log
        self._log = Logger(component="gateway")

    def caller(self, key: str, region: str) -> Caller:
        """Return the account and Region of a caller. Raises `WireError` for an invalid region."""
        caller = self._entrance.keyring.identify(key, region or self.region)
        if caller is None:
            raise WireError("that is not a valid Region name")
        return caller

    async def perform(
        self, operation: str, body: bytes, caller: Caller, refusal: str | None = None
    ) -> tuple[int, bytes]:
        """Perform an operation and return the HTTP status and body of its answer. Raises `ReplyDropped`.

        `refusal` says why the caller may only read.
        """
        if len(body) > REQUEST_SIZE_MAX:
            return _TOO_LARGE
        try:
            outcome = await self._perform(operation, body, caller, refusal)
        except ApiError as error:
            outcome = error
        except TooManyValues:
            return _TOO_LARGE
        except ReplyDropped:
            raise
        except Exception:  # noqa: BLE001 - a bug that one request meets must not harm the others
            self.failures += 1
            self._log.exception("call failed", operation=operation)
            outcome = errors.internal_server_error()
        if isinstance(outcome, bytes):
            return 200, outcome
        return outcome.status, outcome.body()

    async def _perform(
        self, operation: str, body: bytes, caller: Caller, refusal: str | None
    ) -> bytes | ApiError:
        service = SERVICES.get(operation)
        if service is None:
            return errors.unknown_operation()
        large = len(body) > LARGE_SIZE
        try:
            parameters = await run_in_turn(lambda: parse(body)) if large else parse(body)
        except orjson.JSONDecodeError:
            return errors.serialization()
        if type(parameters) is not dict:
            return errors.serialization()
        if refusal is not None and (denial := error_of_change(operation, parameters, refusal)) is not None:
            return denial
        if large:
            request = await run_in_turn(
                partial(self._entrance.admit, operation, service, parameters, caller, large)
            )
        else:
            request = self._entrance.admit(operation, service, parameters, caller, large)
        if isinstance(request, ApiError):
            return request
        handle = self._handle
        if self._request_log is not None:
            handle = partial(self._request_log.perform, handle, body)
        return await (perform_large(handle, request) if large else handle(request))
