"""The side effects that adapters report for their tests (docs/design/adapters.md)."""

from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from trinamo.gateway.control_members import member, optional
from trinamo.gateway.control_routes import BadControlRequest, Tree
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.callers import TEXT_SIZE_MAX, as_field

SAME_KIND_MAX: Final = 50  # of one test; as many as an adapter sends
EFFECTS_MAX: Final = 100_000

_SUITE_SEPARATOR: Final = " > "
_EFFECT_TEXTS: Final = ("effect", "call", "entry", "origin", "at")
_EFFECT_FLAGS: Final = ("in_call", "allowed", "stopped", "may_flush", "may_clean_up")


class Effect(NamedTuple):
    """The fields are the members of an effect in `POST chaos/effects`."""

    effect: str
    call: str = ""
    in_call: bool = False
    entry: str = ""
    origin: str = ""
    at: str = ""
    allowed: bool = False
    stopped: bool = False
    may_flush: bool = False
    may_clean_up: bool = False
    first: int = 0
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


def effect_of(body: Tree) -> Effect:
    members = {name: optional(body, name, str)[:TEXT_SIZE_MAX] for name in _EFFECT_TEXTS}
    members |= {name: optional(body, name, bool) for name in _EFFECT_FLAGS}
    members |= {name: optional(body, name, int) for name in ("first", "last")}
    members["effect"] = members["effect"] or "has a side effect"
    return Effect(**members)


class EffectLog:
    """The effects by test. One that is reported for a file or a suite counts for each of its tests."""

    def __init__(self) -> None:
        self.names: set[str] = set()
        """The tests and suites that have effects, as their adapter spells them."""
        self.wrapper_errors: dict[str, frozenset[str]] = {}
        """The errors that each test's wrappers of a client have raised by themselves."""
        self._by_name: dict[str, list[Effect]] = {}
        self._of_all: list[Effect] = []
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

    def add(self, name: str, effects: Iterable[Effect]) -> None:
        """Beyond `EFFECTS_MAX`, an effect counts for all tests, so that a full log makes no test look safe."""
        for effect in effects:
            kept = self._of_all
            if self._count < EFFECTS_MAX:
                self.names.add(name[:TEXT_SIZE_MAX])
                kept = self._by_name.setdefault(as_field(name), [])
            similar = sum(_kind_of(each) == _kind_of(effect) for each in kept)
            if effect not in kept and similar < SAME_KIND_MAX:
                kept.append(effect)
                self._count += 1

    def merge(self, other: "EffectLog") -> None:
        for name in sorted(other.names):
            self.add(name, other._by_name[as_field(name)])
        self._of_all = [*self._of_all, *other._of_all][:EFFECTS_MAX]

    def of(self, test: str) -> list[Effect]:
        return [effect for _, effect in self.with_owners(test)]

    def own(self, test: str) -> list[Effect]:
        """Leave out the effects of the test's suites."""
        return [*self._by_name.get(as_field(test), ()), *self._of_all]

    def with_owners(self, test: str) -> Iterator[tuple[str, Effect]]:
        """Yield each effect of a test, with the name of the test or suite that has reported it."""
        parts = as_field(test).split(_SUITE_SEPARATOR)
        for length in range(len(parts), 0, -1):
            name = _SUITE_SEPARATOR.join(parts[:length])
            yield from ((name, each) for each in self._by_name.get(name, ()))
        yield from (("another test", each) for each in self._of_all)


def _kind_of(effect: Effect) -> tuple[bool, ...]:
    return effect.allowed, effect.stopped, effect.in_call, effect.may_flush, effect.may_clean_up


class OnlyEffects:
    """A `Layer` that leaves all requests alone."""

    def __init__(self) -> None:
        self.effects = EffectLog()

    async def __call__(self, handle: Handle, request: ApiRequest) -> bytes | ApiError:
        return await handle(request)
