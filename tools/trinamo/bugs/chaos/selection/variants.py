"""Tells apart the checks that have the same `Check.key`. A check in one call does not stand in for the same check in a different call.

Example: `report(mode)` reads one page. It returns the first item in one mode, and stores a sum in the other. Both calls open the
check for an unread page at the same site, but only the second one can fail it.
"""

from collections.abc import Hashable, Iterable, Iterator
from typing import NamedTuple

from trinamo.bugs.chaos.coverage import name_of
from trinamo.bugs.chaos.experiments import Check, ExaminedCall
from trinamo.bugs.chaos.records.runs import path_of
from trinamo.bugs.chaos.selection.forms import form_of
from trinamo.bugs.chaos.selection.turns import BOUND


class Variant(NamedTuple):
    """What a check asks, and what its call can answer. `Suite.variants` counts the checks that were made for each."""

    question: Hashable
    """What is checked. It stays in the summary until any call has finished it."""
    means: Hashable
    """What the call is able to check. A call with side effects gets no made-up input, and a rerun of a whole test shows
    no result. So a call without these limits makes the same check again."""


def variant_of(call: ExaminedCall, check: Check) -> Variant:
    subject = call.subject
    # `call.usual` exists only once the call has a run. `subject.original` has the call's requests in the ordinary run.
    has_failed = bool(call.runs) and call.usual.result.failed
    question = check.key, form_of(check.request), path_of(subject.original or ()), has_failed
    return Variant(question, (subject.has_effects, call.knows_results))


def is_new_variant(call: ExaminedCall, check: Check) -> bool:
    return not call.suite.variants[variant_of(call, check)]


def label_of(check: Check) -> str:
    """Return how the summary names a check."""
    return f"{check.kind} for {name_of(check.request.site)}"


def first_new(call: ExaminedCall, checks: Iterable[Check], count: int) -> Iterator[Check]:
    """Yield at most `count` checks that no call has made.

    The others stay listed in the summary until a later call makes them.
    """
    for check in checks:
        # A check is wanted if the user has selected its kind, and no comment `chaos: accept` covers it. It is
        # needless once its site has a confirmed finding of that kind.
        is_wanted = check.kind in call.subject.kinds and check.kind not in check.request.sender.accepted
        is_proven = call.suite.is_proven(check.kind, check.request.site)
        if is_wanted and not is_proven and is_new_variant(call, check):
            if count:
                yield check
                # The consumer has now made the check. If its variant is still new, it was not finished, and does not count.
                count -= not is_new_variant(call, check)
            else:
                call.suite.turns.leave_unfinished(label_of(check), variant_of(call, check).question, BOUND)
