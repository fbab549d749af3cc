"""Tells a layer of the cluster which line has sent a request.

The calls of botocore, aiobotocore, PynamoDB 5 and `trinamo.client` are noted in the caller's thread while they last. A layer finds the
call that has the parameters of its request, so nothing is added to requests for it. The patches stay for the life of the process.
"""

import functools
import itertools
import os
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from contextvars import ContextVar
from typing import Any, Final

import attrs
import orjson

from trinamo.testing.callers.causes import cause_at, current_caller, follow_work
from trinamo.testing.callers.stacks import ProjectSources, Stack
from trinamo.testing.patches.import_hooks import when_imported
from trinamo.testing.patches.support import patch_when_imported, version_of

SERVICES: Final = ("dynamodb", "dynamodbstreams")
READS: Final = ("Get", "BatchGet", "AdminGet", "List", "AdminList", "Describe", "Head", "Search", "Select")
"""Begin the names of the operations of other AWS services that change nothing."""
_MAKER: Final = "_trinamo_made_under_test"

latest_call: ContextVar["SdkCall | None"] = ContextVar("latest_call", default=None)
"""That of this thread or task."""

other_aws_operation: ContextVar[str | None] = ContextVar("other_aws_operation", default=None)
"""The operation that botocore is sending to another service than DynamoDB."""

next_moment: Final = itertools.count(1).__next__
"""Orders the requests and the side effects of a process."""

_calls: "Calls | None" = None


@attrs.define(eq=False)
class SdkCall:
    """One call of an SDK, with all its attempts."""

    operation: str
    parameters: dict[str, Any]
    stack: Stack
    retries_off: bool = False
    """Whether the code under test has turned off the retries of its client."""
    may_back_off: bool = False
    """Whether chaos has given the caller a reason for its next sleep."""
    caller: Any = None
    """The `RepeatCaller` of a repeat."""
    may_hold_lock: bool = False
    moment: int = attrs.Factory(next_moment)


class Calls:
    """The calls in progress."""

    def __init__(self, sources: ProjectSources) -> None:
        global _calls
        self.sources = sources
        sources.cause_at = cause_at
        self.repeating = False
        """Whether a test is running again, for chaos."""
        self.headers_for: Callable[[SdkCall, str], Mapping[str, str]] = lambda _call, _endpoint: {}
        """Returns the headers to add to a request of botocore, for a server in another process."""
        self.before_send: Callable[[SdkCall], None] = lambda _call: None
        """Is called in the sender's thread, and may complete the call."""
        self._open: dict[SdkCall, None] = {}
        _patch_clients()
        _calls = self

    def close(self) -> None:
        global _calls
        if _calls is self:
            _calls = None

    def find(self, operation: str, parameters: Mapping[str, Any]) -> SdkCall | None:
        """Return the call of a request that no engine has changed yet. Of several, that of a test comes first.

        Then comes that of caller B, since the same request of A is being held.
        """
        found = [
            each for each in list(self._open) if (each.operation, each.parameters) == (operation, parameters)
        ]
        return min(
            found,
            key=lambda call: (call.stack.under_test, getattr(call.caller, "name", "") != "B"),
            default=None,
        )

    def is_sending(self, caller: object) -> bool:
        return any(each.caller is caller for each in list(self._open))

    @contextmanager
    def noted(self, operation: str, body: bytes, *, retries_off: bool = False) -> Iterator[SdkCall]:
        try:
            parameters = orjson.loads(body)
        except orjson.JSONDecodeError:  # the cluster will refuse it
            parameters = {}
        stack, caller = self.sources.stack(), current_caller.get()
        stack = stack if caller is None else caller.before_request(stack)
        call = SdkCall(operation, parameters, stack, retries_off, caller=caller)
        self.before_send(call)
        latest_call.set(call)
        self._open[call] = None
        try:
            yield call
        finally:
            del self._open[call]


@functools.cache
def _patch_clients() -> None:
    effect = "chaos and advice cannot find the lines that send its requests"
    patch_when_imported("botocore.client", _patch_botocore, effect)
    patch_when_imported("aiobotocore.client", _patch_aiobotocore, effect)
    patch_when_imported("pynamodb.connection.base", _patch_pynamodb, effect)
    when_imported("trinamo.client.calls.caller", _patch_own_client)
    follow_work(_stack_under_test)


def _stack_under_test() -> Stack | None:
    stack = None if _calls is None else _calls.sources.stack()
    return stack if stack is not None and stack.entry is not None else None


@contextmanager
def _noted_in_botocore(client: Any, model: Any, request: Mapping[str, Any]) -> Iterator[None]:
    if _calls is None:
        yield
        return
    if model.service_model.service_name not in SERVICES:
        token = other_aws_operation.set(model.name)
        try:
            yield
        finally:
            other_aws_operation.reset(token)
        return
    once = (client.meta.config.retries or {}).get("total_max_attempts") == 1
    retries_off = once and vars(client).get(_MAKER, False) and "AWS_MAX_ATTEMPTS" not in os.environ
    with _calls.noted(model.name, request["body"], retries_off=retries_off) as call:
        request["headers"].update(_calls.headers_for(call, client.meta.endpoint_url.rstrip("/")))
        yield


def replace(owner: type, name: str) -> Callable[[Callable[..., Any]], None]:
    return lambda method: setattr(owner, name, functools.wraps(getattr(owner, name))(method))


def _patch_botocore(module: Any) -> None:
    send, make = module.BaseClient._make_request, module.BaseClient.__init__

    @replace(module.BaseClient, "_make_request")
    def make_request(client: Any, model: Any, request: Any, *more: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        with _noted_in_botocore(client, model, request):
            return send(client, model, request, *more, **named)

    @replace(module.BaseClient, "__init__")
    def initialize(client: Any, *more: Any, **named: Any) -> None:
        make(client, *more, **named)
        vars(client)[_MAKER] = _calls is not None and _calls.sources.stack().entry is not None


def _patch_aiobotocore(module: Any) -> None:
    send = module.AioBaseClient._make_request

    @replace(module.AioBaseClient, "_make_request")
    async def make_request(client: Any, model: Any, request: Any, *more: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        with _noted_in_botocore(client, model, request):
            async with _in_this_loop(client, model) as usable:
                return await send(usable, model, request, *more, **named)


@asynccontextmanager
async def _in_this_loop(client: Any, model: Any) -> AsyncIterator[Any]:
    """A repeat has its own event loop, in which the connections of the test's client do not work. So it gets new ones."""
    from trinamo.testing.routing import transports

    is_repeat = current_caller.get() is not None and not model.has_streaming_output
    is_plain = client.meta.endpoint_url.startswith("http://")
    if not is_repeat or transports.is_replaced(client):
        yield client
        return
    # Loading certificates takes longer than the request, and plain HTTP needs none.
    async with type(client._endpoint.http_session)(verify=not is_plain) as session:
        yield transports._with_endpoint(client, http_session=session)


def _patch_pynamodb(module: Any) -> None:
    """Before version 6, PynamoDB sends and retries requests itself."""
    if version_of("pynamodb") >= (6,):
        return
    from botocore.serialize import create_serializer

    send, serializer = module.Connection._make_api_call, create_serializer("json", include_validation=False)

    @replace(module.Connection, "_make_api_call")
    def make_api_call(connection: Any, operation: str, parameters: Any, *more: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        attempt = functools.partial(send, connection, operation, parameters, *more, **named)
        if _calls is None:
            return attempt()
        model = connection.client.meta.service_model.operation_model(operation)
        body = serializer.serialize_to_request(parameters, model)["body"]
        with _calls.noted(operation, body, retries_off=not connection._max_retry_attempts_exception) as call:
            try:
                return attempt()
            except module.VerboseClientError as error:
                # It does not retry a response that an event handler gives, as with --trinamo. On AWS it would.
                is_retried = error.response["Error"]["Code"] == "InternalServerError" and not call.retries_off
                if call.caller is None or not is_retried:
                    raise
            return attempt()


def _patch_own_client(module: Any) -> None:
    send = module.Caller.call

    @replace(module.Caller, "call")
    async def call(client: Any, operation: str, parameters: Mapping[str, Any]) -> Any:
        from trinamo.client.network.transport import dump

        __tracebackhide__ = True
        if _calls is None:
            return await send(client, operation, parameters)
        with _calls.noted(operation, dump(parameters)):
            return await send(client, operation, parameters)
