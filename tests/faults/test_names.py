"""Faults and chaos have one name for each event, and accept each other's older names."""

import pytest

from trinamo.faults.behaviours import Behaviour
from trinamo.faults.verbs import read_verb
from trinamo.findings.names import event_names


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
    assert Behaviour(name) in event_names(alias)
