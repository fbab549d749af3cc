"""The summary lists a check until that same check has been finished."""

import pytest

from trinamo.chaos.experiments import Call, Check, Subject, Verdict
from trinamo.chaos.runs import Abandoned, Address, Request, Sender, Site
from trinamo.chaos.schedule import make
from trinamo.chaos.suite import Suite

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
        list(make(Call(suite, Subject("test", "book", ["race"])), Check("race", PUT, experiment, rival)))
    assert ("    race for PutItem rooms" in suite.coverage.lines()) == is_listed


@pytest.mark.parametrize("is_confirmed", [True, False])
def test_only_a_confirmed_bug_makes_the_other_checks_at_its_site_needless(is_confirmed):
    def finds():
        yield from ()
        return Verdict(PUT, "a booking was lost", is_confirmed)

    suite = Suite()
    for experiment, rival in (abandoned, "book"), (finds, "cancel"):
        list(make(Call(suite, Subject("test", "book", ["race"])), Check("race", PUT, experiment, rival)))
    assert [each.confirmed for each in suite.findings()] == [is_confirmed]
    assert ("    race for PutItem rooms" in suite.coverage.lines()) != is_confirmed
