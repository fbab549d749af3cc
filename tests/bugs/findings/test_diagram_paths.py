"""The diagram of a race splits no path in the middle of a word."""

import pytest

from trinamo.bugs.findings.model import Location, Step
from trinamo.bugs.findings.text import _side_by_side


@pytest.mark.parametrize(
    ("path", "shown"),
    [
        ("src/main/java/com/example/library/loans/LoanService.java", "PutItem at LoanService.java:71"),
        ("library/loans.py", "PutItem at library/loans.py:71"),
    ],
)
def test_a_path_that_is_too_long_for_its_column_becomes_the_name_of_its_file(path, shown):
    step = Step(caller="A", text="PutItem writes the loan", location=Location(path, 71))
    assert shown in "\n".join(_side_by_side([step]))
