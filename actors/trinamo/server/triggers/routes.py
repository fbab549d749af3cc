"""The control request `GET /_trinamo/triggers`."""

from collections.abc import Awaitable, Callable

from trinamo.gateway.control_routes import ControlRequest, Route, Scope, Tree


def trigger_routes(account: str, read_processes: Callable[[], Awaitable[list[Tree]]]) -> list[Route]:
    """A trigger that names no account belongs to `account`. `read_processes` returns the `triggers` of each process."""

    async def show(request: ControlRequest) -> Tree:
        found = [each for shown in await read_processes() for each in shown["triggers"]]
        return {
            "triggers": [
                each for each in found if request.confined_to in (None, each.get("account", account))
            ]
        }

    return [
        Route("GET", "triggers", show, Scope.OWN_ACCOUNT, summary="Lists the triggers and their progress.")
    ]
