"""The policies with which the functions of a service of the Serverless Framework run."""

import re
from collections.abc import Mapping
from typing import Any

from trinamo.permissions.policies import VERSION
from trinamo.server.init.source import Source
from trinamo.templates.cloudformation import Node, Template, aws_policies
from trinamo.templates.cloudformation.resources import (
    ROLE,
    ROLE_OF_SERVICE,
    resources_of,
)
from trinamo.templates.cloudformation.roles import allowing, attached, imported_role, managed, read_role
from trinamo.templates.cloudformation.statements import document_of
from trinamo.templates.reading import table_arn
from trinamo.templates.serverless.variables import Variables
from trinamo.templates.settings import table_of_stream


def read_function_role(
    template: Template, variables: Variables, source: Source, functions: Mapping[str, Any], name: str
) -> dict[str, Any]:
    """Return the `policy`, `boundary` and `principal` of a function. Raises `ValueError`."""
    provider = Node(template, variables.lookup("provider"), source.at("provider"))
    function = Node(template, functions[name], source.at("functions", name))
    for written in (function["role"], provider["role"], provider["iam"]["role"]):
        if imported := imported_role(written):
            return imported
        if isinstance((role := written.chosen()).value, str):
            for logical_id, resource in resources_of(template, ROLE):
                if role.value.rpartition("/")[2] in (logical_id, template.handle(logical_id)):
                    return read_role(logical_id, resource)
            raise ValueError(f"{role.source}: the role {role.value} is not in this file: give its policy")
    shared = provider["iam"]["role"].chosen()
    own = [
        each
        for each in (function["iamRoleStatements"], function["iam"]["role"]["statements"])
        if each.value is not None
    ]
    inherits = function["iamRoleStatementsInherit"].value or function["iam"]["inheritStatements"].value
    if inherits is None and own:
        inherits = variables.lookup("custom", "serverless-iam-roles-per-function", "defaultInherit")
    lists = own + ([] if own and not inherits else [shared["statements"], provider["iamRoleStatements"]])
    documents = [
        document_of(Node(template, {"Version": VERSION, "Statement": each.value}, each.source), name)
        for each in lists
        if each.value is not None
    ]
    for arns in () if own else (shared["managedPolicies"], provider["iamManagedPolicies"]):
        documents += managed(arns)
    if template.reading.is_survey:
        documents += [
            each for arn in function["iam"]["role"]["managedPolicies"].elements() for each in managed(arn)
        ]
        if _may_be_changed(template, variables, has_own_role=bool(own)):
            template.reading.count_choice()
    for event in function["events"].elements():
        stream = event["stream"].chosen()
        arn = stream["arn"].evaluate() if isinstance(stream.value, Mapping) else stream.value
        if arn is not None and (table := table_of_stream(arn)) is not None:
            documents.append(allowing(name, table_arn(template.region, table), aws_policies.STREAM_CONNECTOR))
    found = {
        "policy": documents if own else [*documents, *attached(template, ROLE_OF_SERVICE)],
        "principal": name,
    }
    of_shared = shared["permissionsBoundary"], provider["rolePermissionsBoundary"]
    for boundary in (function["iamPermissionsBoundary"],) if own else of_shared:
        if boundary.chosen().value is not None:
            return found | {"boundary": list(managed(boundary))}
    return found


def _may_be_changed(template: Template, variables: Variables, *, has_own_role: bool) -> bool:
    """Whether a plugin, a construct or an override may give a function other permissions than its statements."""
    plugins, per_function = str(variables.tree.get("plugins")), "serverless-iam-roles-per-function"
    is_overridden = any(ROLE_OF_SERVICE in template.tree[each] for each in ("Resources", "extensions"))
    has_plugin = re.search(r"iam|role|polic|permission|lift|\./", plugins.replace(per_function, ""))
    return is_overridden or bool(has_plugin) or (has_own_role and per_function not in plugins)
