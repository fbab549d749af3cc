"""The control requests `/_trinamo/triggers`: the list of triggers, the ways to unblock one, and its discarded records."""

from collections.abc import Awaitable, Callable
from typing import Final

from trinamo.access.namespaces import SEPARATE, Namespace
from trinamo.base import Tree
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.model.tables.specs import TableAddress
from trinamo.server.triggers.functions import TIMEOUT_S
from trinamo.world import Clock

CHECK_S: Final = 0.05
WAIT_MAX_S: Final = 2 * TIMEOUT_S  # a call in progress, and the next one


def trigger_routes(
    account: str,
    everywhere: Callable[..., Awaitable[list[Tree]]],
    clock: Clock,
    region: str = "us-east-1",
    namespace: Namespace = SEPARATE,
) -> list[Route]:
    """`account` and `region` apply to a trigger that names none. `everywhere` calls a function in each process."""

    def located(trigger: Tree) -> Tree:
        named = TableAddress(trigger.get("account", account), trigger.get("region", region), trigger["table"])
        table = namespace.locate(named)
        return trigger | {"account": table.account, "region": table.region}

    async def visible(request: ControlRequest) -> list[Tree]:
        found = [each for shown in await everywhere("show") for each in shown["triggers"]]
        return [each for each in found if request.confined_to in (None, located(each)["account"])]

    async def show(request: ControlRequest) -> Tree:
        return {"triggers": [located(each) for each in await visible(request)]}

    async def find(request: ControlRequest) -> Tree:
        """Only the triggers of different accounts, such as sandboxes, can share a name."""
        name, wanted = request.parameters["trigger"], request.parameters.get("account")
        known = [each for each in await visible(request) if wanted in (None, located(each)["account"])]
        named = [each for each in known if each["name"] == name]
        if not named:
            where = "" if wanted is None else f" in the account {wanted:.64}"
            raise BadControlRequest(
                f"there is no trigger {name!r:.200}{where}: `trinamo triggers` lists them"
            )
        if len(named) > 1:
            raise BadControlRequest(f"{len(named)} accounts have a trigger {name}: choose one with --account")
        return named[0]

    async def operate(request: ControlRequest, verb: str, *required: str) -> Tree:
        _check_members(request.parameters, *required)
        trigger, deadline = await find(request), clock.monotonic() + WAIT_MAX_S
        target = {"name": trigger["name"], "account": trigger.get("account"), "verb": verb}
        event_id, begins = request.parameters.get("record"), True
        # The function's calls may take longer than a call of another process may, so the outcome is polled.
        while clock.monotonic() < deadline:
            answers = await everywhere("operate trigger", **target, event_id=event_id, begins=begins)
            if (answer := next(filter(None, answers), None)) is None:
                raise BadControlRequest(
                    f"the trigger {trigger['name']} has stopped meanwhile: `trinamo triggers` shows its state"
                )
            if answer["outcome"] is not None:
                return dict(answer["outcome"])
            begins = False
            await clock.sleep_until(clock.monotonic() + CHECK_S)
        raise BadControlRequest(
            f"the trigger {trigger['name']} is still at work: `trinamo triggers` shows its state"
        )

    return [
        Route(
            "GET",
            "triggers",
            show,
            Scope.OWN_ACCOUNT,
            summary="Lists the triggers, their progress, and what blocks them.",
        ),
        Route(
            "POST",
            "triggers/bisect",
            lambda request: operate(request, "bisect", "trigger"),
            Scope.OWN_ACCOUNT,
            summary="Splits the failing batches of a `trigger`, until one record fails alone.",
        ),
        Route(
            "POST",
            "triggers/skip",
            lambda request: operate(request, "skip", "trigger", "record"),
            Scope.OWN_ACCOUNT,
            summary="Skips the `record` with this event ID if it blocks a `trigger`, and returns it.",
        ),
        Route(
            "GET",
            "triggers/discarded",
            lambda request: operate(request, "discarded", "trigger"),
            Scope.OWN_ACCOUNT,
            summary="Lists the discarded records of a `trigger`, in batches with their error.",
        ),
        Route(
            "POST",
            "triggers/replay",
            lambda request: operate(request, "replay", "trigger"),
            Scope.OWN_ACCOUNT,
            summary="Gives the function of a `trigger` each discarded record again, and counts those that are `left`.",
        ),
    ]


def _check_members(body: Tree, *required: str) -> None:
    for name in (*required, *body):
        if name not in (*required, "account"):
            raise BadControlRequest(f"this request takes {', '.join(required)} and account, not {name!r:.64}")
        if not isinstance(body.get(name), str):
            raise BadControlRequest(f"{name} must be a string")
