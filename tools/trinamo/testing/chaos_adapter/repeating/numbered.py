"""`--dynamodb-chaos-only=NAME:NUMBER` shows a behavior at one place of the ordinary run, for a debugger. It compares no runs.

A place is an operation with the lines that send it. The places that the behavior fits are numbered from 1, in the order in
which the test reaches them. So `short_pages:2` shortens the pages at the second place with a Query or Scan.

`Chaos.perform` sends a request, with a behavior or without one, and says whether it has disturbed anything. The behaviors
come in groups: `PAGES` shorten pages, `BATCHES` leave items unprocessed, and `LAGS` make reads stale. The others are
errors, apart from `duplicate_records`, which `deliver` handles.
"""

from collections import Counter
from collections.abc import Awaitable, Callable, Hashable
from functools import partial
from typing import Any, Final

import orjson

from trinamo.access.pages import start_of
from trinamo.access.writes import is_relative
from trinamo.bugs.chaos.experiments import Verdict
from trinamo.bugs.chaos.records.runs import Request
from trinamo.bugs.chaos.records.writes import claims_keys
from trinamo.faults.behaviors import BATCHES, LAGS, PAGES, RequestBehavior, fitting
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.behaviors.chaos import Chaos
from trinamo.server.repeats.performer import described, request_of, translate_statements
from trinamo.server.triggers.functions import reports_failures
from trinamo.testing.callers.senders import SdkCall
from trinamo.testing.callers.stacks import Line
from trinamo.testing.chaos_adapter.calls.visits import sender_of
from trinamo.testing.chaos_adapter.repeating.reruns import delivery_to

SAME_PAGE_MAX: Final = 5  # a loop that forgets ExclusiveStartKey would otherwise never end


class Numbered:
    """Disturbs the place with one number in one test. `verdict` names the first disturbed request, in case the test fails."""

    def __init__(self, behaviour: RequestBehavior, number: int, now: Callable[[], float]) -> None:
        self.verdict: Verdict | None = None
        self._behaviour = behaviour
        self._number = number
        self._chaos = Chaos(now)
        self._places: dict[Hashable, int] = {}
        self._pages: Counter[bytes] = Counter()
        """How often each page was requested, by its parameters."""
        self._disturbed_call: object = None
        """The entry of the call that was disturbed last."""
        self._of_triggers: list[Request] = []
        """The requests that the functions of triggers have sent."""

    async def answer(self, call: SdkCall | None, handle: Handle, sent: ApiRequest) -> bytes | ApiError:
        """Respond to a request, with the disturbance if this is its place."""
        if call is None or not call.stack.under_test:
            return (await self._chaos.perform(handle, sent)).answer
        request = request_of(sent, sender_of(call))
        await translate_statements(request, partial(described, handle, sent))
        if call.stack.in_trigger:
            self._of_triggers.append(request)
        result = await self._chaos.perform(
            handle,
            sent,
            self._behaviour if self._fits(request) and self._is_due(call, request) else None,
            # A later read can miss a write only if that write has an author. So the writes of test code are never missed.
            author=request if self._behaviour in LAGS else None,
        )
        if result.disturbance is not None:
            self._disturbed_call = call.stack.entry
            self._note(request, result.disturbance)
        return result.answer

    async def deliver(self, defined: Line, deliver: Callable[[], Awaitable[Any]]) -> Any:
        """Deliver records to the trigger's function that begins at the line `defined`. For `duplicate_records`, do it twice."""
        before, delivery, kind = (
            len(self._of_triggers),
            delivery_to(defined),
            RequestBehavior.DUPLICATE_RECORDS,
        )
        reply, sent = await deliver(), self._of_triggers[before:]
        # A function of test code that sends nothing only collects records. A batch with failures is delivered again anyway.
        if self._behaviour is not kind or (defined.in_test and not sent) or reports_failures(reply):
            return reply
        if any(kind in each.sender.accepted for each in (delivery, *sent)) or not self._has_number(delivery):
            return reply
        blamed = next((each for each in sent if not each.is_read), delivery)
        self._note(blamed, f"{defined.function} ({defined}) was called twice with the same records")
        return await deliver()

    def _note(self, request: Request, text: str) -> None:
        self.verdict = self.verdict or Verdict(request, f"{text}, and the test failed")

    def _has_number(self, request: Request) -> bool:
        """Whether a request comes from the wanted place. A new place gets the next number."""
        place = request.operation, request.sender.lines
        return self._places.setdefault(place, len(self._places) + 1) == self._number

    def _fits(self, request: Request) -> bool:
        """Whether the behavior could show at a request, so that its place gets a number.

        The SDK's retry hides a throttle. It also hides a lost response, unless the write has an effect each time.
        """
        behaviour = self._behaviour
        if behaviour in request.sender.accepted or behaviour not in fitting(request):
            return False
        if behaviour is RequestBehavior.THROTTLE:
            return request.sender.retries_off
        if behaviour is RequestBehavior.TRANSACTION_CONFLICT:
            # A transaction that only puts new items would fail anyway if another request took the same key.
            return not claims_keys(request)
        return behaviour is not RequestBehavior.LOST_ANSWER or is_relative(request.accesses[0])

    def _is_due(self, call: SdkCall, request: Request) -> bool:
        """Whether to disturb a request that fits.

        An error comes only once, so that any loop of retries absorbs it. Once a call's first page is disturbed, its later pages
        are too, even if another line requests them.
        """
        if self._behaviour not in PAGES:
            return self._has_number(request) and (self.verdict is None or self._behaviour in LAGS | BATCHES)
        is_later_page = call.stack.entry is self._disturbed_call and start_of(request.parameters)
        if not is_later_page and not self._has_number(request):
            return False
        self._pages[page := orjson.dumps(request.parameters)] += 1
        return self._pages[page] <= SAME_PAGE_MAX
