"""Reads which behaviors a run asks for, and which of them a test is exempt from.

`--dynamodb-chaos-only=race,stale_reads` limits a run to these behaviors. A test with the marker
`dynamodb_chaos(accept=["short_pages"])` *accepts* that behavior, so chaos does not try it there. `exempt=True` accepts all.
"""

from collections.abc import Iterable
from typing import Any, Final

import pytest

from trinamo.bugs.chaos import rules
from trinamo.bugs.findings.names import event_names
from trinamo.faults.behaviors import RequestBehavior

KINDS: Final = tuple(dict.fromkeys([*map(str, RequestBehavior), *rules.KINDS]))
"""All names that the option and the marker take: the behaviors of AWS, followed by the engine's other kinds of bugs."""

NOTE: Final = "dynamodb_chaos"
"""The name of the mark, and the attribute of a report that says what chaos did to its test."""


def read_only_option(given: str | None) -> tuple[list[str], int | None]:
    """Parse `--dynamodb-chaos-only`. Return its behaviors, and the NUMBER of the form NAME:NUMBER (`repeating/numbered.py`)."""
    if given is None:
        return list(KINDS), None
    names, colon, number = given.partition(":")
    behaviours = _behaviours(names.split(","), "--dynamodb-chaos-only")
    # NAME:NUMBER disturbs one request of the ordinary run. Only a behavior of AWS can do that, and not a kind such as a race.
    can_be_numbered = len(behaviours) == 1 and behaviours[0] in list(RequestBehavior)
    if colon and not (number.isdecimal() and can_be_numbered):
        raise pytest.UsageError(f"--dynamodb-chaos-only takes names, or one NAME:NUMBER, not {given!r}")
    return behaviours, int(number) if colon else None


def read_budget(config: pytest.Config) -> float | None:
    """Return the seconds of `--dynamodb-chaos-budget`."""
    seconds: float | None = config.getoption("--dynamodb-chaos-budget")
    if seconds is not None and not seconds >= 0:  # also NaN
        raise pytest.UsageError(
            f"--dynamodb-chaos-budget takes a number of seconds of at least 0, not {seconds:g}"
        )
    return seconds


def accepted_kinds(item: pytest.Item) -> set[str]:
    """Return the behaviors from which a test is exempt, by its marks and those of its class and module."""
    found: set[str] = set()
    for mark in item.iter_markers(NOTE):
        accept = mark.kwargs.get("accept", ())
        if (
            mark.args
            or not mark.kwargs
            or mark.kwargs.keys() - {"accept", "exempt", "allow_effects"}
            or not isinstance(accept, Iterable)
            or not isinstance(mark.kwargs.get("allow_effects", False), bool)
        ):
            raise pytest.UsageError(
                f'{item.nodeid}: the marker {NOTE} takes accept=["short_pages"], exempt=True or allow_effects=True'
            )
        names = KINDS if mark.kwargs.get("exempt") else [accept] if isinstance(accept, str) else accept
        found.update(_behaviours(names, f"{item.nodeid}: the marker {NOTE}"))
    return found


def is_exempt(item: pytest.Item) -> bool:
    return any(mark.kwargs.get("exempt") for mark in item.iter_markers(NOTE))


def _behaviours(names: Iterable[Any], origin: str) -> list[str]:
    """Return the named behaviors in the order of `KINDS`. `origin` names the option or the marker, for the error message."""
    # `event_names` expands an alias, which may stand for several behaviors.
    given = [each for name in names for each in event_names(str(name).strip())]
    for name in given:
        if name not in KINDS:
            raise pytest.UsageError(
                f"{origin}: {name!r} is not a behavior; the behaviors are {', '.join(KINDS)}"
            )
    return [each for each in KINDS if each in given]
