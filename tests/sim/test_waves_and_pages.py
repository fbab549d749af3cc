"""Some seeds send requests that arrive together, and some read in small pages."""

import pytest

from trinamo.partition.evaluation.registry import EVALUATORS
from trinamo.partition.messages.requests import Write
from trinamo.partition.reads.reads import Reads
from trinamo.selfcheck.simulator.run import RunSettings, run_seed
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.world.failpoints import FailpointPlan


def test_a_third_of_the_seeds_have_small_pages():
    plans = [FailpointPlan(str(seed)) for seed in range(300)]
    assert 70 < sum(any(map(plan.page_size, ("feed", "items", "history"))) for plan in plans) < 130


@pytest.mark.slow
def test_puts_share_messages_and_the_feed_is_read_in_pages(monkeypatch):
    monkeypatch.setattr("trinamo.selfcheck.simulator.run.WAVES_RATE", 1)
    monkeypatch.setattr("trinamo.sim.world.failpoints.SMALL_PAGES_RATE", 1)
    monkeypatch.setattr("trinamo.sim.world.failpoints.PAGE_SIZES", (1,))
    evaluate, read, writes, ends = EVALUATORS[Write], Reads.feed, [], []

    def count_writes(request, evaluation):
        writes.append(len(request.writes))
        return evaluate(request, evaluation)

    def note_end(reads, request):
        answer = read(reads, request)
        ends.append(answer.rest[1] if request.count_max > 1 else 0)
        return answer

    monkeypatch.setitem(EVALUATORS, Write, count_writes)
    monkeypatch.setattr(Reads, "feed", note_end)
    settings = RunSettings(2, nodes=3, chaos_s=3.0, faults=("heal",), workload="index")
    assert run_seed(settings, SimulatedCluster).failures == ()
    assert max(writes) > 1
    assert any(ends), "no page of the feed has ended within a log entry"
