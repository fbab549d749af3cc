"""The plans that the sweep tries, and the failure that the search reports. Runs are made up, so these tests are fast."""

import pytest

from trinamo.testing import SimulationStopped
from trinamo.testing.simulation.exploration.search import Search
from trinamo.testing.simulation.exploration.shrinking import shrink
from trinamo.testing.simulation.exploration.sweep import sweep
from trinamo.testing.simulation.options import read_options
from trinamo.testing.simulation.plans import FaultKind, RunPlan, read_replay
from trinamo.testing.simulation.records import Attempt, RunRecord


def record_of(plan, operations, callers=("A",), **fields):
    """Caller A sends the requests."""
    body = b'{"TableName": "items"}'
    attempts = [
        Attempt("A", operation, body, "us-east-1", (), number=number, may_be_disturbed=True, status=200)
        for number, operation in enumerate(operations, 1)
    ]
    return RunRecord(plan, list(callers), attempts, **fields)


def swept(kind, operations, **fields):
    plans = []

    def run(plan):
        plans.append(str(plan))
        return record_of(plan, operations, **fields)

    sweep(record_of(RunPlan(), operations, **fields), [kind], run)
    return plans


def test_the_sweep_also_starts_the_callers_a_second_apart():
    plans = swept(FaultKind.DROP_REPLY, ["PutItem"], callers="AB")
    assert plans == ["B:late1000", "A1:drop_reply", "A1:drop_reply,B:late1000"]


def test_the_sweep_disturbs_the_first_and_the_last_poll():
    assert swept(FaultKind.HOLD, ["GetItem"] * 4) == ["A1:hold1", "A4:hold1"]


def test_the_sweep_holds_a_request_longer_while_other_callers_overtake_it():
    assert swept(FaultKind.HOLD, ["PutItem"], was_overtaken=True) == [
        "A1:hold1",
        "A1:hold2",
        "A1:hold3",
        "A1:hold",
    ]


def test_shrinking_does_not_change_to_another_failure():
    def run(plan):
        return record_of(plan, [], error=KeyError() if len(plan.faults) < 2 else AssertionError())

    failed = run(read_replay("A1:hold,B1:kill,seed3").plan)
    assert str(shrink(failed, run, ()).plan) == "A1:hold,B1:kill"


def search(run):
    return Search(run, read_options((), None, ["lost_answer"], None, 1, 40), "test", "").search(None)


def test_random_runs_follow_the_sweep_by_default():
    summary = search(lambda choices: record_of(RunPlan(seed=choices.seed), ["PutItem"]))
    assert summary.startswith("passed 54 runs: one fault at each request, and 50 random runs")


def test_a_failure_that_does_not_repeat_is_not_reported_as_a_bug():
    errors = [AssertionError()]

    def run(choices):
        if fault := choices.fault("A", 1, list(FaultKind)):
            return record_of(RunPlan((fault,)), ["PutItem"], error=errors.pop() if errors else None)
        return record_of(RunPlan(), ["PutItem"])

    with pytest.raises(SimulationStopped, match="two runs of A1:lost_answer differ"):
        search(run)
