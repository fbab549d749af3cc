"""Under `trinamo run --chaos`, the order of a table-driven test's rows does not decide the level of a race."""

import pytest

from cli.run.test_chaos import Project, reported

pytestmark = pytest.mark.slow

SHOP = """
from adapter import item, send, values

def pour(liters):
    key = item(pk="tank", sk="1")
    left = int(send("GetItem", Key=key, ConsistentRead=True)["Item"]["liters"]["N"])
    if left < liters:
        raise ValueError("the tank is too empty")
    send("UpdateItem", Key=key, UpdateExpression="SET liters = :rest", {condition})
"""
SUITE = """
import functools

import shop
from adapter import item, main, send

def row(liters):
    send("PutItem", Item=item(pk="tank", sk="1", liters=60))
    shop.pour(liters)

main({{f"test_{{number}}": functools.partial(row, liters) for number, liters in enumerate({rows})}})
"""
BLIND = "**values(rest=left - liters)"
GUARDED = "ConditionExpression='liters = :seen', **values(rest=left - liters, seen=left)"
# Only the row 10 leaves enough for a second caller, and so shows the lost update.
ROWS = [60, 55, 50, 45, 40, 10]


@pytest.mark.parametrize(
    ("condition", "rows", "races"),
    [(BLIND, ROWS, 1), (BLIND, ROWS[::-1], 1), (BLIND, [0, 10], 1), (GUARDED, ROWS, 0)],
    ids=["last", "first", "after_no_change", "guarded"],
)
def test_any_row_can_confirm_a_race(tmp_path, condition, rows, races):
    project = Project(tmp_path)
    (tmp_path / "shop.py").write_text(SHOP.format(condition=condition))
    (tmp_path / "test_shop.py").write_text(SUITE.format(rows=rows))
    result = project.chaos(flags=["--chaos-only", "race"])
    assert (len(reported(result)), result.returncode) == (races, races), result.stderr
