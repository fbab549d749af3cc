"""A suite takes back what one block has added, at a cost that does not depend on the other blocks."""

import sys

from bugs.chaos.test_unchecked_sites import PUT, check, controlled, request
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import Abandoned
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.model import Finding

SCAN = request("Scan")


def finding(title, *, confirmed):
    return Finding("race", confirmed, title, "", "")


def state_of(suite):
    return suite.coverage.tree(), +suite.tried, +suite.variants, set(suite.checked), suite.findings()


def test_a_retraction_restores_the_suite():
    call = controlled(PUT)
    suite = call.suite
    suite.coverage.kinds.add("race")
    suite.note_examined([SCAN], "test")
    suite.add(PUT.site, finding("earlier", confirmed=False))
    before = state_of(suite)
    with suite.provisionally() as retract:
        check(call)
        check(call, Abandoned(Reason.HANGS))
        suite.note_examined([SCAN, request("Query")])
        suite.add(PUT.site, finding("stronger", confirmed=True))
        suite.add(SCAN.site, finding("new", confirmed=False))
    assert suite.coverage.unfinished
    assert not suite.coverage.rerun_only
    retract()
    assert state_of(suite) == before


def test_a_retraction_keeps_what_later_blocks_have_added():
    call = controlled(PUT)
    suite = call.suite
    with suite.provisionally() as retract:
        check(call)
        suite.add(PUT.site, finding("first", confirmed=False))
    with suite.provisionally():
        check(call)
        suite.note_examined([SCAN])
        suite.add(PUT.site, finding("later", confirmed=True))
    retract()
    assert [each.title for each in suite.findings()] == ["later"]
    assert (suite.tried.total(), suite.variants.total(), suite.coverage.calls) == (1, 1, 2)
    assert suite.coverage.has_examined(SCAN.site)


def lines_of_a_block(earlier):
    """Count the lines of Python that one block and its retraction run."""
    suite, lines, previous = Suite(), [], sys.gettrace()
    suite.tried.update(range(earlier))
    suite.variants.update(range(earlier))

    def trace(*_):
        lines.append(None)
        return trace

    sys.settrace(trace)
    try:
        with suite.provisionally() as retract:
            suite.note_examined([PUT])
        retract()
    finally:
        sys.settrace(previous)
    return len(lines)


def test_a_block_does_not_visit_the_earlier_checks():
    few = lines_of_a_block(1)
    assert lines_of_a_block(1_000) < 2 * few
