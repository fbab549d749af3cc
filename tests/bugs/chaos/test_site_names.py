"""Sites that share their first and last line are counted apart, and get short names."""

from trinamo.bugs.chaos.coverage import Coverage, name_of
from trinamo.bugs.chaos.records.runs import Site
from trinamo.bugs.findings.model import Location

ENDS = "GetItem at db.py:1, called from web.py:9"


def site(*between):
    lines = (Location("(my shop)/app.py", each) for each in between)
    return Site((Location("db.py", 1), *lines, Location("web.py", 9)), "GetItem")


def listed(coverage):
    return [each.strip() for each in coverage.lines() if ENDS in each]


def test_a_site_is_listed_although_another_with_the_same_ends_was_examined():
    worker, coverage = Coverage(), Coverage()
    worker.note_examined([site(2, 30, 4)], "call")
    coverage.expect([site(2, 30, 4), site(2, 31, 4)])
    coverage.merge(worker.tree())
    coverage.unfinished[f"race for {name_of(site(2, 30, 4))}"] = "budget"
    assert not coverage.has_examined(site(2, 31, 4))
    assert listed(coverage) == [
        f"{ENDS} (via (my shop)/app.py:31)",
        f"race for {ENDS} (via (my shop)/app.py:30)",
    ]


def test_a_site_with_ends_of_its_own_shows_no_other_line():
    coverage = Coverage()
    coverage.expect([site(2, 3), site(2, 2, 2, 3)])
    assert listed(coverage) == [ENDS]


def test_short_names_differ_where_no_single_line_does():
    coverage = Coverage()
    coverage.expect([site(), site(2), site(2, 4), site(2, 5), site(3, 4), site(3, 5)])
    assert len(set(listed(coverage))) == 6
