"""The exports of stacks, for roles and policies."""

from collections.abc import Iterable, Iterator
from contextlib import suppress

from trinamo.templates.cloudformation.resources import exists
from trinamo.templates.cloudformation.template import Node, Template
from trinamo.templates.survey import UNREADABLE


def exports_of(stacks: Iterable[Template]) -> dict[str, list[Node]]:
    """Return the values of each export as they are written.

    An output whose condition is unknown or false counts if no other one has its export, since an importer needs one.
    The exporting stack may be deployed with other parameters.
    """
    certain: dict[str, list[Node]] = {}
    possible: dict[str, list[Node]] = {}
    disabled: dict[str, list[Node]] = {}
    for stack in stacks:
        for name, output in _exporting_outputs(stack):
            try:
                value = output["Value"]
                (certain if exists(output) else disabled).setdefault(name, []).append(value)
            except UNREADABLE:
                with suppress(*UNREADABLE):
                    possible.setdefault(name, []).append(output["Value"])
    return disabled | possible | certain


def evaluated(exports: dict[str, list[Node]]) -> dict[str, list[str]]:
    """Return the values of each export, without those that cannot be evaluated here."""
    found: dict[str, list[str]] = {}
    for name, values in exports.items():
        for value in values:
            with suppress(*UNREADABLE):
                found[name] = [*found.get(name, ()), value.text()]
    return found


def _exporting_outputs(stack: Template) -> Iterator[tuple[str, Node]]:
    with suppress(*UNREADABLE):
        for _, member in stack.root["Outputs"].entries():
            with suppress(*UNREADABLE):
                if (output := member())["Export"].value is not None:
                    yield output["Export"]["Name"].text(), output
