"""What a run has examined, and what it has not: in two lines, or with every name and reason."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple


class Account(NamedTuple):
    """The work of chaos or of the adviser."""

    examined: str
    details: Sequence[str] = ()
    """The indented lines of the long form."""
    gaps: Sequence[str] = ()
    """What was left out, as in "2 tests". Only the short form has these and the `remarks`."""
    remarks: Sequence[str] = ()
    has_errors: bool = False
    """Whether the `details` name errors of Trinamo itself, which no summary hides."""


def long_form(accounts: Sequence[Account]) -> Iterator[str]:
    for each in accounts:
        yield from (each.examined, *each.details)


def short_form(accounts: Sequence[Account], verbose_flag: str) -> Iterator[str]:
    if any(each.has_errors for each in accounts):
        yield from long_form(accounts)
        return
    if accounts:
        yield "; ".join(each.examined for each in accounts)
    gaps = [gap for each in accounts for gap in each.gaps]
    parts = [f"did not examine {', '.join(gaps)}"] if gaps else []
    if parts := [*parts, *(remark for each in accounts for remark in each.remarks)]:
        yield f"  {'; '.join(parts)} ({verbose_flag} says which and why)"
