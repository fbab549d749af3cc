"""The control request `GET /_trinamo/triggers`."""

from collections.abc import Awaitable, Callable

from trinamo.gateway.control_routes import ControlRequest, Route, Scope, Tree


def trigger_routes(account: str, read_processes: Callable[[], Awaitable[list[Tree]]]) -> list[Route]:
    """Triggers read the tables of `account`. `read_processes` returns what each process shows, with its `triggers`."""

    async def show(request: ControlRequest) -> Tree:
        if request.confined_to not in (None, account):
            return {"triggers": []}
        return {"triggers": [each for shown in await read_processes() for each in shown["triggers"]]}

    return [Route("GET", "triggers", show, Scope.OWN_ACCOUNT)]
