"""The server lists the mocked requests of tests that did not offer them."""

import pytest

from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.sources.sources import Sources
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.repeats.mocked.sites import MockedSites
from trinamo.server.repeats.mocked.suite import MockedSuite
from trinamo.server.repeats.subjects import with_sources


@pytest.fixture
def sites(tmp_path):
    return MockedSites(lambda sender: with_sources(sender, Sources(tmp_path)))


def test_only_a_wanted_test_without_an_offer_has_its_sites_listed(sites):
    reports = {"skipped": "Query", "offered": "Scan", "unwanted": "PutItem", "partiql": "ExecuteStatement"}
    for test, operation in reports.items():
        sites.take_report({"test": test, "requests": [{"operation": operation, "caller": "at=src/a.js:3"}]})
    assert sites.tests == {"skipped", "offered", "unwanted"}
    suite = MockedSuite(Suite())
    suite.tests.add("offered")
    sites.list_missing(suite, lambda test: "" if test == "unwanted" else "effects")
    assert suite.coverage.skipped == {
        "Query at src/a.js:3": "effects",
        "ExecuteStatement at src/a.js:3": "mocked operation",
    }


@pytest.mark.parametrize("given", [1, {"operation": "Query"}, {"operation": "Fly", "caller": ""}])
def test_a_malformed_request_is_rejected(sites, given):
    with pytest.raises(BadControlRequest, match="needs a caller and an operation"):
        sites.take_report({"test": "a", "requests": [given]})


def test_a_mocked_method_is_listed_and_needs_no_execution(sites):
    request = {"operation": "Query", "caller": "at=src/a.js:3", "is_method": True}
    sites.take_report({"test": "a", "requests": [request]})
    suite = MockedSuite(Suite())
    sites.list_missing(suite, lambda _: "unreached")
    assert (sites.tests, suite.coverage.skipped) == (set(), {"Query at src/a.js:3": "mocked method"})
