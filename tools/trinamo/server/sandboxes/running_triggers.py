"""The triggers of one sandbox that run in this process.

1. A trigger begins at the end of its stream, and its position is only in memory. A reset stops it, and starts a new one when
   the tables are restored. So no record or position passes from one test to the next.
2. A function may write to its sandbox. So a stop waits for the calls in progress, before the sandbox holds back requests.
3. A handler has its own process in each sandbox, whose SDKs reach only that sandbox. The process outlasts resets.
4. A failure that no wait has reported is in the sandbox's next report, as is the output of its handlers.
"""

from collections import deque
from collections.abc import Mapping
from typing import Final, Protocol

import attrs
import trio

from trinamo.base import Tree
from trinamo.base.text import printable
from trinamo.server.triggers.call_hold import Caller
from trinamo.server.triggers.discards import keys_text
from trinamo.server.triggers.functions import Function, LocalHandler, url_function
from trinamo.server.triggers.local_handlers import LocalHandlers
from trinamo.server.triggers.polled_function import PolledFunction
from trinamo.server.triggers.trigger import Trigger
from trinamo.server.triggers.triggers import Triggers, TriggerSpec
from trinamo.triggers import StartingPosition
from trinamo.world import Clock

SANDBOX_MEMBER: Final = "trinamoSandbox"
REPORTED_MAX: Final = 1_000  # the last lines of output, and the last failures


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
    trigger: Trigger
    caller: Caller
    """Identifies the calls of its function, so that a stop can wait for them."""
    polled: PolledFunction | None
    """For a trigger without a URL: the stand-in for its function, from which a client fetches the events."""
    known_error: str | None = None
    """The last error at the end of the last wait."""

    def unnoticed_failure(self) -> str | None:
        if discard := self.take_discard():
            return discard
        error = self.trigger._invoker.last_error
        if error in (None, self.known_error):
            return None
        return f"the function of the trigger {self.trigger.name} failed: {error}"

    def take_discard(self) -> str | None:
        """Return one line about the discards since the last such call, if there are any."""
        invoker = self.trigger._invoker
        error, invoker.unreported = invoker.unreported, None
        if error is None:
            return None
        keys = keys_text(record for batch in self.trigger.discarded for record in batch.records)
        records = f"the records of {keys}" if keys else "records"  # a replay has delivered them since
        return printable(f"the trigger {self.trigger.name} has discarded {records}: {error}")


class RunningTriggers:
    """The running triggers of one sandbox, by name. `triggers` are the cluster's, which start them and hold their calls."""

    def __init__(self, sandbox: _Keys, triggers: Triggers, handlers: LocalHandlers, clock: Clock) -> None:
        self._sandbox = sandbox
        self._triggers = triggers
        self._clock = clock
        self._running: dict[str, _Running] = {}
        self._handlers = handlers
        self._local: dict[tuple[LocalHandler, str | None], Function] = {}
        """By handler and Region."""
        self._processes: trio.Nursery | None = None
        self._ended = trio.Event()
        self._output: deque[str] = deque(maxlen=REPORTED_MAX)
        self._failures: deque[str] = deque(maxlen=REPORTED_MAX)

    def __repr__(self) -> str:
        return f"<RunningTriggers of {self._sandbox.id} {list(self._running)}>"

    async def start(self, specs: Mapping[str, TriggerSpec], nursery: trio.Nursery) -> None:
        """Start triggers by name, and return when they are certain to get all later writes."""
        started = []
        for name, spec in specs.items():
            polled = None if spec.url or spec.handler else PolledFunction(self._clock)
            if spec.handler is not None:
                function = await self._in_own_process(spec.handler, spec.region, nursery)
            else:
                function = polled.invoke if polled else self._with_keys(spec.url)
            caller = self._caller(name, polled)
            mapping = attrs.evolve(spec.mapping, starting_position=StartingPosition.LATEST)
            in_sandbox = attrs.evolve(spec, name=name, mapping=mapping, account=self._sandbox.id)
            trigger = self._triggers.start_separate(in_sandbox, function, caller, nursery)
            self._running[name] = _Running(trigger, caller, polled)
            started.append(trigger)
        for trigger in started:
            await trigger.wait_positioned()

    def _caller(self, name: str, polled: PolledFunction | None) -> Caller:
        """Return what identifies a trigger's calls. The call of a polled function runs only once a client has taken its
        event.
        """
        return Caller(name, self._sandbox.id, lambda: polled is None or polled.is_running)

    async def _in_own_process(
        self, handler: LocalHandler, region: str | None, nursery: trio.Nursery
    ) -> Function:
        if self._processes is None:
            await nursery.start(self._keep_processes)
        assert self._processes is not None
        if (handler, region) not in self._local:
            on_output = self._output.extend
            function = self._handlers.function(handler, self._sandbox.id, region, self._processes, on_output)
            self._local[handler, region] = function
        return self._local[handler, region]

    async def _keep_processes(self, *, task_status: trio.TaskStatus[None]) -> None:
        async with trio.open_nursery() as self._processes:
            task_status.started()
            await self._ended.wait()
            self._processes.cancel_scope.cancel()

    def _with_keys(self, url: str) -> Function:
        """Return the function at a URL. It serves all sandboxes, so each event gets the keys with which to write to this one."""
        function, sandbox = url_function(url), self._sandbox
        keys = {"id": sandbox.id, "AccessKeyId": sandbox.key, "SecretAccessKey": sandbox.secret}
        return lambda event, request_id: function(event | {SANDBOX_MEMBER: keys}, request_id)

    async def stop(self, name: str | None = None) -> None:
        """Stop one trigger or all, when their calls in progress have ended."""
        stopping = {
            trigger_name: running
            for trigger_name, running in self._running.items()
            if name in (None, trigger_name)
        }
        # A client that polls gets no further event, so it starts no call that the stop would have to wait for.
        for running in stopping.values():
            if running.polled is not None:
                running.polled.offers_events = False
        # `begin` keeps these callers from starting calls, and returns when their running calls have ended. The object
        # identifies this hold.
        hold, callers = object(), {running.caller for running in stopping.values()}
        try:
            await self._triggers.hold.begin(hold, callers.__contains__)
        finally:
            for trigger_name, running in stopping.items():
                if failure := running.unnoticed_failure():
                    self._failures.append(failure)
                self._cancel(trigger_name, running)
            self._triggers.hold.end(hold)

    def cancel(self) -> None:
        """Stop all triggers at once, and end the processes of their handlers."""
        self._ended.set()
        for name, running in list(self._running.items()):
            self._cancel(name, running)

    def _cancel(self, name: str, running: _Running) -> None:
        self._triggers.remove(running.trigger)
        if running.polled is not None:
            running.polled.close()
        if self._running.get(name) is running:
            del self._running[name]

    async def catch_up(self, deadline: float, limit_s: float) -> Tree:
        """Wait once for each trigger. Returns the `finished` records of each, the `failure` of one, and why one is `late`.

        `limit_s` is the length of the whole wait, for that text.
        """
        failure, waited_for = None, None
        with self._clock.cancel_scope(deadline) as limit:
            for name, running in list(self._running.items()):
                waited_for = running.trigger
                try:
                    await running.trigger._catch_up()
                except Exception as error:  # noqa: BLE001 - it is that of the user's function
                    failure = f"the trigger {name} keeps failing: {error}"
                    break
        finished = {name: each.trigger._invoker.finished_records for name, each in self._running.items()}
        late = waited_for._why_late(limit_s) if waited_for and limit.cancelled_caught else None
        return {"finished": finished, "failure": failure, "late": late}

    def end_wait(self, *, takes_discards: bool) -> list[str]:
        """Note that a client knows the failures so far. Return a line for each trigger with new discards."""
        for running in self._running.values():
            running.known_error = running.trigger._invoker.last_error
        discards = (each.take_discard() for each in self._running.values() if takes_discards)
        return list(filter(None, discards))

    def report(self, *, is_final: bool) -> Tree:
        """Return the `function_output` and the `function_failures` since the last final report."""
        report = {"function_output": list(self._output), "function_failures": list(self._failures)}
        if is_final:
            self._output.clear()
            self._failures.clear()
        return report

    def polled(self, name: str) -> PolledFunction | None:
        running = self._running.get(name)
        return None if running is None else running.polled
