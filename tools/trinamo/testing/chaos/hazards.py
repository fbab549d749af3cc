"""Decides from the side effects of a test's ordinary run which of its calls may be repeated.

1. A call with a side effect is never repeated.
2. After a repeat, no call has a side effect, because the repeat may have left something in a buffer for it to send.
3. So the calls before the first effect are examined in a run that is stopped at that effect. If there are none, the calls after
   the last effect are examined, and the earlier calls run once more.
"""

from collections.abc import Iterable, Sequence

from trinamo.chaos.coverage import Coverage
from trinamo.chaos.runs import Site
from trinamo.testing.senders import Call
from trinamo.testing.side_effects.watch import SideEffect


class Hazards:
    """A call is given by its first request. `calls` are those of the test that chaos could repeat."""

    def __init__(self, test: str, effects: Sequence[SideEffect], calls: Iterable[Call] = ()) -> None:
        self.effects = effects
        self._test = test
        lasting = [each for each in effects if not each.is_replayed]
        self._allowed = [each for each in lasting if each.is_allowed and each.in_call]
        self._of_calls = [each for each in lasting if not each.is_allowed and each.in_call]
        # A run that is stopped early could leave behind what the test's own code has written.
        may_stop = all(each.is_allowed or each.in_call or each.in_fixture for each in lasting)
        harmless = [each for each in calls if not self._effect_of(each)]
        self._stops_early = may_stop and any(map(self._is_before_effects, harmless))

    @property
    def repeats_effects(self) -> bool:
        """Whether running the test again makes calls with side effects once more."""
        return bool(self._of_calls) and not self._stops_early

    @property
    def forbidden(self) -> list[SideEffect]:
        """The effects that keep the whole test from being rerun."""
        return [each for each in self.effects if not each.is_allowed]

    def skips(self, call: Call, sites: Iterable[Site], coverage: Coverage) -> bool:
        """Return whether a call must not be repeated, and list it in that case."""
        if effect := self._effect_of(call):
            self.list_effect(effect, sites, coverage)
            return True
        if self._is_before_effects(call) if self._stops_early else self._is_after_effects(call):
            return False
        self.list_effect(self._of_calls[0], (), coverage)
        coverage.skip(sites, "beside effects")
        return True

    def has_allowed_effects(self, call: Call) -> bool:
        """Whether made-up input of a call could reach an allowed effect, also that of a later call."""
        return any(each.is_of(call) or each.last > call.moment for each in self._allowed)

    def list_effect(self, effect: SideEffect, sites: Iterable[Site], coverage: Coverage) -> None:
        text = f"{effect}, which chaos stopped" if effect.was_stopped else str(effect)
        coverage.skip_for_effect(effect.subject(self._test), text, sites)

    def _effect_of(self, call: Call) -> SideEffect | None:
        return next((each for each in self._of_calls if each.is_of(call)), None)

    def _is_before_effects(self, call: Call) -> bool:
        return all(call.moment < each.first for each in self._of_calls)

    def _is_after_effects(self, call: Call) -> bool:
        return all(call.moment > each.last for each in self._of_calls)
