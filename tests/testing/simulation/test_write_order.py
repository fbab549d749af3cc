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
