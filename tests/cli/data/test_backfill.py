"""`trinamo backfill`. The tests of the client cover concurrent writes and faults."""

import json
import sys

import pytest

from cli.calls import error_of, output_of, run_in_process
from cli.test_terminal import Terminal, shown
from trinamo.cli.main import run

RENAME = "SET quantity = if_not_exists(quantity, qty) REMOVE qty", "--filter", "attribute_exists(qty)"
ITEMS = [
    {"id": "a", "qty": 1, "state": "paid"},
    {"id": "b", "qty": 2, "quantity": 7, "state": "open"},
    {"id": "c", "quantity": 3, "state": 5},
]


@pytest.fixture(autouse=True)
def _trades(cluster):
    output_of("table", "create", "trades", "id")
    for item in ITEMS:
        output_of("item", "put", "trades", json.dumps(item))


def items():
    return sorted(map(json.loads, output_of("scan", "trades")), key=lambda item: item["id"])


def backfill(*arguments):
    return [json.loads(line) for line in output_of("backfill", "trades", *arguments)]


def test_an_attribute_is_renamed_once():
    *examples, dry = backfill(*RENAME, "--dry-run")
    assert {"key": {"id": "a"}, "old": {"qty": 1}, "new": {"quantity": 1}} in examples
    assert (dry["changed"], dry["scanned"], dry["write_units"], items()) == (2, 3, 2, ITEMS)
    assert backfill(*RENAME) == [dry | {"dry_run": False}]
    assert [(item["quantity"], "qty" in item) for item in items()] == [(1, False), (7, False), (3, False)]
    assert backfill(*RENAME)[0]["changed"] == 0


def test_the_items_that_cannot_be_changed_are_listed():
    ended = run_in_process("backfill", "trades", "SET n = qty + 1", "--filter", "attribute_not_exists(n)")
    failure, result = map(json.loads, ended.lines)
    assert (ended.status, failure["key"], result["changed"], result["failed"]) == (1, {"id": "c"}, 2, 1)
    assert ended.stderr.startswith(
        'trinamo: 1 of the items cannot be changed, such as {"id": "c"}: The provided'
    )


def test_a_filter_can_name_the_attribute_that_the_change_creates():
    assert backfill("SET amount = qty", "--filter", "qty <> amount AND qty > 0")[0]["changed"] == 2


def test_a_number_in_quotes_does_not_widen_the_filter():
    backfill("SET seen = true", "--filter", 'state <> "5" AND attribute_not_exists(seen)')
    assert [item["id"] for item in items() if "seen" in item] == ["a", "b"]


@pytest.mark.parametrize(
    ("arguments", "status", "message"),
    [
        (["trades", "SET a = 1"], 2, "needs a --filter that the changes make false"),
        (["trades"], 2, "either CHANGES"),
        (["trades", "SET a = 1", "--function", __file__], 2, "either CHANGES"),
        (["trades", *RENAME, "--attributes", "qty"], 2, "are for --function"),
        (["trades", "--function", "none.ts"], 2, "does not exist"),
        (["trades", "--function", sys.executable], 2, "must end in .ts, .js or .py"),
        (
            ["trades", "ADD qty 1", "--filter", "qty > 0"],
            2,
            "again: give a filter that the change makes false",
        ),
        (["trades", "SET id = 'x'", "--filter", "id = 'none'"], 2, "id is part of the primary key"),
        (["trades", "qty = 1", "--filter", "qty = 2"], 2, 'changes are invalid: Syntax error; token: "qty"'),
        (["trades", "", "--filter", "qty = 2"], 2, "at least one change"),
        (["trades", "SET a = 1 REMOVE a", "--filter", "qty = 2"], 2, "paths overlap"),
        (["trades", "SET a = 1e999", "--filter", "qty = 2"], 2, "overflow"),
        (["trades", "SET qty = qty * 100", "--filter", "qty = 2"], 2, "can only add and subtract"),
        (["trades", "SET a = :v", "--filter", "qty = 2"], 2, "write the value itself"),
        (["trades", "SET a = 1", "--filter", "#s = 2"], 2, "write the name itself"),
        (["trades", "SET a = 1", "--filter", "qty ="], 2, "filter is invalid"),
        (["trades", "SET a = 1", "--filter", ""], 2, "filter is invalid"),
        (["trades", "SET a = 1", "--filter", ""], 2, "can not be empty. Nothing was written"),
        (["trades", "SET a = 1", "--filter", "qty = 1e999"], 2, "filter is invalid"),
        (["trades", "REMOVE state", "--filter", "state <> paid"], 1, "put strings in quotes"),
        (["trades", *RENAME, "--rate", "0"], 2, "--rate"),
        (["trade", *RENAME], 1, "trade"),
    ],
)
def test_bad_input_gets_one_line_and_nothing_is_written(arguments, status, message):
    assert message in error_of("backfill", *arguments, status=status)
    assert items() == ITEMS


def test_a_terminal_gets_differences_and_a_sentence():
    text = shown("backfill", "trades", *RENAME, "--dry-run")
    assert '{"id": "a"}: {"qty": 1} -> {"quantity": 1}' in text
    assert text.endswith("trades: 2 of 3 items would change (4 read units, 2 write units)")


def test_a_terminal_gets_one_line_if_many_items_fail_alike(monkeypatch, capsys):
    for n in range(10):
        output_of("item", "put", "trades", json.dumps({"id": str(n)}))
    monkeypatch.setattr(sys, "stdout", terminal := Terminal())
    assert run(["backfill", "trades", "SET kind = sale", "--filter", "attribute_not_exists(kind)"]) == 1
    [line] = capsys.readouterr().err.splitlines()
    assert "13 of the items" in line
    assert line.endswith("names an attribute (sale): check its spelling, or put strings in quotes")
    assert terminal.getvalue() == ""
