"""`trinamo explain` prints what reports point to, and no message points to a file that an installation lacks."""

import pytest

from cli.calls import error_of, output_of, run_in_process
from project.sources import ROOT
from trinamo.advice.findings import Rule
from trinamo.chaos.rules import KINDS


def explained(topic):
    return "\n".join(output_of("explain", topic))


def test_every_rule_of_chaos_and_the_adviser_is_explained():
    assert {*KINDS, *(rule.id for rule in Rule), "transact.py", "transact.mjs"} == set(output_of("explain"))
    race = explained("race")
    assert race.startswith(f"# race\n\n{KINDS['race'].why}")
    assert "def reserve(" in race
    assert "def book_room(" in race  # in the last subsection
    assert "trinamo explain race" in explained("read-then-write")
    assert "trinamo explain transact.py" in race
    assert "replica_lag" not in race
    assert "1,000 write units" in explained("hot-key")


def test_an_alias_prints_each_rule_that_it_stands_for():
    assert explained("fail_after") == explained("lost-answer") == explained("lost_answer")
    assert explained("unprocessed") == f"{explained('unprocessed_items')}\n\n{explained('unprocessed_keys')}"
    assert explained("hot_key") == explained("hot-key")


@pytest.mark.parametrize(
    ("topic", "suffix"), [("transact", "py"), ("transact.py", "py"), ("transact.mjs", "mjs")]
)
def test_the_output_for_a_helper_is_its_file(topic, suffix):
    saved = run_in_process("explain", topic).stdout.splitlines()
    assert saved == (ROOT / f"docs/recipes/transact.{suffix}").read_text().splitlines()


def test_an_unknown_topic_gets_a_suggestion():
    assert error_of("explain", "stale_read", status=2).endswith("Did you mean 'stale_reads'?\n")
    assert error_of("explain", "zzz", status=2).endswith("'trinamo explain' lists them.\n")
