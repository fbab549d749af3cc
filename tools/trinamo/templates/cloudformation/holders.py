"""The functions, roles and policies of a stack, for a survey."""

from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from trinamo.templates.cloudformation import variables_of
from trinamo.templates.cloudformation.resources import (
    ATTACHED,
    ROLE,
    resources_of,
    role_handles,
)
from trinamo.templates.cloudformation.roles import attachments, read_role
from trinamo.templates.cloudformation.statements import document_of
from trinamo.templates.cloudformation.template import Node, Template
from trinamo.templates.survey import Code, Holder


def holders_of(template: Template) -> Iterator[Holder]:
    # This evaluates the roles of all policies now, so that their conditions do not count as choices of the first function.
    known = {handle for stack in template.related for handle in role_handles(stack).values()}
    unknown = {name for name, _, roles in attachments(template) if not roles <= known}
    prefix = f"{template.resource.source.path[-1]}/" if template.resource else ""
    for name, resource in resources_of(template, "AWS::Lambda::Function", "AWS::Serverless::Function"):
        yield Holder(
            prefix + name,
            resource.source,
            partial(read_role, name, resource),
            partial(_code, resource),
            partial(_variables, resource),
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


def _sections(function: Node) -> list[Node]:
    """Return where the settings of a function are. The last one wins."""
    has_globals = function["Type"].value == "AWS::Serverless::Function"
    return [function.template.root["Globals"]["Function"]] * has_globals + [function["Properties"]]


def _variables(function: Node) -> Iterator[tuple[str, Callable[[], Any]]]:
    for section in _sections(function):
        yield from variables_of(section["Environment"]["Variables"])


def _code(function: Node) -> Code:
    def setting(name: str) -> Any:
        return next(
            (each[name].evaluate() for each in reversed(_sections(function)) if each[name].value is not None),
            None,
        )

    metadata, beside = function["Metadata"], function.template.source.directory
    handler = str(setting("Handler") or (setting("ImageConfig") or {}).get("Command", [""])[0])
    location = (
        metadata["DockerContext"].value or setting("CodeUri") or setting("Code") or setting("ImageUri") or "."
    )
    if asset := metadata["aws:asset:path"].value:
        return Code(handler, beside / asset, is_asset=True)
    if setting("InlineCode") or (isinstance(location, dict) and "ZipFile" in location):
        return Code()
    if isinstance(location, dict):
        copy = beside / f"asset.{str(location.get('S3Key')).removesuffix('.zip')}"
        return Code(handler, copy, is_asset=True) if copy.is_dir() else Code(handler)
    return Code(handler, beside / location, metadata["BuildProperties"]["EntryPoints"].evaluate() or ())
