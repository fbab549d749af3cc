"""The triggers of sandboxes, in all processes.

Every process knows which triggers a sandbox has (`SandboxSpec`). Each trigger runs in the process that has added it, or has last
reset the sandbox. An added trigger belongs to the sandbox's state: a reset to an earlier checkpoint removes it.
"""

from collections.abc import Sequence
from typing import Any, Final

import attrs
import trio

from trinamo.base import Tree
from trinamo.base.log import Logger
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import table_address
from trinamo.server.calls import call
from trinamo.server.copies import needed_triggers
from trinamo.server.sandboxes.local import LocalSandboxes, SandboxedCluster
from trinamo.server.sandboxes.sandbox import Sandbox
from trinamo.server.triggers.triggers import TriggerSpec
from trinamo.triggers import BadMapping, failure_url, read_mapping
from trinamo.triggers.members import SCHEMES

TRIGGERS_MAX: Final = 32  # that are added to one sandbox
WAIT_MAX_S: Final = 20.0  # less than a call of another process may take
RETRY_S: Final = 0.1

_log = Logger("trinamo.sandboxes")


class SandboxTriggers:
    """Adds, starts, stops and waits for the triggers of all sandboxes. Its public methods raise `BadControlRequest`."""

    def __init__(self, cluster: SandboxedCluster, local: LocalSandboxes) -> None:
        self._cluster = cluster
        self._everywhere = local.everywhere
        self._sandboxes = local.by_id
        self._nursery: trio.Nursery | None = None
        local.steps |= {
            "stop triggers": self._stop,
            "catch up": self._catch_up,
            "end wait": self._end_wait,
            "poll": self._poll,
        }

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Run the triggers that are started in this process, until cancelled."""
        async with trio.open_nursery() as self._nursery:
            task_status.started()
            await trio.sleep_forever()

    async def start(self, sandbox: Sandbox) -> None:
        """Start all triggers of a sandbox whose requests are held back."""
        await self._start(sandbox, self._specs(sandbox))

    async def _start(self, sandbox: Sandbox, specs: dict[str, TriggerSpec]) -> None:
        if specs and self._sandboxes.get(sandbox.spec.id) is sandbox:
            assert self._nursery is not None
            await sandbox.triggers.start(specs, self._nursery)

    def _specs(self, sandbox: Sandbox) -> dict[str, TriggerSpec]:
        """Return the triggers that a sandbox must have, by name: its copies of the server's triggers, and the added ones."""
        specs = {}
        copied = self._cluster.config.triggers if sandbox.spec.copies_triggers else ()
        # `needed_triggers` leaves out those that would read the same table again through an alias.
        for spec in needed_triggers(copied, self._cluster.node_config.table_aliases.of_sandboxes):
            if spec.account is None:  # one with an account only repeats such a trigger for a stack's account
                # The trigger follows the sandbox's copy of an initial table. For any other table, it keeps the Region
                # that it names, or else gets that of the sandbox.
                region = sandbox.arns.region_of(spec.table, spec.region or self._cluster.config.region)
                is_initial = spec.table in sandbox.contents.seeds.by_name
                region = region if is_initial or spec.region else sandbox.spec.region
                specs[spec.effective_name] = attrs.evolve(spec, region=region)
        return specs | {added["name"]: _read(sandbox, added["members"]) for added in sandbox.spec.triggers}

    async def add(self, sandbox: Sandbox, members: Tree) -> str:
        """Add a trigger with the members of CreateEventSourceMapping, and return its name."""
        spec, sandbox_spec = _read(sandbox, members), sandbox.spec
        if len(sandbox_spec.triggers) >= TRIGGERS_MAX:
            raise BadControlRequest(f"the sandbox already has {TRIGGERS_MAX} triggers")
        await self._require_stream(sandbox_spec.id, spec)
        number = sandbox_spec.triggers_added + 1
        name = f"{spec.table}-{number}"
        added = [
            *sandbox_spec.triggers,
            {"name": name, "members": members, "checkpoint": sandbox_spec.checkpoint},
        ]
        # The step "release" also gives the changed spec to all processes.
        await self._everywhere("release", id_=sandbox_spec.id, triggers=added, triggers_added=number)
        await self._start(sandbox, {name: spec})
        return name

    async def _require_stream(self, account: str, spec: TriggerSpec) -> None:
        """Reject a trigger for a table without a stream.

        A table that does not exist is accepted, since it may be created later.
        """
        sender = account, spec.region or ""
        try:
            found = await call(
                self._cluster.layers.engine, "DescribeTable", {"TableName": spec.table}, sender
            )
        except ApiError as error:
            if error.code == "ValidationException":
                raise BadControlRequest(f"{spec.table!r:.64} is not the name of a table") from None
            return
        if not found["Table"].get("StreamSpecification", {}).get("StreamEnabled"):
            raise BadControlRequest(f"the table {spec.table} has no stream; give it a StreamSpecification")

    async def remove(self, sandbox: Sandbox, name: str) -> None:
        kept = [each for each in sandbox.spec.triggers if each["name"] != name]
        if len(kept) == len(sandbox.spec.triggers):
            raise BadControlRequest(f"no trigger {name!r:.64} was added to the sandbox")
        await self._everywhere("stop triggers", id_=sandbox.spec.id, name=name)
        await self._everywhere("release", id_=sandbox.spec.id, triggers=kept)

    async def stop(self, sandbox: Sandbox, *, finishes: bool = False) -> None:
        """Stop all triggers of a sandbox. With `finishes`, they first process the records so far, if they can."""
        if not sandbox.spec.has_triggers:
            return
        try:
            if finishes:
                await self.caught_up(sandbox)
        except BadControlRequest as error:
            _log.warning("triggers left records unprocessed", sandbox=sandbox.spec.id, reason=str(error))
        await self._everywhere("stop triggers", id_=sandbox.spec.id, name=None)

    async def _stop(self, id_: str, name: str | None) -> None:
        if (sandbox := self._sandboxes.get(id_)) is not None:
            await sandbox.triggers.stop(name)

    async def wait_for_client(self, sandbox: Sandbox, limit_s: float, *, allow_discards: bool) -> None:
        """Like `caught_up`, but it also fails, once, if records were discarded."""
        id_ = sandbox.spec.id
        try:
            await self.caught_up(sandbox, limit_s)
        except BadControlRequest:
            await self._everywhere("end wait", id_=id_, takes_discards=False)
            raise
        parts = await self._everywhere("end wait", id_=id_, takes_discards=True)
        if (discards := [line for part in parts for line in part]) and not allow_discards:
            raise BadControlRequest("; ".join(discards))

    async def _end_wait(self, id_: str, takes_discards: bool) -> list[str]:
        sandbox = self._sandboxes.get(id_)
        return [] if sandbox is None else sandbox.triggers.end_wait(takes_discards=takes_discards)

    async def caught_up(self, sandbox: Sandbox, limit_s: float = WAIT_MAX_S) -> None:
        """Return when the triggers have processed all records, including those that their functions have written.

        The wait is repeated in rounds, until `Invoker.finished_records` stays the same.
        """
        clock, earlier = self._cluster.clock, None
        deadline = clock.monotonic() + limit_s
        while sandbox.spec.has_triggers:
            expected = self._specs(sandbox).keys()
            seconds = deadline - clock.monotonic()
            wait = {"id_": sandbox.spec.id, "seconds": min(seconds, WAIT_MAX_S), "limit_s": limit_s}
            parts = list(filter(None, await self._everywhere("catch up", **wait)))
            finished = {name: count for part in parts for name, count in part["finished"].items()}
            for part in parts:
                if part["failure"] is not None:
                    raise BadControlRequest(part["failure"])
            if late := [part["late"] for part in parts if part["late"] is not None]:
                if seconds <= WAIT_MAX_S:
                    raise BadControlRequest(late[0])
                continue
            # A trigger is lost if the sandbox had it before and after this round, but no process runs it.
            if lost := sorted((expected & self._specs(sandbox).keys()) - finished.keys()):
                raise BadControlRequest(
                    f"the trigger {lost[0]} is not running, because its process or the last reset has failed; reset the sandbox"
                )
            if finished == earlier:
                return
            earlier = finished

    async def _catch_up(self, id_: str, seconds: float, limit_s: float) -> Tree | None:
        if (sandbox := self._sandboxes.get(id_)) is None:
            return None
        return await sandbox.triggers.catch_up(self._cluster.clock.monotonic() + seconds, limit_s)

    async def poll(self, sandbox: Sandbox, name: str, ended: Tree) -> Tree:
        """Serve a client that runs the function of a trigger without a URL, and fetches its events.

        `ended` has the `request_id` and the result of the client's last invocation, if there was one. Return the next
        invocation. Without one, the response only says whether the trigger is still `running`.
        """
        answers: Sequence[Tree | None] = await self._everywhere(
            "poll", id_=sandbox.spec.id, name=name, ended=ended
        )
        if (answer := next(filter(None, answers), None)) is not None:
            return answer
        # No process serves this trigger now. Tell the client whether to keep asking.
        async with sandbox.control_lock:  # a reset may be about to start it again
            added = [each["members"] for each in sandbox.spec.triggers if each["name"] == name]
        if added and added[0].get("Function"):
            raise BadControlRequest(f"the trigger {name} sends its events to a URL")
        if added and sandbox.triggers.polled(name) is None:  # it waits for the next reset
            await self._cluster.clock.sleep_until(self._cluster.clock.monotonic() + RETRY_S)
        return {"running": bool(added) and not sandbox.has_ended}

    async def _poll(self, id_: str, name: str, ended: Tree) -> Tree | None:
        sandbox = self._sandboxes.get(id_)
        if sandbox is None or (function := sandbox.triggers.polled(name)) is None:
            return None
        if "request_id" in ended:
            function.finish(ended["request_id"], ended.get("reply"), ended.get("error"))
        invocation = await function.take(self._cluster.clock.monotonic() + WAIT_MAX_S)
        return {"running": True, **(invocation or {})}


def _read(sandbox: Sandbox, members: dict[str, Any]) -> TriggerSpec:
    """Return the trigger that the members of a request describe. Raises `BadControlRequest`."""
    for name in ("EventSourceArn", "FunctionName"):
        if name in members:
            raise BadControlRequest(f"a trigger of a sandbox takes Table and Function, not {name}")
    table = members.get("Table")
    if not isinstance(table, str):
        raise BadControlRequest("a trigger needs a Table")
    for name in ("Function", "OnFailure"):
        if name in members and not (isinstance(members[name], str) and members[name].startswith(SCHEMES)):
            raise BadControlRequest(f"{name} must be an HTTP URL")
    if members.get("StartingPosition", "LATEST") != "LATEST":
        raise BadControlRequest("in a sandbox, the StartingPosition is always LATEST")
    address = table_address(sandbox.arns.translate(table), sandbox.spec.id, sandbox.spec.region)
    if address.account != sandbox.spec.id:
        raise BadControlRequest("the table belongs to another account")
    try:
        mapping, on_failure = read_mapping(members), failure_url(members)
        return TriggerSpec(
            address.name, members.get("Function", ""), mapping, on_failure, region=address.region
        )
    except BadMapping as error:
        raise BadControlRequest(str(error)) from None
