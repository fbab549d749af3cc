"""Repeats one call from a snapshot, under a disturbance or together with a second call.

1. Each repeat begins with the same items and Python objects, and both are put back after it.
2. A verdict counts only if it holds in `ROUNDS` rounds. The later rounds also show which values are random.
"""

import hashlib
from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Iterator
from contextlib import suppress
from functools import partial
from itertools import count
from typing import Any, Final, NamedTuple, TypeVar

import attrs

from trinamo.chaos.behaviours import LAGS, Behaviour
from trinamo.chaos.facts import Facts, Path, differing, facts_of
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress
from trinamo.server.layers.chaos.contrasts import contrasted
from trinamo.server.layers.chaos.journal import ItemId, Journal, Row
from trinamo.server.layers.chaos.recent_writes import WRITES_MAX, Write
from trinamo.server.service.cluster import Cluster
from trinamo.testing.chaos.callers import Abandoned, Caller
from trinamo.testing.chaos.discoveries import Discovery
from trinamo.testing.chaos.invocations import Invocation
from trinamo.testing.chaos.outcomes import Ending
from trinamo.testing.chaos.trial import OwnLayer, Place, Refusal, Sent, Trial, TrialPlan, shape_of
from trinamo.testing.senders import Calls
from trinamo.testing.stacks import Line

T = TypeVar("T")
Proven = dict[tuple[str, tuple[Line, ...]], Discovery]
"""The confirmed discoveries of all tests, by their kind and site. They need no second proof."""

ROUNDS: Final = 3
EXTRA_REQUESTS_MAX: Final = 60  # beyond three times the usual number; a loop may poll for a lock

_numbers = count()


class Scenario(NamedTuple):
    """What happens in a repeat. Without any member, the call runs alone and undisturbed."""

    plan: TrialPlan | None = None
    refusal: tuple[Place, Refusal] | None = None
    """Each request of that place gets this error."""
    layer: OwnLayer | None = None
    callers: tuple[Invocation, ...] = ()
    """The first and the second caller, in place of the call."""
    pause_at: int | None = None
    """The index of the first caller's request before which the second runs. Without one, the second runs afterwards."""
    position: int | None = None
    """An earlier position of the journal, from which the callers begin."""


@attrs.frozen(eq=False)
class Repeat:
    """`endings` has one element for each caller. `changes` has each changed row, as it was and as it became."""

    trial: Trial
    endings: tuple[Ending, ...]
    changes: dict[ItemId, tuple[Row, Row]]
    kept: int = 0
    """Counts the changes of Python objects, such as a cursor in an attribute. Only a scenario with a layer and the usual one have it."""

    @property
    def sent(self) -> list[Sent]:
        return self.trial.sent

    @property
    def ending(self) -> Ending:
        return self.endings[0]

    @property
    def results(self) -> Facts:
        return sum((each.facts for each in self.endings), Counter())

    @property
    def state(self) -> Facts:
        """The facts that the tables have gained, and with a negative count those that they have lost."""
        facts: Facts = Counter()
        for id_, (before, after) in self.changes.items():
            facts.update(facts_of(id_.table.name, after.item))
            facts.subtract(facts_of(id_.table.name, before.item))
        return facts

    def described(self, items: tuple[str, ...]) -> tuple[str, ...]:
        names = ("the call",) if len(self.endings) == 1 else ("A", "B")
        endings = (f"{name} {ending.text}" for name, ending in zip(names, self.endings, strict=True))
        return (*endings, *items)


class Stage:
    """What the repeats of one test share. `wait` runs a coroutine function in the cluster's thread."""

    def __init__(
        self, calls: Calls, journal: Journal, wait: Callable[..., Any], kinds: Collection[str], proven: Proven
    ) -> None:
        self.calls = calls
        self.journal = journal
        self.wait = wait
        self.kinds = kinds
        self.proven = proven
        self.trial: Trial | None = None
        """That of the repeat in progress."""
        self.is_spoiled = False
        self.repeats = 0
        self.shown: set[str] = set()
        self.number = 0

    @property
    def sent(self) -> list[Sent]:
        """The requests of the repeat in progress."""
        assert self.trial is not None
        return self.trial.sent

    def answer(self, cluster: Cluster, handle: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        """Answer a request during a repeat."""
        assert self.trial is not None
        call = self.calls.find(request.operation, request.parameters)
        if call is None or call.caller is None:
            self.is_spoiled = True
            return handle(request)
        return self.trial.answer(
            cluster, partial(self.journal.record, call, partial(self._send, handle)), request
        )

    def _send(self, handle: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        """DynamoDB remembers a transaction's token, which no undo can change. So each repeat gets its own tokens."""
        if isinstance(token := request.parameters.get("ClientRequestToken"), str):
            own = hashlib.sha256(f"{self.number} {token}".encode()).hexdigest()[:36]
            request = attrs.evolve(request, parameters=request.parameters | {"ClientRequestToken": own})
        return handle(request)


class Repeater:
    """The repeats of one call, which has sent at most `requests` requests in the ordinary run. `now` is the journal's time."""

    def __init__(self, stage: Stage, invocation: Invocation, requests: int, now: float) -> None:
        self.stage = stage
        self.invocation = invocation
        self._requests_max = 3 * requests + EXTRA_REQUESTS_MAX
        self._now = now
        self._repeats: dict[Scenario, list[Repeat]] = {}
        self._volatile: set[Path] = set()

    @property
    def usual(self) -> Repeat:
        return self.repeat(Scenario())

    def places(self, kind: str) -> Iterator[Sent]:
        """Yield the first request of each place in the undisturbed call, unless a kind is accepted or proven there."""
        first = {sent.place: sent for sent in reversed(self.usual.sent)}
        for sent in self.usual.sent if kind in self.stage.kinds else ():
            is_new = first[sent.place] is sent and (kind, sent.site) not in self.stage.proven
            if is_new and not any(kind in line.accepted for line in sent.place.lines):
                yield sent

    def plans(self, behaviours: Collection[Behaviour]) -> Iterator[tuple[TrialPlan, Sent]]:
        """Yield each behaviour with each place that it fits."""
        for behaviour in (each for each in Behaviour if each in behaviours):
            for sent in self.places(behaviour):
                if behaviour in sent.fits:
                    yield TrialPlan(behaviour, sent.place), sent

    def repeat(self, scenario: Scenario, round_: int = 0) -> Repeat:
        """Return the repeat of a scenario in a round. It is made only once. Raises `Abandoned`."""
        made = self._repeats.setdefault(scenario, [])
        while len(made) <= round_:
            made.append(self._run(scenario))
        return made[round_]

    def verdict(self, judge: Callable[..., T | None], *scenarios: Scenario) -> T | None:
        """Return what `judge` says about the repeats of some scenarios, if it finds something in every round."""
        with suppress(Abandoned):
            first = [self.repeat(each) for each in scenarios]
            if not judge(*first):
                return None
            rounds = [[self.repeat(each, number) for each in scenarios] for number in range(1, ROUNDS)]
            for repeats in rounds:
                for one, other in zip(first, repeats, strict=True):
                    if shape_of(one.sent) != shape_of(other.sent):
                        return None
                    self._volatile |= differing(one.state, other.state) | differing(
                        one.results, other.results
                    )
            return judge(*first) if all(judge(*repeats) for repeats in rounds) else None
        return None

    def changed_paths(self, one: Repeat, other: Repeat) -> set[Path]:
        """Return the attributes in which the tables differ after two repeats."""
        return differing(one.state, other.state, self._volatile)

    def same_result(self, one: Repeat, other: Repeat) -> bool:
        return not differing(one.results, other.results, self._volatile)

    def same(self, one: Repeat, other: Repeat) -> bool:
        return self.same_result(one, other) and not self.changed_paths(one, other)

    def described(self, one: Repeat, other: Repeat) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return the lines for two outcomes. Both show the generated IDs of `other`."""
        items, other_items = contrasted(one.changes, other.changes, self._volatile)
        return one.described(items), other.described(other_items)

    def discovery(
        self, kind: str, repeat: Repeat, sent: Sent, text: str, *, confirmed: bool = True
    ) -> Discovery:
        actual, expected = self.described(repeat, self.usual)
        return Discovery(
            str(kind),
            confirmed,
            sent.place.lines,
            text,
            (sent.call.operation, sent.call.parameters),
            expected=expected,
            actual=actual,
        )

    def _run(self, scenario: Scenario) -> Repeat:
        stage, journal, plan = self.stage, self.stage.journal, scenario.plan
        trial = Trial(stage.calls, [plan] if plan else (), of_call=True)
        trial.refusal, trial.layer = scenario.refusal, scenario.layer
        if plan is not None and plan.behaviour in LAGS:
            trial.earlier_writes = list(self._earlier_writes())
        invocations = scenario.callers or (self.invocation,)
        callers = [
            Caller(name, each, trial.waiting, self._requests_max)
            for name, each in zip("AB", invocations, strict=False)
        ]
        objects = [each.objects.again() for each in dict.fromkeys(invocations)]
        position, epoch = len(journal.entries), journal.epoch
        stage.trial, stage.is_spoiled, stage.number, journal.is_pinned = trial, False, next(_numbers), True
        stage.repeats += 1
        try:
            if scenario.position is not None:
                stage.wait(journal.rewind, scenario.position)
            start = len(journal.entries)
            try:
                endings = _run_callers(callers, scenario.pause_at)
                kept = self.invocation.objects.changes() if scenario.layer or not any(scenario) else 0
            finally:
                changes = stage.wait(journal.undo, start)
        finally:
            if scenario.position is not None:
                stage.wait(journal.undo, position)
            stage.trial, journal.is_pinned = None, False
            for each in objects:
                each.restore()
        if stage.is_spoiled or journal.epoch != epoch:
            raise Abandoned("concurrent" if stage.is_spoiled else "tables")
        stage.shown |= {str(each.plan.behaviour) for each in trial.disturbances}
        return Repeat(trial, endings, changes, kept)

    def _earlier_writes(self) -> Iterator[Write]:
        """Yield the latest writes before the call, at times that count from its start."""
        for entry in self.stage.journal.entries[-WRITES_MAX:]:
            tables: dict[TableAddress, Write] = {}
            for id_, row in entry.before.items():
                write = Write(id_.table, {}, entry.at - self._now, entry.sender)
                tables.setdefault(id_.table, write).before[id_.id] = row.item
            yield from tables.values()


def _run_callers(callers: list[Caller], pause_at: int | None) -> tuple[Ending, ...]:
    """The callers are like two processes: neither sees what the other does to Python objects. Raises `Abandoned`."""
    if pause_at is None:
        return tuple(each.run() for each in callers)
    (first, second), endings = callers, []

    def run_second() -> None:
        objects = first.invocation.objects.again()
        try:
            endings.append(second.run())
        finally:
            objects.restore()

    first.pause_at, first.pause = pause_at, run_second
    ending = first.run()
    if not endings:
        raise Abandoned("different")
    return ending, endings[0]


def items_of(journal: Journal, requests: Collection[Sent]) -> set[ItemId]:
    """Return the items that some requests name or return."""
    return {
        id_
        for sent in requests
        for part in sent.accesses
        for id_ in journal.ids(part.table, [part.attributes, *sent.response.get("Items", ())])
    }
