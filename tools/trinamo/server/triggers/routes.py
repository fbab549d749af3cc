"""The control request `GET /_trinamo/triggers`."""

from collections.abc import Awaitable, Callable

from trinamo.access.namespaces import SEPARATE, Namespace
from trinamo.gateway.control_routes import ControlRequest, Route, Scope, Tree
from trinamo.model.tables.specs import TableAddress


def trigger_routes(
    account: str,
    read_processes: Callable[[], Awaitable[list[Tree]]],
    region: str = "us-east-1",
    namespace: Namespace = SEPARATE,
) -> list[Route]:
    """`account` and `region` apply to a trigger that names none. `read_processes` returns the `triggers` of each process."""

    def located(trigger: Tree) -> Tree:
        named = TableAddress(trigger.get("account", account), trigger.get("region", region), trigger["table"])
        table = namespace.locate(named)
        return trigger | {"account": table.account, "region": table.region}

    async def show(request: ControlRequest) -> Tree:
        found = [located(each) for shown in await read_processes() for each in shown["triggers"]]
        return {"triggers": [each for each in found if request.confined_to in (None, each["account"])]}

    return [
        Route("GET", "triggers", show, Scope.OWN_ACCOUNT, summary="Lists the triggers and their progress.")
    ]
