"""Finds a call that rejects what the previous call has just issued, such as a token, because its read is stale.

    token = log_in(user)        # puts a session
    authenticate(token)         # misses that session, and responds with 401

A call that only shows an item may well say that it is not there yet. So a call is checked only if its result does not
repeat the arguments that it has looked up, and a 404 is not reported. The finding is always advice.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.records.arguments import scalars
from trinamo.bugs.chaos.records.plans import (
    Once,
    Plan,
)
from trinamo.faults.behaviors import RequestBehavior, fitting


def checks(call: ExaminedCall) -> Iterator[Check]:
    usual, history = call.usual, call.subject.history
    if not call.knows_results or usual.result.failed or usual.changes:
        return
    if not history or history[-1].sender.is_test_code:
        return  # no call has just issued anything
    for read in call.first_requests()[:1]:
        is_fresh = len(read.found) == 1 and not read.items.isdisjoint(history[-1].items)
        # These are the arguments that appear in the read, such as the token.
        presented = {
            each for each in scalars(call.subject.arguments) if each in " ".join(scalars(read.parameters))
        }
        is_lookup = read.operation == "GetItem" or bool(read.accesses[0].index)
        if is_fresh and is_lookup and presented.isdisjoint(scalars(usual.result.value)):
            for kind in {RequestBehavior.STALE_READS, RequestBehavior.INDEX_LAG}.intersection(fitting(read)):
                yield Check(kind, read, partial(_examine, call, Once(read.address, kind)), "issued")


def _examine(call: ExaminedCall, lag: Once) -> Experiment:
    run = yield from call.run(Plan(lag))
    read, result = run.find(lag.address), run.result
    if read is None or read.found or not result.failed or result.is_crash or result.status == 404:
        return None
    text = (
        "the read missed the item that the previous call had just created, and the call rejected its caller"
    )
    issuer = call.subject.history[-1].sender
    return Verdict(read, text, confirmed=False, compared=(call.usual, run), origin=read, related=[issuer])


RULE: Final = Rule(checks)
