"""The policies that a role imports from other stacks, and those that other stacks attach to it."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress

from trinamo.base import Tree
from trinamo.templates.cloudformation.links import Links, StackResource
from trinamo.templates.cloudformation.resources import ATTACHED, declared, exists, role_handles
from trinamo.templates.cloudformation.statements import as_written, document_of, one_or_many
from trinamo.templates.cloudformation.template import Node, Template
from trinamo.templates.survey import UNREADABLE


def foreign_origins(value: Node) -> list[StackResource]:
    """Return the resources that a value means, if they are all in other stacks."""
    stack = value.template
    with suppress(*UNREADABLE):  # its evaluation has the error
        origins: list[StackResource] = stack.links.origins(value) if stack.links else []
        if all(each.stack is not stack for each in origins):
            return origins
    return []


def imported_policy(arn: Node, origins: list[StackResource]) -> Iterator[Tree]:
    """Yield the managed policy of another stack."""
    (stack, logical_id), links = origins[0], arn.template.links
    with _noting_failure(logical_id, stack, links):
        if len(origins) > 1:
            raise ValueError(f"several stacks export the policy {arn.text()}")
        document = document_of(stack.resources[logical_id]()["Properties"]["PolicyDocument"], logical_id)
        links.check(document)
        yield document


def attached_by_others(template: Template, role: str) -> Iterator[Tree]:
    """Yield the policies of other stacks that name a role, given by its logical id."""
    for stack in template.links.stacks if template.links else ():
        if stack is not template:
            yield from _attached_by(stack, StackResource(template, role), template.links)


def _attached_by(stack: Template, role: StackResource, links: Links) -> Iterator[Tree]:
    for logical_id, resource in declared(stack, *ATTACHED):
        with _noting_failure(logical_id, stack, links):
            for written, meant in _roles_meant(resource, links):
                if role in meant and exists(resource):
                    if len(meant) > 1:
                        raise ValueError(f"several stacks have or export the role {written.text()}")
                    document = document_of(resource["Properties"]["PolicyDocument"], logical_id)
                    links.check(document)
                    yield document
                    break


def _roles_meant(policy: Node, links: Links) -> Iterator[tuple[Node, list[StackResource]]]:
    """Yield each of a policy's roles that can be evaluated, with the resources that it may mean."""
    with suppress(*UNREADABLE):
        for written in as_written(policy["Properties"][ATTACHED[policy["Type"].text()]]):
            with suppress(*UNREADABLE):
                if origins := links.origins(written):
                    yield written, origins
                    continue
                for name in one_or_many(written):
                    if name.text() not in role_handles(policy.template):
                        yield name, _roles_with_name(name.text(), links)


def _roles_with_name(name: str, links: Links) -> list[StackResource]:
    found = []
    for stack in links.stacks:
        with suppress(*UNREADABLE):
            role = role_handles(stack).get(name, "")  # it has logical ids too, which only their stack knows
            if role in stack.resources and stack.resources[role]()["Properties"]["RoleName"].text() == name:
                found.append(StackResource(stack, role))
    return found


@contextmanager
def _noting_failure(policy: str, stack: Template, links: Links) -> Iterator[None]:
    """A failure in another stack is only a note, since that stack may never be deployed with this one."""
    try:
        yield
    except UNREADABLE as error:
        links.notes.append(f"{error}; the policy {policy} of {stack.source.name} is left out")
