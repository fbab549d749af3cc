"""Notes the callers whose SDK has given up on a DynamoDB request. Most applications catch that error, and return a status.

An SDK gives up if a call ends, after any retries, without a response, or with a server error, a throttle or a conflict.
The caller is then not `confirmed`. A rejection such as a failed condition does not count, because it is a definite answer.

The wire does not tell a retry from a new request. So hooks wrap each whole call of botocore, PynamoDB and our own
client. They stay installed, and note nothing outside `give_ups_to`.
"""

import functools
import re
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

from trinamo.testing.patches import botocore, own_client, pynamodb
from trinamo.testing.patches.botocore import DYNAMODB_SERVICES, OutgoingRequest, StepOrder
from trinamo.testing.simulation.virtual import current_owner

_TEMPORARY: Final = re.compile(
    "Throttling|ProvisionedThroughputExceeded|RequestLimitExceeded|TransactionConflict|TransactionInProgress"
    "|InternalServerError|ServiceUnavailable"
)
_EFFECT: Final = "simulate cannot tell which callers are confirmed"

_owners: set[str] | None = None


@contextmanager
def give_ups_to(owners: set[str]) -> Iterator[None]:
    """Add the name of each such caller to `owners`."""
    global _owners
    _install()
    _owners = owners
    try:
        yield
    finally:
        _owners = None


@functools.cache
def _install() -> None:
    botocore.add_step(StepOrder.GIVING_UP, _step, _EFFECT)
    pynamodb.wrap_requests(_send_for_pynamodb, _EFFECT)
    own_client.wrap_operations(_send_for_own_client)


def _note() -> None:
    if _owners is not None and (owner := current_owner()) is not None:
        _owners.add(owner)


def _is_temporary(response: Mapping[str, Any]) -> bool:
    """Whether a response in botocore's form has a throttle, a conflict or a server error."""
    errors = response.get("Error", {}), *response.get("CancellationReasons", ())
    return any(_TEMPORARY.search(str(each.get("Code"))) for each in errors)


def _step(request: OutgoingRequest) -> object:
    return _watching(request) if _owners is not None and request.service in DYNAMODB_SERVICES else None


@contextmanager
def _watching(request: OutgoingRequest) -> Iterator[None]:
    __tracebackhide__ = True
    try:
        yield
    finally:
        # `response` has the HTTP response and its parsed body, or is None if no response has come.
        if request.response is None or _is_temporary(request.response[1]):
            _note()


def _send_for_pynamodb(request: pynamodb.PynamoRequest) -> Any:
    """PynamoDB 5 has the reasons of a canceled transaction only in the message."""
    __tracebackhide__ = True
    try:
        return request.send()
    except Exception as error:
        if not getattr(error, "response", None) or _TEMPORARY.search(str(error)):
            _note()
        raise


async def _send_for_own_client(
    operation: str, parameters: Mapping[str, Any], send: Callable[[], Awaitable[dict[str, Any]]]
) -> dict[str, Any]:
    __tracebackhide__ = True
    from trinamo.client.errors import DynamoError

    try:
        return await send()
    except BaseException as error:
        # Any other exception, even a cancellation, leaves the call without a response.
        response = (
            {"Error": {"Code": error.code}, **error.members} if isinstance(error, DynamoError) else None
        )
        if response is None or _is_temporary(response):
            _note()
        raise
