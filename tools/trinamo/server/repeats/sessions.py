"""Examines one call for an adapter that can repeat it. The engine decides, and the adapter only makes the calls.

For each plan that the engine yields, a `Session` does this:

1. It notes the journal's position, and sets up a `Performer` with the plan.
2. It gives the adapter an `Order` for caller A, and one for caller B if the plan has a second caller. The adapter passes
   the requests of these calls to `Session.answer`.
3. It undoes the writes, and sends the recorded run to the engine.
"""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial
from itertools import count
from typing import Any, Final, NamedTuple

import attrs
import orjson
import trio

from trinamo.bugs.chaos import schedule
from trinamo.bugs.chaos.experiments import ExaminedCall, Partner, Subject
from trinamo.bugs.chaos.records.plans import Edits, Plan, outage
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import Abandoned, Run, path_of
from trinamo.bugs.chaos.records.writes import only_put_blindly
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.senders import Sender
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.repeats.journal import Journal
from trinamo.server.repeats.partners import ReplayedPartner
from trinamo.server.repeats.performer import Performer, history_of

EXTRA_REQUESTS_MAX: Final = 60  # beyond three times the usual number; a loop may poll for a lock
FIRST_REQUESTS_MAX: Final = 2_000  # while the usual number is unknown

_numbers = count(1)
"""Numbers the runs of all sessions."""


class Order(NamedTuple):
    """Tells the adapter to make a call: the examined one, or a `partner`."""

    run: int
    caller: str
    partner: int | None
    arguments: Sequence[tuple[Sequence[str | int], Any]]
    """Replacements in `Subject.arguments`, each with its path."""
    requests_max: int
    """The adapter ends a call that sends more requests, with `Abandoned(Reason.BLOCKED)`."""
    is_made_up: bool = False
    """Whether the run has made-up input. The adapter then stops the call before any side effect, even an allowed one."""
    late_s: float = 0.0
    """As in `Plan`. It exceeds a second only for an adapter that reports `Result.skipped_s`."""
    is_watched: bool = False
    """As in `Plan`."""


class Session:
    """The examination of one call.

    `make_call` carries out an order, and raises `Abandoned` if the call gives no result. The order for B may come while A
    waits for a response.
    """

    def __init__(
        self,
        suite: Suite,
        subject: Subject,
        journal: Journal,
        make_call: Callable[[Order], Awaitable[Result]],
    ) -> None:
        history, partners = history_of(journal.entries), _with_replayed(suite, subject)
        self.call = ExaminedCall(suite, attrs.evolve(subject, history=history, partners=partners))
        self._journal = journal
        self._make_call = make_call
        self._began_at = journal.now()
        self._epoch = journal.epoch
        self._usual_requests = None if subject.original is None else len(subject.original)
        self._performer: Performer | None = None
        self._latest: tuple[Handle, ApiRequest] | None = None
        """The latest request of a repeat. A replayed caller B borrows its handle and its credentials."""
        self._answering: set[trio.Event] = set()
        """One event for each request in flight."""

    async def examine(self) -> bool:
        """Return whether the call could be examined. The tables end as they began."""
        experiments = schedule.examine(self.call)
        # A full journal would otherwise drop its entries, and the runs could not be undone.
        self._journal.is_pinned = True
        try:
            plan = next(experiments)
            while True:
                plan = experiments.send(await self._run(plan))
        except StopIteration as end:
            return bool(end.value)
        finally:
            self._journal.is_pinned = False

    async def answer(self, handle: Handle, request: ApiRequest, sender: Sender) -> bytes | ApiError:
        """Respond to a request of a repeated call. One that comes after the end of its run has no effect."""
        if self._performer is None or self._performer.run.abandoned:
            return outage()
        self._latest = handle, request
        self._answering.add(done := trio.Event())
        try:
            return await self._performer.answer(handle, request, sender)
        finally:
            self._answering.remove(done)
            done.set()

    def abandon(self, reason: Reason | str) -> None:
        """Give up the run in progress, for example because another thread has sent a request."""
        if self._performer is not None:
            self._performer.run.abandoned = reason

    async def _run(self, plan: Plan) -> Run:
        """Make the run of a plan, and undo it. A new epoch of the journal means that the tables can no longer be
        restored."""
        journal = self._journal
        if journal.epoch != self._epoch:
            return Run(abandoned=Reason.TABLES)
        position = len(journal.entries)
        try:
            # The plan wants the test's earlier writes undone from this index on. The `undo` below restores them.
            if plan.position is not None:
                await journal.rewind(plan.position)
            run = await self._make_calls(plan)
        finally:
            self._performer = None
            for done in list(self._answering):  # the call has not waited for these requests
                await done.wait()
            with suppress(ApiError):  # the call has deleted the table
                await journal.undo(position)
        if journal.epoch != self._epoch:
            run.abandoned = Reason.TABLES
        if self._usual_requests is None:
            self._usual_requests = len(run.requests)
        return run

    async def _make_calls(self, plan: Plan) -> Run:
        """Make the calls of A and B. A caller B that runs in the middle of A is started by the performer."""
        number, second = next(_numbers), plan.second
        call_b = second and partial(self._call, number, plan, "B", second.partner, second.arguments)
        # The salt gives each run its own transaction tokens. `on_pause` runs B if the plan holds a request of A.
        performer = self._performer = Performer(
            self._journal, plan, began_at=self._began_at, salt=str(number), on_pause=call_b
        )
        if second and call_b and second.when == "before":
            await call_b()
        await self._call(number, plan, "A", plan.first, plan.arguments)
        if second and call_b and second.when == "after":
            await call_b()
        return performer.run

    async def _call(self, number: int, plan: Plan, caller: str, partner: int | None, edits: Edits) -> None:
        """Make the call of one caller: the examined call, or else the `partner`. `number` identifies the run."""
        if self._performer is None or (run := self._performer.run).abandoned:
            return
        if partner is not None and (partner_call := self.call.subject.partners[partner]).is_replayed:
            assert self._latest is not None  # the control runs have sent requests
            # A has a result only once its call has ended.
            is_after_a = "A" in run.results
            await ReplayedPartner(*self._latest, partner_call.requests).play(
                self._performer, is_after_a=is_after_a
            )
            return
        usual_count = self._usual_requests
        requests_max = FIRST_REQUESTS_MAX if usual_count is None else 3 * usual_count + EXTRA_REQUESTS_MAX
        arguments = [(path, orjson.loads(value)) for path, value in edits]
        order = Order(
            number, caller, partner, arguments, requests_max, plan.is_made_up, plan.late_s, plan.is_watched
        )
        try:
            run.results[caller] = await self._make_call(order)
        except Abandoned as reason:
            run.abandoned = str(reason)


def _with_replayed(suite: Suite, subject: Subject) -> list[Partner]:
    """Return the adapter's partners, followed by the calls of the suite that write the same items on other paths.

    A call that only puts items without a condition counts even on a known path, since its values may renew an expired
    item.
    """
    known_paths = {path_of(subject.original or ()), *(path_of(each.requests) for each in subject.partners)}
    writers = suite.writers.of_items_in(subject.original or ())
    others = (each for each in writers if path_of(each) not in known_paths or only_put_blindly(each))
    numbered = enumerate(others, len(subject.partners))
    return [*subject.partners, *(Partner(id_, "", each, is_replayed=True) for id_, each in numbered)]


def uncounted(handle: Handle) -> Handle:
    """Return a handle for the requests of repeats, which must not show in the test's `usage()`."""
    return lambda request: handle(attrs.evolve(request, is_repeat=True))
