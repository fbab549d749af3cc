"""A loop that stops early is confirmed only if its range is likely to fill a page, and if the code has never taken the cursor."""

import pytest

from trinamo.access.schemas import TableSchema
from trinamo.bugs.chaos.experiments import ExaminedCall, Subject, Verdict
from trinamo.bugs.chaos.pages.growth import graded_by_growth
from trinamo.bugs.chaos.pages.remainders import graded_by_use
from trinamo.bugs.chaos.records.plans import USUAL, Plan
from trinamo.bugs.chaos.records.runs import Run
from trinamo.bugs.chaos.suite import Suite
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.model.requests.operations import service_of
from trinamo.server.layers.callers import read_sender
from trinamo.server.repeats.orders import TAKEN_MAX, ending_of
from trinamo.server.repeats.performer import request_of

HERE, ELSEWHERE = "at=feed.js:3&at=feed.js:9", "at=feed.js:3&at=feed.js:20"


def request(operation, **parameters):
    parameters["TableName"] = "posts"
    sent = ApiRequest(operation, service_of(operation), parameters, "000000000000", "us-east-1")
    made = request_of(sent, read_sender(HERE.encode(), None))
    made.schema = TableSchema(("id",), {}, {"id": "S"}, True, frozenset(), 0.0)
    return made


@pytest.mark.parametrize(
    ("size", "is_added", "parameters", "has_cursor", "is_confirmed"),
    [
        (105, True, {}, False, True),
        (104, True, {}, False, False),  # 10,082 items fill the page
        (5_000, False, {}, False, False),
        (20, True, {"Limit": 500}, False, True),
        (20, False, {}, True, True),
        (20, False, {"Limit": 500}, True, False),
    ],
)
def test_a_range_must_be_likely_to_fill_a_page(size, is_added, parameters, has_cursor, is_confirmed):
    item, suite = {"id": {"S": "i" * (size - 2)}}, Suite()
    suite.observe([request("PutItem", Item=item)] * is_added)
    read = request("Scan", **parameters)
    read.answer = {"Items": [item], "LastEvaluatedKey": item if has_cursor else None}
    call = ExaminedCall(suite, Subject("test", "feed", []))
    assert graded_by_growth(call, Verdict(read, "unread")).confirmed == is_confirmed


@pytest.mark.parametrize(
    ("taken", "is_confirmed"),
    [
        ([], True),
        ([{"operation": "Scan", "caller": ELSEWHERE}], True),
        ([{"operation": "Query", "caller": HERE}], True),
        ([{"operation": "Scan", "caller": f"run=7&{HERE}"}], False),
        ([{"operation": "Scan", "caller": ELSEWHERE}] * TAKEN_MAX, False),
        (None, False),
    ],
)
def test_an_adapter_must_report_that_the_cursor_was_not_taken(taken, is_confirmed):
    assert is_still_confirmed({"value": [], "taken": taken}, {"value": []}) == is_confirmed


@pytest.mark.parametrize(
    ("watched", "is_confirmed"),
    [
        ({"value": [], "taken": []}, True),
        ({"value": [], "taken": [{"operation": "Scan", "caller": HERE}]}, False),
        ({"error": "TypeError", "taken": []}, False),
    ],
)
def test_a_run_with_watched_responses_counts_only_if_it_ends_alike(watched, is_confirmed):
    assert is_still_confirmed({"value": []}, watched) == is_confirmed


def is_still_confirmed(ending, watched_ending):
    read, call = request("Scan"), ExaminedCall(Suite(), Subject("test", "feed", []))
    for plan, each in (USUAL, ending), (Plan(is_watched=True), watched_ending):
        call.add(plan, Run([read], {"A": ending_of(each)}))
    with pytest.raises(StopIteration) as end:
        next(graded_by_use(call, Verdict(read, "unread"), USUAL, read, "the cursor"))
    return end.value.value.confirmed


@pytest.mark.parametrize("taken", ["Scan", ["Scan"], [{"operation": "Scan"}]])
def test_a_malformed_report_is_rejected(taken):
    with pytest.raises(BadControlRequest, match="taken"):
        ending_of({"taken": taken})
