"""The triggers of one sandbox that run in this process.

1. A trigger begins at the end of its stream, and its position is only in memory. A reset stops it, and starts a new one when
   the tables are restored. So no record or position passes from one test to the next.
2. A function may write to its sandbox. So a stop waits for the calls in progress, before the sandbox holds back requests.
"""

from collections.abc import Mapping
from typing import Any, Final, Protocol

import attrs
import trio

from trinamo.base.log import Logger
from trinamo.gateway.control_routes import Tree
from trinamo.server.triggers.functions import Function, url_function
from trinamo.server.triggers.polled_function import PolledFunction
from trinamo.server.triggers.trigger import Trigger
from trinamo.server.triggers.triggers import Triggers, TriggerSpec
from trinamo.triggers import StartingPosition
from trinamo.world import Clock

CALL_WAIT_S: Final = 5.0  # for a call in progress; a function that waits for a fake timer never returns
SANDBOX_MEMBER: Final = "trinamoSandbox"

_log = Logger("trinamo.sandboxes")


class _Keys(Protocol):
    """The part of `SandboxSpec` that triggers use."""

    @property
    def id(self) -> str: ...

    @property
    def key(self) -> str: ...

    @property
    def secret(self) -> str: ...


@attrs.define(eq=False)
class _Running:
    function: Function
    polled: PolledFunction | None
    trigger: Trigger = attrs.field(init=False)
    is_stopping: bool = False
    calls: int = 0
    """Those in progress."""
    call_ended: trio.Event = attrs.Factory(trio.Event)

    @property
    def is_busy(self) -> bool:
        return self.calls > 0 if self.polled is None else self.polled.is_running

    def begin_stop(self) -> None:
        self.is_stopping = True
        if self.polled is not None:
            self.polled.offers_events = False

    async def call(self, event: dict[str, Any], request_id: str) -> Any:
        if self.is_stopping:
            await trio.sleep_forever()
        self.calls += 1
        try:
            return await self.function(event, request_id)
        finally:
            self.calls -= 1
            ended, self.call_ended = self.call_ended, trio.Event()
            ended.set()


class RunningTriggers:
    """`triggers` are those of the cluster, whose context the sandbox's triggers use."""

    def __init__(self, sandbox: _Keys, triggers: Triggers, clock: Clock) -> None:
        self._sandbox = sandbox
        self._triggers = triggers
        self._clock = clock
        self._running: dict[str, _Running] = {}

    def __repr__(self) -> str:
        return f"<RunningTriggers of {self._sandbox.id} {list(self._running)}>"

    async def start(self, specs: Mapping[str, TriggerSpec], nursery: trio.Nursery) -> None:
        """Start triggers by name, and return when they are certain to get all later writes. One without a URL is polled."""
        started = []
        for name, spec in specs.items():
            polled = None if spec.url else PolledFunction(self._clock)
            running = _Running(polled.invoke if polled else self._with_keys(spec.url), polled)
            mapping = attrs.evolve(spec.mapping, starting_position=StartingPosition.LATEST)
            own = attrs.evolve(spec, name=name, mapping=mapping, account=self._sandbox.id)
            running.trigger = self._triggers.start_separate(own, running.call, nursery)
            self._running[name] = running
            started.append(running.trigger)
        for trigger in started:
            await trigger.wait_positioned()

    def _with_keys(self, url: str) -> Function:
        """One function serves all sandboxes, so the event says where to write."""
        function, sandbox = url_function(url), self._sandbox
        keys = {"id": sandbox.id, "AccessKeyId": sandbox.key, "SecretAccessKey": sandbox.secret}
        return lambda event, request_id: function(event | {SANDBOX_MEMBER: keys}, request_id)

    async def stop(self, name: str | None = None) -> None:
        """Stop one trigger or all, when their calls in progress have ended."""
        stopping = {each: running for each, running in self._running.items() if name in (None, each)}
        for running in stopping.values():
            running.begin_stop()
        try:
            with self._clock.cancel_scope(self._clock.monotonic() + CALL_WAIT_S):
                for running in stopping.values():
                    while running.is_busy:
                        await running.call_ended.wait()
        finally:
            for each, running in stopping.items():
                if running.is_busy:
                    _log.warning(
                        "stopped waiting for a trigger's function; its writes may reach the next test",
                        sandbox=self._sandbox.id,
                        trigger=each,
                        limit_s=CALL_WAIT_S,
                    )
                self._cancel(each, running)

    def cancel(self) -> None:
        """Stop all triggers at once."""
        for name, running in list(self._running.items()):
            self._cancel(name, running)

    def _cancel(self, name: str, running: _Running) -> None:
        self._triggers.remove(running.trigger)
        if running.polled is not None:
            running.polled.close()
        if self._running.get(name) is running:
            del self._running[name]

    async def catch_up(self, deadline: float) -> Tree:
        """Wait once for each trigger. Returns the `calls` of each so far, the `failure` of one, and whether it `is_late`."""
        failure = None
        with self._clock.cancel_scope(deadline) as limit:
            for name, running in list(self._running.items()):
                try:
                    await running.trigger.caught_up()
                except Exception as error:  # noqa: BLE001 - it is that of the user's function
                    failure = f"the trigger {name} keeps failing: {error}"
                    break
        calls = {name: running.trigger.statistics.calls for name, running in self._running.items()}
        return {"calls": calls, "failure": failure, "is_late": limit.cancelled_caught}

    def polled(self, name: str) -> PolledFunction | None:
        running = self._running.get(name)
        return None if running is None else running.polled
