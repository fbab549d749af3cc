"""Decides from the side effects of a test's ordinary run which of its calls may be repeated.

A repeat may leave something in the buffer of a library, such as a pipeline of Redis. A later *flush* would send that data. Two
kinds of effects may be a flush: any effect of a call, and the use of a socket or a database by the test or its own fixtures.

1. A call with a side effect is never repeated.
2. No flush happens after a repeat.
3. So the calls before the first effect are examined in a run that is stopped at that effect, and which has no effect at all.
4. If there are no such calls, those after the last flush are examined. The test's effects then happen once more.

A call is represented by its first request, an `SdkCall`. One counter orders everything: a request has its `moment`, and an
effect has the moments of its `first` and `last` occurrence. `effect.is_of(call)` says whether that call itself has the
effect.

The summary names a test whose effects happen once more. A test with any effect is never rerun as a whole. A background
thread's effect counts for every call of the test.
"""

from collections.abc import Iterable, Sequence

from trinamo.bugs.chaos.coverage import Coverage
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import Site
from trinamo.testing.callers.senders import SdkCall
from trinamo.testing.side_effects.watch import SideEffect


class Hazards:
    """The side effects of one test, and the calls that they rule out. `calls` has the first request of each repeatable call."""

    def __init__(self, test: str, effects: Sequence[SideEffect], calls: Iterable[SdkCall] = ()) -> None:
        self.forbidden = [each for each in effects if not each.is_allowed]
        """The effects that keep the whole test from being rerun."""
        self._test = test
        self._lasting = [each for each in self.forbidden if not each.is_replayed]
        """The forbidden effects without the writes to emulators, for which a repeat gets a recorded response."""
        self._flushes = [each for each in self._lasting if each.may_flush]
        self._allowed = [
            each for each in effects if each.is_allowed and each.may_flush and not each.is_replayed
        ]
        """The flushes that the user has allowed."""
        harmless = [call for call in calls if not self._effect_of(call)]
        self._stops_early = bool(self._flushes) and any(map(self._is_before_effects, harmless))
        """True if rule 3 applies, and False for rule 4."""

    @property
    def repeats_effects(self) -> bool:
        """Whether the test has its side effects once more when it runs again."""
        return bool(self._lasting) and not self._stops_early

    def skips(self, call: SdkCall, sites: Iterable[Site], coverage: Coverage) -> bool:
        """Return whether a call must not be repeated, and list it in that case."""
        if effect := self._effect_of(call):
            self.list_effect(effect, sites, coverage)
            return True
        is_safe = self._is_before_effects(call) if self._stops_early else self._is_after_flushes(call)
        if is_safe:
            return False
        self.list_effect(self._flushes[-1], (), coverage)
        coverage.skip(sites, Reason.BESIDE_EFFECTS)
        return True

    def has_allowed_effects(self, call: SdkCall) -> bool:
        """Whether made-up input of a call could reach an allowed effect, also a later one."""
        return any(each.is_of(call) or each.last > call.moment for each in self._allowed)

    def list_effect(self, effect: SideEffect, sites: Iterable[Site], coverage: Coverage) -> None:
        """Add an effect to the summary. If the ordinary run had it too, it is not described as stopped."""
        effect = next((each for each in self.forbidden if each.lines == effect.lines), effect)
        text = f"{effect}, which chaos stopped" if effect.was_stopped else str(effect)
        coverage.skip_for_effect(effect.subject(self._test), text, sites)
        # An effect's `origin` is the line of the fixture at which a comment can allow it.
        if effect.in_fixture:
            # The user must allow all of them, for example a flush before each test and another after it.
            for each in self._lasting:
                if each.in_fixture and each.origin is not None:
                    coverage.note_fixture_effect(str(each.origin), each.text)

    def _effect_of(self, call: SdkCall) -> SideEffect | None:
        """Return a side effect that the call itself has, if there is one."""
        return next((each for each in self._flushes if each.is_of(call)), None)

    def _is_before_effects(self, call: SdkCall) -> bool:
        return all(call.moment < each.first for each in self._lasting)

    def _is_after_flushes(self, call: SdkCall) -> bool:
        return all(call.moment > each.last for each in self._flushes)
