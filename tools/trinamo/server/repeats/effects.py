"""The side effects that adapters report for their tests (docs/design/adapters.md).

A *side effect* is something that chaos cannot undo, such as a sent email or a changed file. An adapter in another process
reports those of each test with `POST chaos/effects`. `trinamo run` then decides from the `EffectLog` which tests and
calls may run again.
"""

from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from trinamo.base import Tree
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_members import member, optional
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.callers import TEXT_SIZE_MAX, as_field

SAME_KIND_MAX: Final = 50  # of one test; as many as an adapter sends
EFFECTS_MAX: Final = 100_000

_SUITE_SEPARATOR: Final = " > "
_EFFECT_TEXTS: Final = ("effect", "call", "entry", "origin", "at")
_EFFECT_FLAGS: Final = ("in_call", "allowed", "stopped", "may_flush", "may_clean_up")


class ReportedEffect(NamedTuple):
    """One side effect. The fields are the members of an effect in `POST chaos/effects`."""

    effect: str
    """What happens, such as "connects to 127.0.0.1:5432"."""
    call: str = ""
    """The adapter's id of the call that has the effect. `entry` is its function, and `origin` is its line in the test."""
    in_call: bool = False
    """Whether the code under test has the effect during the test's body."""
    entry: str = ""
    origin: str = ""
    at: str = ""
    """The innermost line of the project."""
    allowed: bool = False
    """Whether the user allows the effect."""
    stopped: bool = False
    """Whether the adapter has stopped the effect before it happened."""
    may_flush: bool = False
    """Whether it may send data that a repeat has left in a buffer."""
    may_clean_up: bool = False
    """Whether it happens in a hook of each test, or in a suite's hook after its tests."""
    first: int = 0
    """How many calls of the test had sent requests when the effect first happened. `last` is that count when it last
    happened. Together they show which calls come before all effects, and which come after."""
    last: int = 0

    @property
    def can_be_fed(self) -> bool:
        """Whether it may pass on what a repeat has left behind, so that an adapter stops it after a repeat."""
        return self.in_call or self.may_flush

    @property
    def text(self) -> str:
        return f"{self.effect} at {self.at}" if self.at else self.effect

    def subject(self, test: str) -> str:
        """Name the call that has the effect, or else its test."""
        if self.in_call and self.entry:
            return f"{self.entry} ({self.origin or test})"
        return test or "a test without a name"


def effect_of(body: Tree) -> ReportedEffect:
    members = {name: optional(body, name, str)[:TEXT_SIZE_MAX] for name in _EFFECT_TEXTS}
    members |= {name: optional(body, name, bool) for name in _EFFECT_FLAGS}
    members |= {name: optional(body, name, int) for name in ("first", "last")}
    members["effect"] = members["effect"] or "has a side effect"
    return ReportedEffect(**members)


class EffectLog:
    """The effects by test. One that is reported for a file or a suite counts for each of its tests."""

    def __init__(self) -> None:
        self.names: set[str] = set()
        """The tests and suites that have effects, as their adapter spells them."""
        self.wrapper_errors: dict[str, frozenset[str]] = {}
        """The errors that each test's wrappers of a client have raised by themselves."""
        self._by_name: dict[str, list[ReportedEffect]] = {}
        self._of_all: list[ReportedEffect] = []
        """The effects that came after the log was full. They count for all tests."""
        self._count = 0

    def take_report(self, body: Tree) -> None:
        """Add the effects of `POST chaos/effects`."""
        test, given = member(body, "test", str), member(body, "effects", list)
        if not all(isinstance(each, dict) for each in given):
            raise BadControlRequest("each of the effects must be an object")
        self.add(test, list(map(effect_of, given)))
        if (errors := optional(body, "wrapper_errors", list)) and len(self.wrapper_errors) < EFFECTS_MAX:
            texts = (str(each)[:TEXT_SIZE_MAX] for each in errors[:SAME_KIND_MAX])
            self.wrapper_errors[as_field(test)] = frozenset(texts)

    def add(self, name: str, effects: Iterable[ReportedEffect]) -> None:
        """Add effects of a test or a suite.

        Beyond `EFFECTS_MAX`, an effect counts for all tests, so that a full log makes no test look safe.
        """
        for effect in effects:
            kept = self._of_all
            if self._count < EFFECTS_MAX:
                self.names.add(name[:TEXT_SIZE_MAX])
                kept = self._by_name.setdefault(as_field(name), [])
            # The limit is for each combination of flags, so that many allowed effects cannot crowd out a forbidden one.
            similar = sum(_kind_of(each) == _kind_of(effect) for each in kept)
            if effect not in kept and similar < SAME_KIND_MAX:
                kept.append(effect)
                self._count += 1

    def merge(self, other: EffectLog) -> None:
        for name in sorted(other.names):
            self.add(name, other._by_name[as_field(name)])
        self._of_all = [*self._of_all, *other._of_all][:EFFECTS_MAX]

    def of(self, test: str) -> list[ReportedEffect]:
        """Return the effects of a test and of the suites around it."""
        return [effect for _, effect in self.with_owners(test)]

    def own(self, test: str) -> list[ReportedEffect]:
        """Return the effects of a test, without those of its suites."""
        return [*self._by_name.get(as_field(test), ()), *self._of_all]

    def with_owners(self, test: str) -> Iterator[tuple[str, ReportedEffect]]:
        """Yield each effect of a test, with the name of the test or suite that has reported it."""
        # A test's name has the form `file > suite > test`, so each prefix names something around it. `as_field`
        # cuts a name as the header of a request does, so that both spell it alike.
        parts = as_field(test).split(_SUITE_SEPARATOR)
        for length in range(len(parts), 0, -1):
            name = _SUITE_SEPARATOR.join(parts[:length])
            yield from ((name, each) for each in self._by_name.get(name, ()))
        yield from (("another test", each) for each in self._of_all)


def _kind_of(effect: ReportedEffect) -> tuple[bool, ...]:
    return effect.allowed, effect.stopped, effect.in_call, effect.may_flush, effect.may_clean_up


class OnlyEffects:
    """A `Layer` that leaves all requests alone. It only gives the control route a log for reported effects."""

    def __init__(self) -> None:
        self.effects = EffectLog()

    async def __call__(self, handle: Handle, request: ApiRequest) -> bytes | ApiError:
        return await handle(request)
