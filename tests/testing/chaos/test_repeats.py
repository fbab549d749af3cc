"""The parts of a repeated call that need no cluster: snapshots of objects, arguments and outcomes."""

from collections import deque
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path
from unittest.mock import Mock

import pytest

from trinamo.testing.callers.stacks import ProjectSources
from trinamo.testing.chaos_adapter.calls.arguments import as_json, edited
from trinamo.testing.chaos_adapter.calls.outcomes import result_of, result_of_error
from trinamo.testing.side_effects.objects import Snapshot


@dataclass(slots=True)
class Basket:
    owner: str
    lines: deque


def test_a_snapshot_restores_instances_closures_and_mocks_in_place():
    basket, mock, total = Basket("ann", deque([{"n": 1}])), Mock(side_effect=[1, 2]), 0

    def add():
        nonlocal total
        total += mock()
        basket.owner, basket.lines[0]["n"] = "bob", 2
        basket.lines.append({})

    snapshot = Snapshot.of([add], lambda module: module == __name__)
    add()
    snapshot.restore()
    assert (basket, total, mock.call_count) == (Basket("ann", deque([{"n": 1}])), 0, 0)
    assert mock() == 1


def test_changed_arguments_keep_their_types_and_their_other_objects():
    client = object()
    given = {"lines": ({"price": Decimal("1.5"), "by": client},), "tags": {"a"}}
    assert as_json(given) == {"lines": [{"price": 1.5, "by": None}], "tags": ["a"]}
    longer = edited(given, ["lines"], [{"price": 0.1, "by": None}] * 2)
    assert longer["lines"] == ({"price": Decimal("0.1"), "by": client},) * 2
    assert edited(given, ["tags", 0], "b")["tags"] == {"b"}
    assert (len(given["lines"]), given["tags"]) == (1, {"a"})


def test_an_error_is_a_crash_unless_the_project_raises_it():
    with pytest.raises(KeyError) as missing:
        {}["Item"]
    with pytest.raises(KeyError) as deliberate:
        raise KeyError("Item")
    sources = ProjectSources(Path(), [])
    assert [result_of_error(each.value, sources).is_crash for each in (missing, deliberate)] == [True, False]


def test_a_result_with_only_private_attributes_shows_its_data():
    class Receipt:
        def __init__(self):
            self._fields, self._client = {"total": 5}, object()

    assert result_of(Receipt()).value == {"_fields": {"total": 5}}
