"""The summary lists a check until that same check has been finished."""

from contextlib import suppress

import pytest

from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Subject, Verdict
from trinamo.bugs.chaos.records.plans import USUAL
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import Abandoned, Address, Request, Run, Site
from trinamo.bugs.chaos.schedule import control, make
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.senders import Sender

PUT = Request(Address(Site((), "PutItem", "rooms")), Sender(), {}, ())


def finished():
    yield from ()


def abandoned():
    yield from ()
    raise Abandoned("timeout")


@pytest.mark.parametrize(
    ("checks", "is_listed"),
    [
        ([(abandoned, "book"), (finished, "book")], False),
        ([(abandoned, "book"), (finished, "cancel")], True),
        ([(abandoned, "book"), (abandoned, "cancel"), (finished, "cancel")], True),
    ],
)
def test_finished_check_does_not_hide_another_at_its_site(checks, is_listed):
    suite = Suite()
    for experiment, rival in checks:
        list(
            make(
                ExaminedCall(suite, Subject("test", "book", ["race"])), Check("race", PUT, experiment, rival)
            )
        )
    assert ("    race for PutItem rooms" in suite.coverage.lines()) == is_listed


@pytest.mark.parametrize("is_confirmed", [True, False])
def test_only_a_confirmed_bug_makes_the_other_checks_at_its_site_needless(is_confirmed):
    def finds():
        yield from ()
        return Verdict(PUT, "a booking was lost", is_confirmed)

    suite = Suite()
    for experiment, rival in (abandoned, "book"), (finds, "cancel"):
        call = ExaminedCall(suite, Subject("test", "book", ["race"]))
        call.add(USUAL, Run([PUT], {"A": Result()}))
        list(make(call, Check("race", PUT, experiment, rival)))
    assert [each.confirmed for each in suite.findings()] == [is_confirmed]
    assert ("    race for PutItem rooms" in suite.coverage.lines()) != is_confirmed


@pytest.mark.parametrize(
    ("original", "is_examined"),
    [(Result(1), True), (Result({"statusCode": 404}), False), (Result(error="KeyError"), False)],
)
def test_a_control_run_that_ends_differently_is_listed_and_does_not_fail_the_run(original, is_examined):
    suite = Suite()
    steps = control(ExaminedCall(suite, Subject("test", "book", [], original=[PUT], ending=original)))
    with suppress(StopIteration):
        next(steps)
        while True:
            steps.send(Run([PUT], {"A": Result(2)}))
    assert (suite.coverage.has_examined(PUT.site), suite.coverage.was_held_back) == (
        is_examined,
        not is_examined,
    )
