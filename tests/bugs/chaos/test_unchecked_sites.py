"""A site that has checks counts as examined only if one of them was finished."""

import pytest

from trinamo.bugs.chaos.coverage import REASONS
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Subject
from trinamo.bugs.chaos.records.plans import USUAL
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import Abandoned, Address, Request, Run, Site
from trinamo.bugs.chaos.schedule import control, make
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.senders import Sender


def request(operation):
    return Request(Address(Site((), operation, "rooms")), Sender(), {}, ())


PUT = request("PutItem")


def controlled(*original):
    call = ExaminedCall(Suite(), Subject("test", "book", ["race"], original=original))
    for _ in range(2):
        call.add(USUAL, Run([PUT], {"A": Result()}))
    list(control(call))
    return call


def check(call, error=None):
    def experiment():
        yield from ()
        if error:
            raise error

    list(make(call, Check("race", PUT, experiment)))


@pytest.mark.parametrize("reason", ["budget", "timeout", "executions", "blocked", "error"])
@pytest.mark.parametrize("finishes_another", [False, True])
def test_a_site_needs_a_finished_check(reason, finishes_another):
    call = controlled(PUT)
    check(call, KeyError() if reason == "error" else Abandoned(reason))
    if finishes_another:
        check(call)
    call.suite.list_unchecked()
    coverage = call.suite.coverage
    assert coverage.has_examined(PUT.site) == finishes_another
    assert coverage.has_finished_no_check != finishes_another
    assert (f"  did not examine 1 request site: {REASONS[reason]}" in coverage.lines()) != finishes_another


def test_a_retracted_check_does_not_count():
    call = controlled(PUT)
    with call.suite.provisionally() as retract:
        check(call)
    retract()
    check(call, Abandoned("timeout"))
    call.suite.list_unchecked()
    assert not call.suite.coverage.examined


@pytest.mark.parametrize("untried", [set(), {"lost_answer"}])
def test_a_site_without_checks_is_examined_unless_a_stage_was_left_out(untried):
    suite = controlled(PUT).suite
    suite.coverage.untried = untried
    suite.list_unchecked()
    assert suite.coverage.has_examined(PUT.site) == (not untried)


@pytest.mark.parametrize(
    ("omitted", "is_examined"),
    [("DescribeTable", True), ("ListTagsOfResource", True), ("GetItem", False), ("CreateTable", False)],
)
def test_a_repeat_may_omit_only_descriptions(omitted, is_examined):
    assert controlled(request(omitted), PUT).suite.coverage.has_examined(PUT.site) == is_examined
