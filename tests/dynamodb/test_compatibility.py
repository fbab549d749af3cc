"""docs/reference/differences.md says that no operation is missing."""

import re
from pathlib import Path

from dynamodb.support.compatibility import every_operation
from trinamo.gateway.operations.registry import OPERATIONS

PAGE = (Path(__file__).resolve().parents[2] / "docs/reference/differences.md").read_text()


def test_the_operations_with_restrictions_exist() -> None:
    table = PAGE.split("| Operations |", 1)[1].split("\n\n", 1)[0]
    listed = {name for row in table.splitlines() for name in re.findall(r"`(\w+)`", row.split("|")[1])}
    assert set() < listed < set(OPERATIONS)


def test_the_operations_here_are_those_of_dynamodb() -> None:
    assert set(OPERATIONS) == set(every_operation())
