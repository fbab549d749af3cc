"""Decides which tests may run again, from the side effects that their adapters have reported.

Suppose that a test calls `add(order)`, which writes an item and queues an email, and then `flush()`, which sends the
queue. A rerun would send the email again. And although `add` has no side effect, each repeat of it would queue another
email: the repeat *feeds* the later effect. The rules are:

1. A test with an effect that is not allowed is never rerun as a whole.
2. It runs at most once more, undisturbed, and only so that its calls without effects can be repeated.
3. An effect that was stopped in a repeat has not happened, so it forbids only reruns.
4. After a repeat, an adapter stops each effect that the repeat may have fed. That must not cut a test between an effect
   and its cleanup. So a call is repeated only before the first or after the last such effect of its test. No call is
   repeated if a hook, which may clean up, has such an effect.
5. Allowed effects are not stopped. So no test gets made-up input if one follows in its sandbox.

An `ReportedEffect` `can_be_fed` if the code under test has it (`in_call`), or if it `may_flush` a buffer. It `may_clean_up` if it
happens in a hook, such as `afterEach`. It is `stopped` if the adapter has kept it from happening. A *suite* is a file or a
group of tests, whose effects count for each of its tests. The *owner* of an effect is the test or suite that has reported
it.
"""

from collections.abc import Collection, Hashable, Iterable

from trinamo.bugs.chaos.coverage import Coverage, name_of
from trinamo.cli.run.execution import Execution
from trinamo.server.repeats.effects import EffectLog, ReportedEffect
from trinamo.server.repeats.traces import Trace, TracedCall


def is_of_pytest(test: str) -> bool:
    return ".py::" in test


class Safety:
    """Answers which tests and calls may run again.

    `effects` and `traces` are those of the `first` execution. Hidden executions add to `effects`.
    """

    def __init__(self, effects: EffectLog, traces: Iterable[Trace], first: Execution) -> None:
        self.effects = effects
        self._traces: dict[str, list[Trace]] = {}
        for trace in traces:
            self._traces.setdefault(trace.name, []).append(trace)
        self.before_allowed_effects = self._before_allowed_effects(first)
        for name, traces_of_test in self._traces.items():
            for trace in traces_of_test:
                is_allowed = any(each.allowed for each in effects.of(name))
                # The engine gives no made-up input to a trace with this flag (rule 5).
                trace.has_effects = is_allowed or name in self.before_allowed_effects
        self._tests = {*self._traces, *(report["test"] for report in first.reports if report["test"])}

    @property
    def known_tests(self) -> set[str]:
        return self._tests | self.effects.names

    def may_rerun(self, test: str) -> bool:
        return all(each.allowed for each in self.effects.of(test))

    def runs_only_once(self, test: str) -> bool:
        """Whether a test may run only once more (rule 2)."""
        return bool(self._usual_effects(test))

    def has_effect_in_call(self, test: str) -> bool:
        return any(each.in_call for each in self._usual_effects(test))

    def is_worth_a_run(self, test: str) -> bool:
        """Whether a test may run in an execution that repeats its calls."""
        return self.safe_sites(test) != set()

    def safe_sites(self, test: str) -> set[str] | None:
        """Name the calls that may be repeated (rule 4), each by the site of its first request.

        Return None if all calls may be repeated, and an empty set if none may.
        """
        if any(each.can_be_fed and each.may_clean_up for each in self._usual_effects(test)):
            return set()
        in_body = [each for each in self.effects.own(test) if _is_usual(each) and not each.may_clean_up]
        if not any(each.can_be_fed for each in in_body):
            return None
        if not all(each.can_be_fed for each in in_body):
            # One effect would happen, and another would be stopped, even after the repeats of an earlier test. That could cut
            # the test before its own cleanup.
            return set()
        return set().union(*(_safe_sites(each, in_body) for each in self._traces.get(test, ())))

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
        # The names of tests in JavaScript have " > " between the file, the suites and the test.
        of_others = {each for each in self.known_tests if " > " in each and not is_of_pytest(each)}
        return {*filter(self.has_effect_in_call, self.known_tests), *filter(self.runs_only_once, of_others)}

    def list_calls(self, coverage: Coverage, tests: Iterable[str]) -> None:
        """Add to the coverage the side effects that have kept calls of these tests from being repeated."""
        for test in tests:
            for owner, effect in self.effects.with_owners(test):
                # Either the call itself has the effect, or the effect is a flush that has stopped the test or is in a hook
                # (rule 4).
                is_obstacle = effect.in_call or (effect.may_flush and (effect.stopped or effect.may_clean_up))
                if is_obstacle and not effect.allowed:
                    coverage.skip_for_effect(effect.subject(owner), effect.text)

    def list_test(self, coverage: Coverage, trace: Trace) -> None:
        """Say why a test is not rerun for the sites that are still to be examined."""
        effects = [pair for pair in self.effects.with_owners(trace.name) if not pair[1].allowed]
        # The summary names one effect, and prefers one of the code under test.
        owner, effect = max(effects, key=lambda pair: pair[1].in_call)
        sites = [each for each in trace.sites if not coverage.has_examined(each)]
        coverage.skip_for_effect(effect.subject(owner), effect.text, sites)

    def _usual_effects(self, test: str) -> list[ReportedEffect]:
        """Return the effects that the test really has whenever it runs, and that the user has not allowed."""
        return [each for each in self.effects.of(test) if _is_usual(each)]

    def _before_allowed_effects(self, first: Execution) -> set[str]:
        """Return the tests that get no made-up input (rule 5). The tests of one sandbox share their modules, and so their
        queues."""
        tests, sandboxes = set(), set()
        for report in reversed(first.reports):
            if any(each.allowed and each.can_be_fed for each in self.effects.of(report["test"] or "")):
                sandboxes.add(report["id"])
            if report["id"] in sandboxes and report["test"]:
                tests.add(report["test"])
        return tests


def _is_usual(effect: ReportedEffect) -> bool:
    """Whether an effect has really happened, and the user has not allowed it."""
    return not (effect.allowed or effect.stopped)


def _safe_sites(trace: Trace, effects: Collection[ReportedEffect]) -> set[str]:
    """Return the first sites of the calls that come before the first or after the last of `effects`, and have none
    themselves.

    An adapter reports one effect for each line of a test, so the calls of a loop count as one.
    """
    calls = trace.named_calls
    with_effects = {_origin_of(calls[each.call]) for each in effects if each.call in calls}
    # An effect's `first` and `last` count the calls that had begun at its first and its last occurrence. So the calls with
    # an index from `first` up to `last` lie between two effects.
    first, last = min(each.first for each in effects), max(each.last for each in effects)
    safe: set[str] = set()
    unsafe: set[str] = set()
    for index, call in enumerate(calls.values()):
        if _origin_of(call) in with_effects:
            first = min(first, index)  # its effect may have come after the start of an overlapping call
        else:
            sites = unsafe if first <= index < last else safe
            sites.update(name_of(each.site) for each in call.requests[:1])
    return safe - unsafe


def _origin_of(call: TracedCall) -> Hashable:
    """Return a value that is equal for the calls of one loop: the lines of the test, and the function that they call.

    These come from the caller header of the first request. If that names no line of the test, the call stands for itself.
    """
    lines = [line for request in call.requests[:1] for line in request.sender.lines]
    in_test = tuple(line for line in lines if line.in_test)
    entries = [(line.path, line.function or line.line) for line in lines if not line.in_test]
    return (in_test, *entries[-1:]) if in_test else call
