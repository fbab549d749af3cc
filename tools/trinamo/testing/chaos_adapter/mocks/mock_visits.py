"""Records the DynamoDB requests that a test's mocks receive in the ordinary run. The work has two steps:

1. While the test runs, `MockVisits.on_request` copies each request and its response. The mock gets and returns what it always does.
2. After the test, `MockVisits.check` validates the requests, and returns the visits that are worth repeating.

An error of ours must not fail the user's test. So our own steps run inside `MockedSuite.guarded`, which only notes the error.
"""

import inspect
from collections.abc import Iterator
from contextlib import contextmanager
from types import CodeType, FrameType
from typing import Any, NamedTuple

import attrs

from trinamo.bugs.chaos.experiments import Subject
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import Site
from trinamo.server.repeats.mocked.exchanges import Exchange
from trinamo.server.repeats.mocked.suite import EXCHANGES_MAX, MockedSuite, needs_repeats
from trinamo.testing.callers.locations import locations
from trinamo.testing.callers.senders import Calls, SdkCall, latest_call
from trinamo.testing.callers.stacks import Stack
from trinamo.testing.chaos_adapter.calls.hazards import Hazards
from trinamo.testing.chaos_adapter.calls.invocations import can_be_invoked
from trinamo.testing.chaos_adapter.calls.visits import sender_of
from trinamo.testing.chaos_adapter.mocks.mock_patches import MockCall, MockWatcher, watchers
from trinamo.testing.chaos_adapter.mocks.mock_values import MockValues


class MockedCall(NamedTuple):
    """A visit that is worth repeating. `modules` are the globals of the modules that lead to its requests."""

    subject: Subject
    function: CodeType
    exchanges: list[Exchange]
    values: MockValues
    modules: list[dict[str, Any]]


class _Answered(NamedTuple):
    """A request with the mock's response. If the mock has `raised` an error, that is the response."""

    request: SdkCall
    response: Any
    raised: bool


@attrs.define
class _Visit:
    """One call from the test into the code under test."""

    arguments: Any
    values: MockValues = attrs.Factory(MockValues)
    answered: list[_Answered] = attrs.Factory(list)


@contextmanager
def watched_by(watcher: MockWatcher) -> Iterator[None]:
    """Give the calls of all mocks in this block to `watcher`."""
    watchers.append(watcher)
    try:
        yield
    finally:
        watchers.remove(watcher)


class MockVisits:
    """The `MockWatcher` of one test. It only copies values while the test runs, since the test may have mocked any library."""

    def __init__(self, suite: MockedSuite, calls: Calls) -> None:
        self._suite = suite
        self._calls = calls
        self._sources = calls.sources
        self._visits: dict[FrameType, _Visit] = {}

    def __bool__(self) -> bool:
        return any(visit.answered for visit in self._visits.values())

    @property
    def calls(self) -> list[SdkCall]:
        """The first request of each call."""
        return [visit.answered[0].request for visit in list(self._visits.values()) if visit.answered]

    def on_unexamined(self, operation: str, reason: Reason) -> None:
        with self._suite.guarded(operation):
            if (stack := self._sources.request_stack()).under_test:
                lines = tuple(line for line in locations(stack.lines) if not line.in_test)
                self._suite.coverage.skip([Site(lines, operation)], reason)

    def on_other_call(self, method: str, arguments: Any) -> None:
        pass

    def on_request(self, call: MockCall) -> Any:
        __tracebackhide__ = True
        request = None
        with self._suite.guarded(call.operation):
            if (stack := self._sources.request_stack()).under_test:
                request = SdkCall(call.operation, self._visit(stack).values.request(call.parameters), stack)
                # As before a real request, this lets the watch of side effects record the writes that no sensor can see.
                self._calls.before_send(request)
        if request is None:
            return call.proceed()
        if call.is_async:
            return self._awaited(request, call.proceed())
        with self._recording(request) as responses:
            responses.append(call.proceed())
        return responses[0]

    def check(self, subject: Subject, hazards: Hazards, *, has_tables: bool) -> list[MockedCall]:
        """Validate the recorded requests, and return the visits to repeat.

        A visit is not repeated if chaos cannot call its entry, if side effects rule it out, or if the test also has calls to
        examine on a real table (`has_tables`). The summary then shows that reason.
        """
        chosen = []
        for entry, visit in list(self._visits.items()):
            with self._suite.guarded(subject.test):
                exchanges = [
                    Exchange(call.operation, call.parameters, sender_of(call), response, raised)
                    for call, response, raised in visit.answered
                ]
                visit_subject = attrs.evolve(
                    subject, entry=entry.f_code.co_qualname, arguments=visit.arguments
                )
                skip_reason = "" if can_be_invoked(entry.f_code) else Reason.ENTRY
                skip_reason = Reason.PARTLY_MOCKED if has_tables else skip_reason
                # Only a response that repeats could vary, such as a page, needs repeats. Side effects matter only then.
                if visit.answered and not skip_reason and needs_repeats(exchanges):
                    first = visit.answered[0].request
                    skip_reason = Reason.EFFECTS if hazards.skips(first, (), self._suite.coverage) else ""
                    visit_subject = attrs.evolve(
                        visit_subject, has_effects=hazards.has_allowed_effects(first)
                    )
                # The suite validates the requests in any case. It returns a subject only if the call is to be repeated.
                if wanted := self._suite.check(visit_subject, exchanges, skip_reason):
                    lines = {line for each in visit.answered for line in each.request.stack.lines}
                    modules = [line.globals for line in lines if not line.in_test]
                    chosen.append(MockedCall(wanted, entry.f_code, exchanges, visit.values, modules))
        return chosen

    def _visit(self, stack: Stack) -> _Visit:
        """Return the visit that a request belongs to. Its first request begins it, and copies the arguments of the call."""
        assert stack.entry is not None
        if stack.entry not in self._visits:
            names, rest, keywords, values = inspect.getargvalues(stack.entry)
            arguments = [values.get(name) for name in (*names, rest, keywords) if name]
            self._visits[stack.entry] = _Visit(MockValues().plain(arguments))
        return self._visits[stack.entry]

    async def _awaited(self, request: SdkCall, pending: Any) -> Any:
        with self._recording(request) as responses:
            responses.append(await pending)
        return responses[0]

    @contextmanager
    def _recording(self, request: SdkCall) -> Iterator[list[Any]]:
        """Record a request with the response that the block appends to the yielded list, or with the error that it raises."""
        __tracebackhide__ = True
        responses: list[Any] = []
        visit, latest, raised = self._visit(request.stack), latest_call.get(), False
        try:
            yield responses
        except BaseException as error:
            responses, raised = [error], True
            raise
        finally:
            # A *spy* passes the request on to a real client, which sets `latest_call`. That request is examined as a real one.
            is_spy = latest_call.get() is not latest
            if _resembles_sdk(request, responses[0]) and not is_spy and len(visit.answered) < EXCHANGES_MAX:
                with self._suite.guarded(request.operation):
                    visit.answered.append(_Answered(request, visit.values.response(responses[0]), raised))


def _resembles_sdk(request: SdkCall, response: Any) -> bool:
    """Whether a mock responds as the SDK could. A mock has no type, so its `scan` or `query` may stand for another class.

    The SDK never returns a list. A call without parameters counts only if it returns a page of items.
    """
    if request.parameters:
        return type(response) is not list
    return type(response) is dict and "Items" in response
