"""A check that cannot fail proves nothing: each planted bug causes the failure that it states."""

import attrs
import pytest

from sim.planted import PLANTED
from sim.planted.bug import DoesNotFit
from sim.planted.scenarios import Directed

each_bug = pytest.mark.parametrize("bug", PLANTED.values(), ids=PLANTED)
SIMULATED = [name for name, bug in PLANTED.items() if not isinstance(bug.scenario, Directed)]


@each_bug
def test_a_planted_bug_fits_the_code_and_its_scenario(bug):
    with bug.planted():
        bug.scenario.check_fit()


@pytest.mark.soak_cases(*SIMULATED)
@pytest.mark.slow
@each_bug
def test_a_planted_bug_is_found_for_its_own_reason(bug):
    bug.find()


VOTES_TWICE = PLANTED["a node votes twice in a term"]


@pytest.mark.parametrize(
    ("changes", "complaint"),
    [
        ({"old": "member.ballot"}, "0 times"),
        ({"old": "member.vote"}, r"[2-9] times"),
        ({"new": "member.ballot or"}, "does not use ballot"),
        ({"new": "ballot or"}, "does not use ballot"),
        ({"scenario": Directed("raft.test_core", "test_that_was_removed")}, "has no test_that_was_removed"),
        ({"scenario": attrs.evolve(VOTES_TWICE.scenario, arguments={"term": 1})}, "other parameters"),
    ],
)
def test_a_bug_that_no_longer_fits_is_rejected(changes, complaint):
    with pytest.raises(DoesNotFit, match=complaint):
        test_a_planted_bug_fits_the_code_and_its_scenario(attrs.evolve(VOTES_TWICE, **changes))


@pytest.mark.parametrize(
    ("changes", "complaint"),
    [
        ({"new": "member.vote_withheld() or", "reason": "."}, "the planted code crashed: .*TypeError"),
        ({"reason": "is not linearizable"}, "no run failed with .*\nassert "),
        ({"new": VOTES_TWICE.old}, "no run failed with .*\npassed"),
    ],
    ids=["crash", "other failure", "no failure"],
)
def test_a_bug_is_not_found_unless_it_causes_its_failure(changes, complaint):
    with pytest.raises(AssertionError, match=complaint):
        attrs.evolve(VOTES_TWICE, **changes).find()


@pytest.mark.slow
def test_a_crash_that_a_worker_only_logs_does_not_count():
    bug = PLANTED["recovery aborts a committed transaction"]
    broken = attrs.evolve(bug, new="transaction)", reason=".")
    with pytest.raises(AssertionError, match=r"the planted code crashed: .*TypeError"):
        broken.find()
