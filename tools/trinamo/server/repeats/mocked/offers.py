"""Examines the mocked calls that an adapter in another process offers. They touch no table, so no sandbox waits for them.

1. The adapter offers a call with its exchanges. If the call is worth repeating, `offer` starts a task that examines it.
2. The adapter fetches the orders of that task and repeats the call, as for a real call (server/repeats/orders.py).
3. In a repeat, it sends each request for the mock to `respond`, and gives the code that response.
"""

from collections.abc import Callable, Collection
from functools import partial
from itertools import count
from typing import Any

import attrs
import trio

from trinamo.base import Tree
from trinamo.bugs.chaos.experiments import Subject
from trinamo.bugs.findings.senders import Sender
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.layers.behaviors.engine import can_be_copied
from trinamo.server.layers.callers import read_sender
from trinamo.server.repeats.effects import EffectLog, ReportedEffect
from trinamo.server.repeats.mocked.exchanges import Exchange
from trinamo.server.repeats.mocked.replay import MockedExamination
from trinamo.server.repeats.mocked.suite import EXCHANGES_MAX, MockedSuite
from trinamo.server.repeats.mocked.validation import OPERATIONS
from trinamo.server.repeats.orders import Offer, Orders
from trinamo.world.clock import Clock


@attrs.define(eq=False)
class MockedOffers:
    """Examines the calls of `tests` for `kinds` of bugs. Its methods raise `BadControlRequest`.

    It shares `orders`, `effects` and the `repeated` tests with `Subjects`, which examines the real calls. The tests
    `before_allowed_effects` get no made-up input.
    """

    _suite: MockedSuite
    _tests: Collection[str]
    _kinds: Collection[str]
    _orders: dict[str, Orders]
    _effects: EffectLog
    _repeated: set[str]
    _with_sources: Callable[[Sender], Sender]
    _clock: Clock
    _nursery: trio.Nursery
    _before_allowed_effects: Collection[str] = ()
    _replays: dict[str, MockedExamination] = attrs.field(factory=dict, init=False)
    _numbers: "count[int]" = attrs.field(factory=count, init=False)

    def offer(self, given: list[Any], offer: Offer) -> str | None:
        """Return the id of the call's subject, or None if it needs no repeat.

        `given` has the call's exchanges as JSON.
        """
        exchanges = list(map(self._read, given[:EXCHANGES_MAX]))
        if not exchanges or (test := exchanges[0].sender.test) not in self._tests:
            return None
        entry = offer.entry
        orders = Orders(self._clock, offer.call, [], partial(self._skip_for_effect, test, entry))
        if offer.effect is not None:
            self._skip_for_effect(test, entry, offer.call, offer.effect)
        offered = Subject(
            test,
            entry,
            self._kinds,
            arguments=offer.arguments,
            ending=offer.ending,
            has_effects=offer.has_effects or test in self._before_allowed_effects,
        )
        with self._suite.guarded(entry):
            # `check` validates the requests, and returns a subject only if repeats can vary a response. The call
            # then gets a turn unless enough similar calls have been examined. `guarded` notes an error for the
            # summary, and does not raise it.
            subject = self._suite.check(offered, exchanges, offer.obstacle)
            if subject and self._suite.turns.take(self._suite.demand(subject), subject.kinds):
                self._repeated.add(test)
                id_ = f"mocked-{next(self._numbers)}"
                self._replays[id_] = MockedExamination(self._suite, subject, exchanges, orders.make_call)
                self._orders[id_] = orders
                self._nursery.start_soon(self._examine, id_, subject)
                return id_
        return None

    async def respond(self, id_: str, request: Tree) -> Tree:
        """Return the response for a mocked request of a repeat."""
        exchange = self._read(request)
        sender = exchange.sender
        # `sender.run` and `sender.caller` name the repeat that has sent this request.
        if id_ not in self._replays or not self._orders[id_].is_running(sender.run, sender.caller):
            return {"error": "The repeat of this call has ended"}
        return await self._replays[id_].respond(exchange)

    def _skip_for_effect(self, test: str, entry: str, call: str, effect: ReportedEffect) -> None:
        effect = effect._replace(call=call, entry=entry)
        self._effects.add(test, [effect])
        self._suite.coverage.skip_for_effect(effect.subject(test), effect.text)

    async def _examine(self, id_: str, subject: Subject) -> None:
        try:
            with self._suite.guarded(subject.entry):
                if not await self._replays[id_].session.examine():
                    # The call could not be examined, so a similar call may take its place.
                    self._suite.turns.give_back(self._suite.demand(subject), subject.kinds)
        finally:
            del self._replays[id_]
            self._orders.pop(id_).close()

    def _read(self, given: Any) -> Exchange:
        match given:
            case {"operation": str(operation), "parameters": dict(parameters), "caller": str(header)}:
                if operation in OPERATIONS and can_be_copied(given):
                    sender = self._with_sources(read_sender(header.encode(), None))
                    raised = bool(given.get("raised"))
                    return Exchange(operation, parameters, sender, given.get("response"), raised)
        raise BadControlRequest(
            f"a mocked request needs parameters, a caller, and one of the operations {', '.join(OPERATIONS)}"
        )
