"""The functions that triggers call: Python functions in this process, and functions with a URL.

A call returns the function's reply. It raises `FunctionFailed` for every kind of failure.
"""

import hashlib
import inspect
import re
from collections.abc import Awaitable, Callable, Mapping
from contextlib import nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import attrs
import orjson
import trio

from trinamo.model.requests.arns import aws_partition
from trinamo.world.threads import run_users_code  # noqa: TID251 - a handler is the user's

if TYPE_CHECKING:
    from trinamo.gateway.http.sigv4 import Credentials

Function = Callable[[dict[str, Any], str], Awaitable[Any]]
"""Called with an event and a request id."""

TIMEOUT_S: Final = 900.0  # Lambda: the maximum duration of a call
MEMORY_MB: Final = "128"  # Lambda's default, which its runtime gives as text
REASON_MAX: Final = 2_000  # characters of a function's message that are logged and shown

_EMULATOR_PATH: Final = "/2015-03-31/functions/function/invocations"
_TIMED_OUT: Final = re.compile(
    rb'"?(Task timed out after [\d.]+ seconds)'
)  # the emulator's body, with status 200


class FunctionFailed(Exception):
    """A call failed; `str(error)` says why in one line."""

    @property
    def of_handler(self) -> Exception:
        """The exception of a handler in this process, or else this one. Others, such as SystemExit, would end the event loop."""
        return self.__cause__ if isinstance(self.__cause__, Exception) else self


class NotInvoked(FunctionFailed):
    """The call was throttled, or did not reach the function for another reason."""


class NotLoaded(NotInvoked):
    """The function's code did not load. Lambda would still run the last deployment, so this uses up no retry either."""


@attrs.frozen
class LambdaContext:
    """The second argument of a handler, with the attributes of Lambda's context that apply here."""

    aws_request_id: str
    function_name: str
    invoked_function_arn: str
    function_version: str = "$LATEST"
    memory_limit_in_mb: str = MEMORY_MB
    log_stream_name: str = "trinamo"
    identity: None = None
    client_context: None = None
    _timeout_s: float = attrs.field(default=TIMEOUT_S, repr=False)

    @property
    def log_group_name(self) -> str:
        return f"/aws/lambda/{self.function_name}"

    def get_remaining_time_in_millis(self) -> int:
        """Return the whole timeout, because a call in this process has none."""
        return int(self._timeout_s * 1000)

    def members(self) -> dict[str, Any]:
        """Return the attributes for a handler in another process."""
        members = attrs.asdict(self, filter=lambda field, _: not field.name.startswith("_"))
        return members | {"log_group_name": self.log_group_name}


@attrs.frozen
class NodeModule:
    """The JavaScript or TypeScript file of a handler."""

    file: Path
    export: str
    needs_bundle: bool


@attrs.frozen(eq=False)
class LocalHandler:
    """A `function` such as `app.handler` that `program` runs in `folder`. Only the command line and pytest's settings make one."""

    name: str
    function: str
    folder: Path
    program: str
    timeout_s: float
    environment: Callable[[str, str, "Credentials | None", str], dict[str, str]] = attrs.field(repr=False)
    """Returns its variables for the cluster's URL, a Region, the keys of `--auth` and `own_key`."""
    declared_name: str | None = None
    memory_mb: str = MEMORY_MB
    node_module: NodeModule | None = None  # None for a Python handler
    role: str | None = None  # see `Principal.function_role`
    own_key: str = ""  # with `--auth`, the key that has this role
    variables: Mapping[str, str] = attrs.field(factory=dict, repr=False)
    """Those of its template, which `environment` includes."""

    @property
    def function_name(self) -> str:
        """The name that the handler sees. Checkpoints use `name`, so they outlast a change of this one."""
        return self.declared_name or self.name

    def arn(self, account: str, region: str) -> str:
        return f"arn:{aws_partition(region)}:lambda:{region}:{account}:function:{self.function_name}"

    def context(self, request_id: str, arn: str) -> LambdaContext:
        return LambdaContext(
            request_id, self.function_name, arn, memory_limit_in_mb=self.memory_mb, timeout_s=self.timeout_s
        )

    def with_lambda_variables(self, variables: Mapping[str, str]) -> dict[str, str]:
        """Return these variables, and those that Lambda gives every function."""
        context = self.context("", "")
        return {
            "AWS_LAMBDA_LOG_GROUP_NAME": context.log_group_name,
            "AWS_LAMBDA_LOG_STREAM_NAME": context.log_stream_name,
            "_HANDLER": self.function,
            **variables,
            "AWS_LAMBDA_FUNCTION_NAME": context.function_name,
            "AWS_LAMBDA_FUNCTION_VERSION": context.function_version,
            "AWS_LAMBDA_FUNCTION_MEMORY_SIZE": context.memory_limit_in_mb,
        }

    def __str__(self) -> str:
        return f"{self.function} in {self.node_module.file if self.node_module else self.folder}"


def name_of(handler: Callable[..., Any] | str) -> str:
    """Return the name of a function, or its URL. A digest replaces the query, which may be a secret."""
    if not isinstance(handler, str):
        return getattr(handler, "__name__", repr(handler))
    address, _, query = handler.partition("?")
    return f"{address}#{hashlib.sha256(ascii(query).encode()).hexdigest()[:6]}" if query else handler


def python_function(handler: Callable[..., Any]) -> Function:
    """Return the function that calls `handler(event)` or `handler(event, context)`.

    A coroutine function is awaited in the cluster's event loop. Any other is called in a worker thread, so it may block and
    may call the cluster.
    """
    name, has_context = name_of(handler), takes_context(handler)

    async def call(event: dict[str, Any], request_id: str) -> Any:
        event = orjson.loads(orjson.dumps(event))  # the handler may change it, and a retry needs the original
        arguments = (event, LambdaContext(request_id, name, name)) if has_context else (event,)
        try:
            if _is_async(handler):
                return await handler(*arguments)
            return await run_users_code(lambda: handler(*arguments))
        except trio.Cancelled, KeyboardInterrupt, GeneratorExit:
            raise
        except (
            BaseException
        ) as error:  # users' code may raise anything, such as SystemExit or pytest's Failed
            if isinstance(error, BaseExceptionGroup) and not isinstance(error, Exception):
                raise  # it may hold a cancellation
            raise FunctionFailed(f"{type(error).__name__}: {error}") from error

    return call


def _is_async(handler: Callable[..., Any]) -> bool:
    return inspect.iscoroutinefunction(handler) or inspect.iscoroutinefunction(
        getattr(handler, "__call__", None)  # noqa: B004  # an object whose `__call__` is a coroutine function
    )


def takes_context(handler: Callable[..., Any]) -> bool:
    try:
        parameters = inspect.signature(handler).parameters.values()
    except ValueError:  # some functions written in C have no signature
        return False
    needed = [
        parameter
        for parameter in parameters
        if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD)
        and parameter.default is parameter.empty
    ]
    return len(needed) > 1


def url_function(url: str) -> Function:
    """Return the function that posts events to a URL: Lambda's runtime emulator, a function URL, or any other server."""
    # Imported here because it takes 60 ms of a start, and only some clusters need it.
    from trinamo.client.environment import SystemEnvironment
    from trinamo.client.errors import Unreachable
    from trinamo.client.network.http_client import EXCHANGE_ERRORS, HttpClient
    from trinamo.client.network.transport import Unsent

    client, name = HttpClient(SystemEnvironment(), keep=False), name_of(url)
    # Shards are read at the same time, and the emulator refuses a call while another is in progress.
    turn = trio.Lock() if url.endswith(_EMULATOR_PATH) else nullcontext()

    async def call(event: dict[str, Any], request_id: str) -> Any:
        headers = {"content-type": "application/json", "lambda-runtime-aws-request-id": request_id}
        try:
            async with turn:
                response = await client.request(url, headers, orjson.dumps(event), seconds_max=TIMEOUT_S)
        except (Unsent, Unreachable) as error:
            raise NotInvoked(f"{name}: {error}") from error
        except EXCHANGE_ERRORS as error:
            raise FunctionFailed(f"{name}: {error}".replace(url, name)) from error
        return _reply(name, response.status, response.headers, response.body)

    return call


def _reply(url: str, status: int, headers: Mapping[str, str], body: bytes) -> Any:
    """Return the reply in a response, None if it is not JSON. Raises `FunctionFailed` for each form of Lambda's errors."""
    of_service = headers.get("x-amzn-errortype", "").partition(":")[0]
    # An event that is too large never arrives, so it must use up its retries.
    if status == 429 or (of_service and status >= 400 and status != 413):
        raise NotInvoked(f"{url} answered {status} {of_service}".rstrip())
    try:
        reply = orjson.loads(body)
    except ValueError:
        reply = None
    if isinstance(reply, dict) and "errorMessage" in reply:
        raise FunctionFailed(f"{reply.get('errorType', 'Error')}: {reply['errorMessage']}"[:REASON_MAX])
    if not 200 <= status < 300:
        raise FunctionFailed(f"{url} answered {status}")
    if timeout := _TIMED_OUT.match(body):
        raise FunctionFailed(timeout[1].decode())
    if "x-amz-function-error" in headers:
        raise FunctionFailed(f"{url} returned the function error {headers['x-amz-function-error']}")
    return reply


def reports_failures(reply: Any) -> bool:
    """Whether a function asks for records again, so that its batch is repeated."""
    return isinstance(reply, dict) and bool(reply.get("batchItemFailures"))
