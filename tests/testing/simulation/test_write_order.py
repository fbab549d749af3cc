"""The timeline lists writes in the order of their effect."""

import re
from functools import partial

import pytest

from testing.simulation.support import Runner, fails, read, table


def append(name):
    update = {
        "Key": {"id": "log"},
        "UpdateExpression": "SET seen = list_append(if_not_exists(seen, :none), :name)",
        "ExpressionAttributeValues": {":none": [], ":name": [name]},
    }
    if name == "D":
        table.meta.client.transact_write_items(TransactItems=[{"Update": {"TableName": "items", **update}}])
    else:
        table.update_item(**update)


@pytest.mark.parametrize("nodes", [1, pytest.param(3, marks=pytest.mark.slow)])
@pytest.mark.parametrize("seed", range(1, 7))
def test_concurrent_writes_appear_as_the_item_has_received_them(seed, nodes):
    order = []

    def test(sim):
        sim.together(*(partial(append, name) for name in "ABCD"))
        order[:] = read("log")["seen"]
        raise AssertionError

    report = fails(test, runner=Runner(f"seed{seed}"), nodes=nodes)
    rows = re.findall(r"\d  ([A-D]) .* (UpdateItem|TransactWriteItems|returns) ", report)
    assert [name for name, what in rows if what != "returns"] == order
    assert dict(rows) == dict.fromkeys("ABCD", "returns")


WRITES = {
    "put": lambda item: table.put_item(Item=item),
    "transaction": lambda item: table.meta.client.transact_write_items(
        TransactItems=[{"Put": {"TableName": "items", "Item": item}}]
    ),
}
READS = [
    lambda: table.get_item(Key={"id": "x"}, ConsistentRead=True),
    table.scan,
    lambda: table.meta.client.transact_get_items(
        TransactItems=[{"Get": {"TableName": "items", "Key": {"id": "x"}}}]
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [1, 3])
@pytest.mark.parametrize("write", WRITES)
def test_a_read_appears_after_the_write_that_it_saw_and_before_one_that_it_missed(write, nodes):
    def test(sim):
        table.put_item(Item={"id": "x", "state": "before"})
        sim.together(*READS, partial(WRITES[write], {"id": "x", "state": "after"}), *READS)
        raise AssertionError

    for seed in range(1, 9):
        report = fails(test, runner=Runner(f"seed{seed}"), nodes=nodes)
        earlier, later = report.split(" puts {'id': 'x', 'state': 'after'}")
        assert "reads {'id': 'x', 'state': 'after'}" not in earlier, report
        assert "reads {'id': 'x', 'state': 'before'}" not in later, report
