"""Records the calls that one run of a test makes into the code under test. It changes no request.

The cluster gives each request to `Visits.answer`, with the stack that has sent it. The requests with the same entry frame
belong to one visit.

The ordinary run has no journal, and only notes the requests and their responses. A hidden run has one, so that chaos can
undo the test's earlier writes for a race or a stale read. A `Performer` then sends the requests of each visit, and records them
in it.
"""

from collections import Counter
from collections.abc import Hashable
from functools import partial
from types import CodeType, FrameType
from typing import Any

import attrs

from trinamo.access.accesses import writes_items
from trinamo.access.operations import Trait, row_of
from trinamo.bugs.chaos.records.held_locks import WRITES_MAX, OrdinaryWrite, may_concern_a_lock
from trinamo.bugs.chaos.records.runs import Request, Site
from trinamo.bugs.findings.senders import Sender
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.repeats.journal import Journal
from trinamo.server.repeats.performer import Performer, described, parsed, request_of, translate_statements
from trinamo.testing.callers.locations import locations
from trinamo.testing.callers.senders import SdkCall
from trinamo.testing.callers.stacks import Stack

Name = tuple[Hashable, int]
"""Identifies a call in every run of a test: its calling lines and function, and the number of earlier calls from there."""


@attrs.define(eq=False)
class Visit:
    """One call. `first` is its first request."""

    name: Name
    function: CodeType
    first: SdkCall
    performer: Performer | None
    """Records its requests together with the items that they change. It is None in a run without a journal."""
    requests: list[Request]
    may_set_up_once: bool = False
    """Whether later tests can use the tables that it creates, so that the application may never create them again."""

    @property
    def stack(self) -> Stack:
        return self.first.stack

    @property
    def sites(self) -> set[Site]:
        return {each.site for each in self.requests if is_about_items(each)}

    @property
    def wrote(self) -> bool:
        return any(each.wrote for each in self.requests)


class Visits:
    """The calls of one run. With a `journal`, it also records their changes. `answer` runs in the cluster's thread."""

    def __init__(self, journal: Journal | None = None) -> None:
        self.by_entry: dict[FrameType, Visit] = {}
        self.modules: dict[int, dict[str, Any]] = {}
        """The globals of the modules that lead to requests, by their `id`. A repeat begins by restoring them."""
        self.unknown = 0
        """Counts the requests for items whose line is unknown."""
        self.has_library_requests = False
        """Whether the test has called an installed library that sends requests for items, such as a session store."""
        self.writes: list[OrdinaryWrite] = []
        """The writes of all calls and of the test's own code, in their order. Only the ordinary run records them.

        The engine learns from them which items serve as locks. Each has its visit, or None if a fixture or the test has made it.
        """
        self._journal = journal
        self._counts: Counter[Hashable] = Counter()

    def next_name(self, stack: Stack) -> Name:
        """Return the name that the next visit from this stack gets."""
        assert stack.entry is not None
        place = tuple(line for line in stack.lines if line.in_test), stack.entry.f_code
        return place, self._counts[place]

    async def answer(self, call: SdkCall | None, handle: Handle, sent: ApiRequest) -> bytes | ApiError:
        """Respond to a request with `handle`, and record it. `call` is None if no patched SDK of this process has sent it."""
        if call is None or call.stack.entry is None:
            has_no_line = call is None or not call.stack.lines
            if Trait.ITEMS in row_of(sent.operation).traits:
                self.unknown += has_no_line
                self.has_library_requests |= call is not None and call.stack.is_of_library
            if self._journal is not None:
                return await self._journal.record(sender_of(call), handle, sent)
            return await self._answer_test_code(call, handle, sent)
        visit = self.by_entry.get(call.stack.entry) or self._begin(call.stack.entry, call)
        if visit.performer is not None:
            return await visit.performer.answer(handle, sent, sender_of(call))
        self.modules |= {id(line.globals): line.globals for line in call.stack.lines if not line.in_test}
        visit.requests.append(request := request_of(sent, sender_of(call)))
        await translate_statements(request, partial(described, handle, sent))
        answer = await handle(sent)
        request.answer = parsed(answer)
        request.wrote = writes_items(request.accesses) and not request.error
        if request.wrote and len(self.writes) < WRITES_MAX:
            self.writes.append(OrdinaryWrite(request, None if call.stack.arranges else visit))
        return answer

    async def _answer_test_code(
        self, call: SdkCall | None, handle: Handle, sent: ApiRequest
    ) -> bytes | ApiError:
        """Record a write that may take or release a lock. Most writes of test code only load data, and are not copied."""
        if not (may_concern_a_lock(sent.accesses) and len(self.writes) < WRITES_MAX):
            return await handle(sent)
        request = request_of(sent, sender_of(call))
        await translate_statements(request, partial(described, handle, sent))
        answer = await handle(sent)
        if not isinstance(answer, ApiError):
            self.writes.append(OrdinaryWrite(request, None))
        return answer

    def _begin(self, entry: FrameType, first: SdkCall) -> Visit:
        name = self.next_name(first.stack)
        self._counts[name[0]] += 1
        performer = None if self._journal is None else Performer(self._journal)
        requests = performer.run.requests if performer else []
        self.by_entry[entry] = Visit(name, entry.f_code, first, performer, requests)
        return self.by_entry[entry]


def is_about_items(request: Request) -> bool:
    return request.is_read or writes_items(request.accesses)


def sender_of(call: SdkCall | None) -> Sender:
    """Describe to the engine who has sent a request. An unknown sender counts as test code."""
    if call is None:
        return Sender(is_test_code=True)
    sender = Sender(
        locations(call.stack.lines),
        is_test_code=not call.stack.under_test,
        accepted=call.stack.accepted,
        retries_off=call.retries_off,
        is_own_client=call.is_own_client,
        may_hold_lock=call.may_hold_lock,
    )
    repeat = call.caller
    # In a repeat, the engine also needs the caller's name, A or B, and how long it has slept.
    return sender if repeat is None else sender._replace(caller=repeat.name, waited_s=repeat.waited_s)
