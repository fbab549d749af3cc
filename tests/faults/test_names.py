"""Faults and chaos have one name for each event, and accept each other's older names."""

import pytest

from trinamo.bugs.chaos.rules import KINDS
from trinamo.bugs.findings.names import event_names
from trinamo.cli.main import run
from trinamo.faults.behaviors import RequestBehavior
from trinamo.faults.verbs import ALIASES, read_verb
from trinamo.testing import InvalidFault, cluster_in_thread


@pytest.mark.parametrize(
    ("alias", "name", "fields", "implied"),
    [
        ("small_pages", "short_pages", {"items": 1}, {}),
        ("fail_after", "lost_answer", {}, {}),
        ("conflict", "transaction_conflict", {}, {}),
        ("replication_lag", "replica_lag", {"lag_ms": 5}, {}),
        ("unprocessed", "unprocessed_items", {}, {"operation": "BatchWriteItem"}),
        ("unprocessed", "unprocessed_keys", {}, {"operation": "BatchGetItem"}),
    ],
)
def test_both_names_give_the_same_fault(alias, name, fields, implied):
    assert read_verb({"verb": name, **fields}) == read_verb({"verb": alias, **fields, **implied})
    assert RequestBehavior(name) in event_names(alias)


@pytest.mark.slow
def test_an_error_has_the_name_that_was_written(capsys):
    with cluster_in_thread(nodes=1, shared=True) as cluster:
        for name in (*ALIASES, *ALIASES.values()):
            field, value = ("lag_ms", 5) if name.endswith("_lag") else ("count", -1)
            with pytest.raises(InvalidFault, match=rf"\b{name} "):
                getattr(cluster.faults, name)(**{field: value})
            words = f"fault {name} --{field}={value} --endpoint={cluster.url}".replace("_", "-").split()
            assert run(words) != 0
            assert f" {name} " in capsys.readouterr().err


@pytest.mark.slow
def test_an_active_fault_has_its_documented_name():
    with cluster_in_thread(nodes=1) as cluster:
        cluster.faults.lost_answer()
        cluster.faults.fail_after()
        cluster.faults.small_pages(items=1)
        cluster.faults.conflict()
        listed = [each["verb"] for each in cluster.faults.show()]
    assert listed == ["lost_answer", "lost_answer", "short_pages", "transaction_conflict"]


def test_every_behavior_has_a_rule():
    # Otherwise --dynamodb-chaos-only would accept its name, try nothing, and report no findings.
    assert set(RequestBehavior) - set(KINDS) == set()
