"""Examines one call: chooses the checks of all rules that are worth making, and proves their verdicts.

1. `control` repeats the call undisturbed. If it does not behave as in the ordinary run, no comparison would mean
   anything, so its sites are listed as not examined.
2. `checks_of` asks the rules for checks, and keeps the *open* ones: those that other calls have not made often enough.
3. `make` makes one check. A verdict is *proven* if it comes out again in further rounds, each with new runs. That rules
   out a difference by chance.

The functions are generators (`Trial`): they yield a plan, and the adapter sends back its run.
"""

from collections.abc import Iterator, Sequence
from typing import Final

import attrs

from trinamo.access.operations import OperationEffect, Trait, row_of
from trinamo.bugs.chaos import hints
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Trial, Verdict
from trinamo.bugs.chaos.kinds import HOLDS_LOCK_ITEM, MAY_HOLD_LOCK, RACE
from trinamo.bugs.chaos.outcomes.evidence import finding_of
from trinamo.bugs.chaos.races.lost_elements import element_checks, with_lost_element
from trinamo.bugs.chaos.races.skipped_versions import with_lost_data
from trinamo.bugs.chaos.records.plans import USUAL
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import UNFIT, Abandoned, Request, Site, path_of
from trinamo.bugs.chaos.remedies.choice import fitting_fix, with_closing_facts
from trinamo.bugs.chaos.rules import KINDS, RULES, race_with_edit, race_with_value
from trinamo.bugs.chaos.selection.turns import BOUND
from trinamo.bugs.chaos.selection.variants import is_new_variant, label_of, variant_of
from trinamo.bugs.findings.model import Finding

ROUNDS: Final = {"call": 3, "test": 3, "command": 2}
"""A verdict must come out in so many rounds to be confirmed, by the unit."""
ADVICE_ROUNDS: Final = 2
TRIES_MAX: Final = {"call": 2, "test": 1, "command": 1}
"""So many calls get a check with the same `Check.key`, by the unit. A new variant (selection/variants.py) is always made."""
ROWS_MAX: Final = 4
"""So many calls end the same check for a race in reruns of a command. The verdict depends on the values of each test."""
ROWS_AFTER_ADVICE_MAX: Final = 32
"""Likewise at a site whose race is only advice so far. Another row of a table-driven test may well confirm it."""
CHEAP_RUNS_MAX: Final = 2
"""A check that takes more runs counts as two tries."""
_OF_ONE_TEST: Final = frozenset(
    {
        Reason.CONCURRENT,
        Reason.DIFFERENT,
        Reason.EFFECTS,
        Reason.FLAKY,
        Reason.MADE_UP,
        Reason.SHARED_LOOP,
        Reason.UNREACHED,
        Reason.WRAPPER_ERROR,
        BOUND,
        UNFIT,
    }
)
"""If a check is abandoned for one of these reasons, another test may well finish it. A call that hangs would hang again."""


def examine(call: ExaminedCall) -> Trial[bool]:
    """Add the findings of a call to its suite. Return whether the call could be examined."""
    if not (yield from control(call)):
        return False
    sites = {each.site for each in call.first_requests()}
    call.suite.in_progress.update(sites)
    for check in checks_of(call):
        yield from make(call, check)
    call.suite.in_progress.subtract(sites)
    return True


def control(call: ExaminedCall) -> Trial[bool]:
    """Run a call twice without a disturbance. Return whether it has taken its original path to its original ending.

    One run is enough if other calls have left nothing to check.
    """
    coverage, original = call.suite.coverage, call.subject.original
    try:
        usual = yield from call.run(USUAL, 0)
        original = usual.requests if original is None else _without_cached(original, usual.requests)
        if path_of(usual.requests) != path_of(original):
            raise Abandoned(Reason.DIFFERENT)
        if call.subject.ending is not None and not usual.result.ends_like(call.subject.ending):
            raise Abandoned(Reason.ENDING)
        is_known = all(coverage.has_examined(each.site) for each in original)
        # The second run shows which values are random. Reruns of whole tests always have it.
        if not is_known or call.subject.unit != "call" or any(checks_of(call)):
            yield from call.run(USUAL, 1)
    except Abandoned as reason:
        coverage.skip((each.site for each in original or ()), str(reason))
        return False
    call.suite.note_examined(usual.requests, call.subject.unit)
    return True


def _without_cached(original: Sequence[Request], repeated: Sequence[Request]) -> Sequence[Request]:
    """Leave out the descriptions that a repeat omits. A library such as Dynamoose describes a table only at its first use."""
    sites = {each.site for each in repeated}
    # If nothing would be left, keep all, so that a repeat without any request does not count as the same path.
    return [each for each in original if each.site in sites or not _only_describes(each)] or original


def _only_describes(request: Request) -> bool:
    """Whether a request neither changes anything nor touches items, as DescribeTable does."""
    row = row_of(request.operation)
    return row.effect is OperationEffect.NONE and row.traits is Trait.NONE


def checks_of(call: ExaminedCall) -> Iterator[Check]:
    """Yield the checks that are still open when their turn comes."""
    for rule in RULES:
        try:
            yield from (each for each in rule.checks(call) if is_open(call, each))
        except Exception as error:  # noqa: BLE001  # a bug in one rule must not stop the others
            call.suite.coverage.errors.add(f"{rule.checks.__module__} in {call.subject.entry}: {error!r}")


def is_open(call: ExaminedCall, check: Check) -> bool:
    """Whether the user wants a check, its site has no confirmed finding of its kind, and other calls leave it a try."""
    is_wanted = check.kind in call.subject.kinds and check.kind not in check.request.sender.accepted
    if not is_wanted or call.suite.is_proven(check.kind, check.request.site):
        return False
    if check.kind == RACE and call.subject.unit == "command" and _needs_more_rows(call, check):
        return True
    return call.suite.tried[check.key] < TRIES_MAX[call.subject.unit] or is_new_variant(call, check)


def _needs_more_rows(call: ExaminedCall, check: Check) -> bool:
    """Checks in progress do not count. Tests in sandboxes share their executions, so all their rows get the check at once."""
    has_advice = any(each.kind == RACE for each in call.suite.findings([check.request.site]))
    return call.suite.ended[variant_of(call, check)] < (ROWS_AFTER_ADVICE_MAX if has_advice else ROWS_MAX)


def make(call: ExaminedCall, check: Check) -> Trial[None]:
    """Make one check, and add its finding to the suite. A call makes one check at a time."""
    suite, label, variant = call.suite, label_of(check), variant_of(call, check)
    # They are counted first, so that a test that runs at the same time takes another check.
    suite.count_tries(check.key, 1)
    suite.count_variant(variant, 1)
    runs_before, sites = call.runs, _sites_of(call, check)
    try:
        if verdict := (yield from _proven(call, check)):
            if check.kind == RACE:
                verdict = yield from with_lost_element(call, _graded_by_locks(call, check, verdict))
                verdict = yield from with_lost_data(call, verdict, _checks_for_lost_data(call))
            suite.add(verdict.request.site, (yield from _finding(call, check.kind, verdict)))
            suite.note_checked([verdict.request.site])
        suite.note_checked(sites)
        # An expensive check counts as a second try.
        suite.count_tries(check.key, call.runs - runs_before > CHEAP_RUNS_MAX)
        suite.coverage.kinds.add(str(check.kind))
        suite.turns.finish(label, variant.question)
        # The site has a confirmed finding, so its other unfinished checks of this kind no longer matter.
        if suite.is_proven(check.kind, check.request.site):
            suite.coverage.unfinished.pop(label, None)
    except Abandoned as reason:
        # If another test may finish the check, the variant counts as new again.
        if str(reason) in _OF_ONE_TEST:
            suite.count_variant(variant, -1)
        elif str(reason) != UNFIT:
            suite.ended[variant] = ROWS_AFTER_ADVICE_MAX  # further rows would end likewise
        # An unfit check does not apply to this test's items. No test shows that its situation can occur, so the summary
        # does not list it as unfinished.
        if str(reason) == UNFIT:
            suite.turns.finish(label, variant.question)
        else:
            suite.turns.leave_unfinished(label, variant.question, str(reason))
            suite.abandoned[str(reason)].update(sites)
    except Exception as error:  # noqa: BLE001  # a bug in one rule must not stop the others
        suite.coverage.errors.add(f"{label}: {error!r}")
        suite.abandoned[Reason.ERROR].update(sites)
    finally:
        call.round = 0
        suite.ended[variant] += 1


def _checks_for_lost_data(call: ExaminedCall) -> Iterator[Check]:
    """Yield the races in which B stores other data than A. A real second call comes first."""
    yield from race_with_value.checks(call)
    yield from element_checks(call)
    yield from race_with_edit.checks(call)


def _finding(call: ExaminedCall, kind: str, verdict: Verdict) -> Trial[Finding]:
    explanation = KINDS[kind]
    if fix := (yield from fitting_fix(call, kind, verdict)):
        explanation = explanation._replace(fix=fix)
    return with_closing_facts(call, verdict.request, finding_of(call, kind, explanation, verdict))


def _sites_of(call: ExaminedCall, check: Check) -> set[Site]:
    """Return the sites that a check examines. A race is named after its write, but begins at a read."""
    earlier = call.usual.before(check.request.address) if check.kind == RACE and call.runs else []
    return {check.request.site, *(each.site for each in earlier if each.is_read)}


def _graded_by_locks(call: ExaminedCall, check: Check, verdict: Verdict) -> Verdict:
    """Lower a race to advice if a second caller in production might have waited for a lock that B has not taken."""
    # `protect` says whether every test holds a lock item in DynamoDB during the write of a site.
    locks, sites = call.suite.held_locks, {check.request.site, verdict.request.site}
    names = [locks.deciding_name(site) for site in sites if locks.protect(site)]
    if verdict.confirmed and names:
        verdict = verdict.doubted(HOLDS_LOCK_ITEM)
        return verdict.doubted(hints.lowered_by(min(names), "a lock")) if all(names) else verdict
    # The second compared run is the raced one. A B that it only simulates by requests takes no lock outside
    # DynamoDB. `may_hold_lock` says that A has used a socket, another database or a file lock before its write.
    has_real_b = verdict.compared is not None and not verdict.compared[1].simulates_b
    if has_real_b or not (verdict.confirmed and verdict.request.sender.may_hold_lock):
        return verdict
    return attrs.evolve(verdict, text=f"{verdict.text}. {MAY_HOLD_LOCK}", confirmed=False)


def _judged(call: ExaminedCall, check: Check) -> Experiment:
    """Return the verdict of one round."""
    verdict = yield from check.experiment()
    if verdict is None:
        return None
    # The first compared run, or else the usual run, shows the expected outcome. If it has crashed, the verdict is advice.
    return verdict.graded_by_references(verdict.compared[0] if verdict.compared else call.usual)


def _is_accepted(kind: str, verdict: Verdict) -> bool:
    """Whether a comment `chaos: accept` covers the kind at any request that the verdict names."""
    requests = verdict.request, verdict.origin, verdict.last_read, verdict.first_write
    return any(kind in request.sender.accepted for request in requests if request)


def _proven(call: ExaminedCall, check: Check) -> Experiment:
    """Return the weakest verdict of several rounds, if each round has one and the suite does not know it yet."""
    first_verdict = yield from _judged(call, check)
    if first_verdict is None or _is_accepted(check.kind, first_verdict):
        return None
    known_findings = [
        each for each in call.suite.findings([first_verdict.request.site]) if each.kind == check.kind
    ]
    if any(each.strength >= first_verdict.strength for each in known_findings):
        return None
    verdicts = []
    # The first round is judged again at the end, since the later rounds may show more values to be random.
    for round_number in (
        *range(1, ROUNDS[call.subject.unit] if first_verdict.confirmed else ADVICE_ROUNDS),
        0,
    ):
        call.round = round_number
        verdict = yield from _judged(call, check)
        if verdict is None or verdict.request.site != first_verdict.request.site:
            return None
        verdicts.append(verdict)
    # Among equally weak verdicts, `min` takes the first, which is the second judgment of round 0.
    return min((*reversed(verdicts), first_verdict), key=lambda each: each.strength)
