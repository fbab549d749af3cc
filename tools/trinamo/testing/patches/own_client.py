"""The private names of `trinamo.client`, through which a simulation takes its requests."""

import inspect
from collections.abc import Callable
from typing import Any, Final

from trinamo.testing.patches.import_hooks import when_imported
from trinamo.testing.patches.support import replace

ANSWER_S_MAX: Final = 60.0  # the client's default over a network

FindTarget = Callable[[], Any]
"""Returns an in-process target that replaces the client's own, or None."""


def redirect_clients(find_target: FindTarget) -> None:
    when_imported("trinamo.client.connection", lambda module: _patch_connect(module, find_target))
    when_imported("trinamo.client.aws.http", lambda module: _patch_older_clients(module, find_target))


def _patch_connect(module: Any, find_target: FindTarget) -> None:
    original = module._opened
    signature = inspect.signature(original)

    @replace(module, "_opened")
    def opened(*arguments: Any, **named: Any) -> Any:
        if (target := find_target()) is None:
            return original(*arguments, **named)
        given = signature.bind(*arguments, **named).arguments
        if isinstance(given["target"], str):
            module._split(given["target"])  # an invalid URL must fail as it does elsewhere
        timeout_s = given.get("timeout_s") or ANSWER_S_MAX
        return original(**given | {"target": target, "profile": None, "timeout_s": timeout_s})


def _patch_older_clients(module: Any, find_target: FindTarget) -> None:
    """These clients have connected before there was a target, such as that of the fixture `dynamodb`."""
    original = module.HttpTransport.call

    @replace(module.HttpTransport, "call")
    async def call(transport: Any, operation: str, parameters: Any) -> Any:
        __tracebackhide__ = True
        if (target := find_target()) is None:
            return await original(transport, operation, parameters)
        from trinamo.client.in_process import InProcessTransport
        from trinamo.client.network.limits import TimedTransport

        direct = InProcessTransport(target, "", transport.destination.region)
        return await TimedTransport(direct, transport._timeout_s).call(operation, parameters)
