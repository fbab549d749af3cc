"""One further run of a whole test, for the calls that cannot be repeated alone: the unit `test` of the engine.

The engine's `Trace` records the run, and disturbs at most one of its calls. This module tells the trace which call each request
belongs to. Usually the entry frame identifies the call. For a trigger, timing decides how records are batched, so the number of
deliveries differs between runs. All deliveries to a trigger's function therefore count as one call.
"""

import functools
import inspect
from collections.abc import Awaitable, Callable, Hashable
from types import CodeType
from typing import Any

from trinamo.bugs.chaos.kinds import RACE
from trinamo.bugs.chaos.records.runs import DELIVERY, Address, Request, Site
from trinamo.bugs.findings.senders import Sender
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.repeats.traces import Trace
from trinamo.testing.callers.locations import locations
from trinamo.testing.callers.senders import SdkCall
from trinamo.testing.callers.stacks import Line, ProjectSources
from trinamo.testing.chaos_adapter.calls.visits import sender_of


class Rerun:
    """Gives the requests and the deliveries of one rerun to its trace. The coroutines run in the cluster's thread."""

    def __init__(self, trace: Trace) -> None:
        self.trace = trace
        self.journal = trace.journal
        self._functions: set[CodeType] = set()
        """The triggers' functions that have received records."""

    async def answer(self, call: SdkCall | None, handle: Handle, request: ApiRequest) -> bytes | ApiError:
        sender = sender_of(call)
        if call is None or call.stack.entry is None:
            return await self.trace.answer(handle, request, sender, None)
        stack = call.stack
        name: Hashable = stack.entry
        if stack.in_trigger:
            # The call is named by the outermost function on the stack that is a trigger's function.
            functions = (line.code for line in reversed(stack.lines) if line.code in self._functions)
            name = next(functions, call.stack.entry.f_code)
            # Lambda never gives the same records to two callers at once.
            sender = sender._replace(accepted=sender.accepted | {RACE})
        answer = await self.trace.answer(handle, request, sender, name)
        # If the response invites a retry, the caller's next sleep is back-off, which `timing/waiting.py` skips.
        call.may_back_off = self.trace.invites_retry
        return answer

    async def deliver(self, defined: Line, deliver: Callable[[], Awaitable[Any]]) -> Any:
        """Deliver records to the function that begins at the line `defined`, and once more if the plan asks for duplicates."""
        self._functions.add(defined.code)
        return await self.trace.deliver(defined.code, delivery_to(defined), deliver)


def definition_of(handler: Any, sources: ProjectSources) -> Line | None:
    """Return the first line of a trigger's function, if it is in the project."""
    while isinstance(handler, functools.partial):
        handler = handler.func
    function = inspect.unwrap(handler if inspect.isroutine(handler) else type(handler).__call__)
    code = getattr(function, "__code__", None)
    return None if code is None else sources.line(code, code.co_firstlineno, function.__globals__)


def delivery_to(defined: Line) -> Request:
    """Describe a delivery as a request, so that it has a site like any other."""
    lines = locations([defined])
    return Request(
        Address(Site(lines, DELIVERY)), Sender(lines, accepted=frozenset(defined.accepted)), {}, ()
    )
