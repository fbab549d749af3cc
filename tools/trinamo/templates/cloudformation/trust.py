"""Finds the roles that the trust policy of another role names. Only a survey reads trust policies."""

from collections.abc import Iterator
from contextlib import suppress

from trinamo.templates.cloudformation.resources import (
    ROLE,
    implicit_roles,
    resources_of,
    role_handles,
    words_in,
)
from trinamo.templates.cloudformation.template import Node, Template
from trinamo.templates.survey import EVERY_ROLE, UNREADABLE, roles_in


def is_trusted(template: Template, role: str) -> bool:
    """Whether another role trusts the role with this logical ID."""
    # Whom a role trusts leaves no doubt about the permissions of other roles.
    with template.reading.choosing_only(frozenset):
        handle = template.handle(role)
        names = {name for name, each in role_handles(template).items() if each == handle and name != role}
        return any(_trusted_in(stack) & {handle, *names} for stack in template.related)


def _trusted_in(stack: Template) -> set[str]:
    """Return the handles of the trusted roles, or their names if they are in other stacks."""
    if "trusted" not in stack.indexes:
        handles, trusted = role_handles(stack), set()
        for logical_id, role in resources_of(stack, ROLE):
            named = set(_trusted_by(role))
            if EVERY_ROLE in named:
                named.update(handles)
            trusted |= {handles.get(each, each) for each in named} - {stack.handle(logical_id)}
        stack.indexes["trusted"] = trusted
    found: set[str] = stack.indexes["trusted"]
    return found


def _trusted_by(role: Node) -> Iterator[str]:
    for statement in _values_at(role, "Properties", "AssumeRolePolicyDocument", "Statement"):
        for principal in _values_at(statement, "Principal", "AWS"):
            with suppress(*UNREADABLE):
                if statement["Effect"].value != "Deny":
                    # These roles are no resources, so their ARNs cannot be evaluated.
                    yield from words_in(principal.value) & implicit_roles(role.template)
                    yield from roles_in(principal.evaluate())


def _values_at(node: Node, *path: str) -> Iterator[Node]:
    """Follow a path through all elements of lists, and through both branches of each `Fn::If`."""
    with suppress(*UNREADABLE):
        node.template.reading.spend(node.source)
        match node.value:
            case [*values] | {"Fn::If": [_, *values]}:
                for each in enumerate(values):
                    yield from _values_at(node.child(*each), *path)
            case _ if not path:
                yield node
            case value if value is not None:
                yield from _values_at(node[path[0]], *path[1:])
