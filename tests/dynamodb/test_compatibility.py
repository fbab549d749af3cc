"""docs/compatibility.md is up to date."""

from pathlib import Path

from dynamodb.support.compatibility import every_operation, page
from trinamo.gateway.operations.registry import OPERATIONS

PAGE = (Path(__file__).resolve().parents[2] / "docs/compatibility.md").read_text()


def test_the_page_is_the_one_that_the_program_writes() -> None:
    assert page() == PAGE


def test_the_operations_here_are_those_of_dynamodb() -> None:
    """The page says that none is missing."""
    assert set(OPERATIONS) == set(every_operation())
