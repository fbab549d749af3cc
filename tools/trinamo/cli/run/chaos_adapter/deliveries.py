"""Gives the deliveries of triggers to the trace of their test, and tells which requests a trigger's function sends.

A delivery belongs to the test that has last used the trigger's account. The npm package names the trigger in the caller
header of its function's requests. A URL or a handler's process does not know its trigger, so such functions take turns. A
request belongs to the running one if its header has `trigger=*`, or if it has no header. If the test sends no header either,
the latter holds only for a write whose operation and table the test has not used between deliveries.
"""

from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from typing import Any, Final

import attrs
import trio

from trinamo.access.accesses import writes_items
from trinamo.bugs.chaos.kinds import RACE
from trinamo.bugs.chaos.records.runs import DELIVERY, Address, Request, Site
from trinamo.bugs.findings.senders import Sender
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.server.repeats.traces import Trace

_RUNNING: Final = "*"


@attrs.define(eq=False)
class Deliveries:
    """The deliveries in one account or sandbox."""

    trace: Trace | None = None
    """That of the test that has sent the latest request."""
    _test_sends_header: bool = False
    _running: tuple[Trace, str] | None = None
    """The test and the trigger of the URL or process that is running."""
    _turn: trio.Lock = attrs.Factory(trio.Lock)

    async def deliver(
        self, trigger: str, label: str, deliver: Callable[[], Awaitable[Any]], *, is_polled: bool
    ) -> Any:
        """Deliver records to a function. `label` names its trigger in every run of the test."""
        if (trace := self.trace) is None or trace.flaw:
            return await deliver()
        delivery = Request(Address(Site((), DELIVERY, label)), Sender(accepted=trace.exempt_kinds), {}, ())
        async with AsyncExitStack() as stack:
            if not is_polled:
                await stack.enter_async_context(self._turn)
                self._running = trace, trigger
                stack.callback(setattr, self, "_running", None)
            return await trace.deliver(_call_of(trigger), delivery, deliver)

    async def wait_for_function(self) -> None:
        """Wait for the deliveries that have begun. A command may end before its records' second delivery."""
        async with self._turn:
            pass

    def function_of(self, request: ApiRequest, sender: Sender) -> tuple[Trace, Sender] | None:
        """If a trigger's function sends a request, return the trace of its test, and the sender with the function's call."""
        if sender.trigger not in ("", _RUNNING) and self.trace is not None:
            trace, trigger = self.trace, sender.trigger
        elif self._running and (sender.trigger or self._is_of_running_function(request, self._running[0])):
            trace, trigger = self._running
        else:
            return None
        # Lambda never gives the same records to two callers at once.
        return trace, sender._replace(
            test=trace.name, call=_call_of(trigger), accepted=sender.accepted | {RACE}
        )

    def note_test(self, request: ApiRequest, trace: Trace) -> None:
        """Note a request that no function has sent."""
        self.trace, self._test_sends_header = trace, bool(request.caller_header)
        if not request.caller_header and writes_items(request.accesses):
            trace.writes_of_test.add(_kind_of(request))

    def _is_of_running_function(self, request: ApiRequest, trace: Trace) -> bool:
        if request.caller_header:
            return False
        is_new_write = writes_items(request.accesses) and _kind_of(request) not in trace.writes_of_test
        return self._test_sends_header or is_new_write


def _call_of(trigger: str) -> str:
    return f"trigger {trigger}"


def _kind_of(request: ApiRequest) -> tuple[str, str]:
    return request.operation, request.accesses[0].name
