"""Decides which tests may run again, from the side effects that their adapters have reported.

1. A test with an effect that is not allowed is never rerun as a whole.
2. It runs at most once more, undisturbed, and only so that its calls without effects can be repeated.
3. An effect that was stopped in a repeat has not happened, so it forbids only reruns.
"""

from collections.abc import Collection, Hashable, Iterable

from trinamo.chaos.coverage import Coverage
from trinamo.cli.run.execution import Execution
from trinamo.server.layers.chaos.effects import Effect, EffectLog
from trinamo.server.layers.chaos.traces import Trace, TracedCall


def is_of_pytest(test: str) -> bool:
    return ".py::" in test


class Safety:
    """`effects` and `traces` are those of the `first` execution. Hidden executions add to `effects`."""

    def __init__(self, effects: EffectLog, traces: Iterable[Trace], first: Execution) -> None:
        self.effects = effects
        self._traces: dict[str, list[Trace]] = {}
        for trace in traces:
            self._traces.setdefault(trace.name, []).append(trace)
            trace.has_effects = any(each.allowed for each in effects.of(trace.name))
        self._tests = {*self._traces, *(report["test"] for report in first.reports if report["test"])}

    @property
    def known_tests(self) -> set[str]:
        return self._tests | self.effects.names

    def may_rerun(self, test: str) -> bool:
        return all(each.allowed for each in self.effects.of(test))

    def runs_only_once(self, test: str) -> bool:
        return bool(self._usual_effects(test))

    def has_effect_in_call(self, test: str) -> bool:
        return any(each.in_call for each in self._usual_effects(test))

    def is_worth_a_run(self, test: str) -> bool:
        """Whether a test may run in an execution that repeats its calls."""
        calls = {each.call for each in self._usual_effects(test) if each.in_call}
        return not calls or any(_has_other_call(each, calls) for each in self._traces.get(test, ()))

    def skipped_in_reruns(self) -> set[str]:
        return {each for each in self.known_tests if not self.may_rerun(each)}

    def skipped_in_repeats(self, wanted: Collection[str]) -> set[str]:
        """Return the tests that must not run along with the `wanted` ones. The suites of those are not among them."""
        suites = {owner for test in wanted for owner, _ in self.effects.with_owners(test)}
        return {each for each in self.known_tests - {*wanted, *suites} if self.runs_only_once(each)}

    def skipped_in_handover(self) -> set[str]:
        """pytest runs a test twice to examine its calls, so a test with an effect in a call is left out.

        The command may also run the tests of another adapter, which has its own execution.
        """
        of_others = {each for each in self.known_tests if " > " in each and not is_of_pytest(each)}
        return {*filter(self.has_effect_in_call, self.known_tests), *filter(self.runs_only_once, of_others)}

    def list_calls(self, coverage: Coverage, tests: Iterable[str]) -> None:
        """Name the calls of these tests that were not repeated."""
        for test in tests:
            for owner, effect in self.effects.with_owners(test):
                if effect.in_call and not effect.allowed:
                    coverage.skip_for_effect(effect.subject(owner), effect.text)

    def list_test(self, coverage: Coverage, trace: Trace) -> None:
        """Say why a test is not rerun for the sites that are still to be examined."""
        effects = [pair for pair in self.effects.with_owners(trace.name) if not pair[1].allowed]
        owner, effect = max(effects, key=lambda pair: pair[1].in_call)
        sites = [each for each in trace.sites if not coverage.has_examined(each)]
        coverage.skip_for_effect(effect.subject(owner), effect.text, sites)

    def _usual_effects(self, test: str) -> list[Effect]:
        return [each for each in self.effects.of(test) if not (each.allowed or each.stopped)]


def _has_other_call(trace: Trace, with_effects: Collection[str]) -> bool:
    """An adapter reports one effect for each line of a test, so the calls of a loop count as one."""
    calls = {name: _origin_of(call) for name, call in trace.named_calls.items()}
    return bool(set(calls.values()) - {calls.get(name) for name in with_effects})


def _origin_of(call: TracedCall) -> Hashable:
    """Return the function and the line of the test, as far as the header of the first request names them."""
    lines = [line for request in call.requests[:1] for line in request.sender.lines]
    in_test = tuple(line for line in lines if line.in_test)
    entries = [(line.path, line.function or line.line) for line in lines if not line.in_test]
    return (in_test, *entries[-1:]) if in_test else call
