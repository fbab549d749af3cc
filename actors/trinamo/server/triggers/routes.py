"""The control request `GET /_trinamo/triggers`."""

from collections.abc import Awaitable, Callable

from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.control_routes import ControlRequest, Route, Scope, Tree


def trigger_routes(read_processes: Callable[[], Awaitable[list[Tree]]]) -> list[Route]:
    """`read_processes` returns what each process shows, with its `triggers`."""

    async def show(request: ControlRequest) -> Tree:
        if request.confined_to not in (None, DEFAULT_ACCOUNT):  # triggers read the tables of that account
            return {"triggers": []}
        return {"triggers": [each for shown in await read_processes() for each in shown["triggers"]]}

    return [Route("GET", "triggers", show, Scope.OWN_ACCOUNT)]
