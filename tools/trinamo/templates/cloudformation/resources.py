"""Finds the resources of a stack by their types, and its roles by their names."""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final

from trinamo.server.init.source import Unresolved
from trinamo.templates.cloudformation.template import OF_SAM, ROLE_OF_SERVICE, Node, Template
from trinamo.templates.survey import UNREADABLE

ROLE: Final = "AWS::IAM::Role"
FUNCTIONS: Final = ("AWS::Lambda::Function", *OF_SAM)
ATTACHED: Final = {
    "AWS::IAM::Policy": "Roles",
    "AWS::IAM::ManagedPolicy": "Roles",
    "AWS::IAM::RolePolicy": "RoleName",
}


def resources_of(template: Template, *kinds: str) -> Iterator[tuple[str, Node]]:
    """Yield the resources of these types whose conditions hold, with their logical ids."""
    return (each for each in declared(template, *kinds) if exists(each[1]))


def declared(template: Template, *kinds: str) -> list[tuple[str, Node]]:
    key = " ".join(kinds)
    if key not in template.indexes:
        found = []
        for logical_id, member in template.resources.items():
            with suppress(*UNREADABLE if template.reading.is_survey else ()):  # `read_stack` has listed it
                if (resource := member())["Type"].value in kinds:
                    found.append((logical_id, resource))
        template.indexes[key] = found
    return list(template.indexes[key])


def exists(resource: Node) -> bool:
    template, condition = resource.template, resource["Condition"]
    return condition.value is None or template.reading.is_survey or template.holds(condition)


def words_in(value: Any) -> set[str]:
    """Return the words in a value as it is written, without evaluating it."""
    return set(re.findall(r"\w+", str(getattr(value, "written", value))))


def role_handles(template: Template) -> dict[str, str]:
    """Return the handles of a stack's roles, by all that may name them."""
    if "handles" not in template.indexes:
        handles = {}
        for logical_id in (*implicit_roles(template), *dict(resources_of(template, ROLE))):
            handles[logical_id] = handles[template.handle(logical_id)] = template.handle(logical_id)
        for logical_id, resource in resources_of(template, ROLE):
            # Whatever names that role is not known either.
            with suppress(*UNREADABLE if template.reading.is_survey else (Unresolved,)):
                if (name := resource["Properties"]["RoleName"].evaluate()) is not None:
                    handles[str(name)] = template.handle(logical_id)
        template.indexes["handles"] = handles
    found: dict[str, str] = template.indexes["handles"]
    return found


def implicit_roles(template: Template) -> set[str]:
    """These roles are no resources."""
    return {ROLE_OF_SERVICE, *(f"{name}Role" for name, _ in resources_of(template, *OF_SAM))}
