"""The functions, roles and policies of a stack, for a survey."""

from collections.abc import Iterator
from functools import partial
from typing import Any

from trinamo.templates.cloudformation.functions import FUNCTIONS, code_of, variables_of_function
from trinamo.templates.cloudformation.resources import (
    ATTACHED,
    ROLE,
    resources_of,
    role_handles,
)
from trinamo.templates.cloudformation.roles import attachments, read_role
from trinamo.templates.cloudformation.statements import document_of
from trinamo.templates.cloudformation.template import Node, Template
from trinamo.templates.survey import Holder


def holders_of(template: Template) -> Iterator[Holder]:
    # This evaluates the roles of all policies now, so that their conditions do not count as choices of the first function.
    known = {handle for stack in template.related for handle in role_handles(stack).values()}
    unknown = {name for name, _, roles in attachments(template) if not roles <= known}
    prefix = f"{template.resource.source.path[-1]}/" if template.resource else ""
    for name, resource in resources_of(template, *FUNCTIONS):
        yield Holder(
            prefix + name,
            resource.source,
            partial(read_role, name, resource),
            partial(code_of, resource),
            partial(variables_of_function, resource),
        )
    for name, resource in resources_of(template, ROLE):
        yield Holder(prefix + name, resource.source, partial(read_role, name, resource))
    for name, resource in resources_of(template, *ATTACHED, "AWS::IAM::User", "AWS::IAM::Group"):
        yield Holder(
            name,
            resource.source,
            partial(_policies, name, resource),
            is_policy=True,
            has_unknown_role=name in unknown,
        )


def _policies(name: str, resource: Node) -> dict[str, Any]:
    properties = resource["Properties"]
    owners = [properties] if resource["Type"].value in ATTACHED else properties["Policies"].elements()
    return {"policy": [document_of(each["PolicyDocument"], name) for each in owners]}
