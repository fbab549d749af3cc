"""The policies of a role in a template, or of the role with which a function runs.

Statements about other services are left out before their resources are evaluated. What may concern DynamoDB and cannot be
read is an error, since a policy without it would be another one.
"""

import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Any, Final

from trinamo.model.settings.policy_documents import listed
from trinamo.permissions.policies import VERSION, is_served
from trinamo.server.init.source import Source, Unresolved
from trinamo.templates.cloudformation import aws_policies
from trinamo.templates.cloudformation.links import Links, Origin
from trinamo.templates.cloudformation.template import TABLES, Node, Template
from trinamo.templates.reading import table_arn
from trinamo.templates.survey import SOURCE, UNREADABLE, assumed_roles, gap

Tree = dict[str, Any]

ROLE: Final = "AWS::IAM::Role"
ROLE_OF_SERVICE: Final = "IamRoleLambdaExecution"  # the Serverless Framework makes it
_OF_SAM: Final = ("AWS::Serverless::Function", "AWS::Serverless::StateMachine")
FUNCTIONS: Final = ("AWS::Lambda::Function", *_OF_SAM)
ATTACHED: Final = {
    "AWS::IAM::Policy": "Roles",
    "AWS::IAM::ManagedPolicy": "Roles",
    "AWS::IAM::RolePolicy": "RoleName",
}
_OF_AWS: Final = re.compile(r"(?:arn:[^:]+:iam::aws:policy/(?:.*/)?)?([\w+=,.@-]+)")
_OF_CUSTOMER: Final = re.compile(r"arn:[^:]+:iam::(?!aws:)[^:]+:policy/(?:.*/)?([^/]+)")


def resources_of(template: Template, *kinds: str) -> Iterator[tuple[str, Node]]:
    """Yield the resources of these types whose conditions hold, with their logical ids."""
    return (each for each in _declared(template, *kinds) if _exists(each[1]))


def _declared(template: Template, *kinds: str) -> list[tuple[str, Node]]:
    key = " ".join(kinds)
    if key not in template.indexes:
        found = []
        for logical_id, member in template.resources.items():
            with suppress(*UNREADABLE if template.reading.is_survey else ()):  # `read_stack` has listed it
                if (resource := member())["Type"].value in kinds:
                    found.append((logical_id, resource))
        template.indexes[key] = found
    return list(template.indexes[key])


def _exists(resource: Node) -> bool:
    template, condition = resource.template, resource["Condition"]
    return condition.value is None or template.reading.is_survey or template.holds(condition)


def read_role(logical_id: str, resource: Node) -> Tree:
    """Return the `policy`, `boundary` and `principal` of a role or function. Raises `ValueError`."""
    template, properties = resource.template, resource["Properties"]
    boundary = properties["PermissionsBoundary"]
    if resource["Type"].value == ROLE:
        role = logical_id
        documents = [
            document_of(each["PolicyDocument"], logical_id) for each in properties["Policies"].elements()
        ]
        documents += [each for arn in policies_in(properties["ManagedPolicyArns"]) for each in managed(arn)]
    elif properties["Role"].evaluate() is not None or resource["Type"].value not in _OF_SAM:
        found = role_named(properties["Role"])
        if "handle" in found and _all_connectors(
            template
        ):  # those of other functions may add to a shared role
            template.reading.count_choice()
        return found | {"policy": [*found["policy"], *_of_connectors(template, logical_id)]}
    else:
        role = f"{logical_id}Role"  # as SAM names it
        documents = [*_of_sam(properties, logical_id), *_of_connectors(template, logical_id)]
        if boundary_of(boundary) is None and resource["Type"].value == "AWS::Serverless::Function":
            boundary = template.root["Globals"]["Function"]["PermissionsBoundary"]
    found = {"policy": [*documents, *attached(template, role)], "principal": role}
    if template.reading.is_survey:
        found["handle"] = template.handle(role)
    limits = boundary_of(boundary)
    return found if limits is None else found | {"boundary": limits}


def boundary_of(arn: Node) -> list[Tree] | None:
    """A boundary only takes permissions away, so a survey can do without one that has a condition."""
    if arn.template.reading.is_survey and isinstance(arn.value, Mapping) and "Fn::If" in arn.value:
        return None
    return None if arn.chosen().value is None else list(managed(arn))


def role_named(arn: Node) -> Tree:
    if arn.template.links and _is_of_other_stack(arn):
        (stack, logical_id), *others = arn.template.links.origins(arn)
        if others:
            raise ValueError(f"{arn.source}: several stacks export this role: give its own template")
        if (role := dict(resources_of(stack, ROLE)).get(logical_id)) is not None:
            return read_role(logical_id, role)
    name = arn.text().rpartition("/")[2]
    wanted = role_handles(arn.template).get(name, name)
    for stack in arn.template.related:
        for logical_id, resource in resources_of(stack, ROLE) if wanted in role_handles(stack) else ():
            if stack.handle(logical_id) == wanted:
                return read_role(logical_id, resource)
    raise ValueError(
        f"{arn.source}: the role {name} is not in this template: give its policy, or its own template"
    )


def role_handles(template: Template) -> dict[str, str]:
    """Return the handles of a stack's roles, by all that may name them."""
    if "handles" not in template.indexes:
        handles = {}
        for logical_id in (*_implicit_roles(template), *dict(resources_of(template, ROLE))):
            handles[logical_id] = handles[template.handle(logical_id)] = template.handle(logical_id)
        for logical_id, resource in resources_of(template, ROLE):
            # Whatever names that role is not known either.
            with suppress(*UNREADABLE if template.reading.is_survey else (Unresolved,)):
                if (name := resource["Properties"]["RoleName"].evaluate()) is not None:
                    handles[str(name)] = template.handle(logical_id)
        template.indexes["handles"] = handles
    found: dict[str, str] = template.indexes["handles"]
    return found


def _implicit_roles(template: Template) -> set[str]:
    """These roles are no resources."""
    return {ROLE_OF_SERVICE, *(f"{name}Role" for name, _ in resources_of(template, *_OF_SAM))}


def document_of(document: Node, name: str) -> Tree:
    """Return a policy with its statements about DynamoDB. `name` is for explanations."""
    written = document["Statement"]
    if written.value is None:
        raise ValueError(f"{document.source}: this policy has no Statement")
    statements = [found for each in _one_or_many(written) if (found := _statement(each)) is not None]
    version = document["Version"].value
    return {"Id": name, **({} if version is None else {"Version": str(version)}), "Statement": statements}


def _one_or_many(node: Node) -> list[Node]:
    """Return the elements of a list, or a single value. Of `Ref` or `Fn::Sub` it is the result."""
    chosen = node.chosen()
    return [chosen] if isinstance(chosen.value, str | Mapping) else chosen.elements()


def policies_in(node: Node) -> Iterator[Node]:
    """Yield the elements of a list of policies. Those of other stacks stay as written, so that they can be followed."""
    for written in _as_written(node):
        yield from [written] if _is_of_other_stack(written) else _one_or_many(written)


def _statement(node: Node) -> Tree | None:
    actions = node["Action"].evaluate()
    if actions is not None and not any(is_served(str(each)) for each in listed(actions)):
        return (
            next(iter(assumed_roles({"Action": actions})), None) if node.template.reading.is_survey else None
        )
    statement: Tree = node.evaluate()
    if node.template.reading.is_survey:
        statement |= {SOURCE: node.source, **next(iter(assumed_roles(statement)), {})}
    for name in statement.keys() & {
        "Resource",
        "NotResource",
    }:  # the label of a stream is not known beforehand
        statement[name] = [
            re.sub(r"/stream/latest$", "/stream/*", str(each)) for each in listed(statement[name])
        ]
    return statement


def allowing(name: str, table: str, *grants: aws_policies.Grant) -> Tree:
    """Return a policy that allows actions on a table, given by its ARN."""
    statements = [
        {
            "Effect": "Allow",
            "Action": [each if ":" in each else f"dynamodb:{each}" for each in actions.split()],
            "Resource": [table + suffix for suffix in suffixes],
        }
        for actions, suffixes in grants
    ]
    return {"Id": name, "Version": VERSION, "Statement": statements}


def managed(arn: Node) -> Iterator[Tree]:
    """Yield a managed policy of the template or of AWS, unless it is about other services."""
    if arn.template.links and _is_of_other_stack(arn):
        yield from _managed_in(arn.template.links.origins(arn), arn, arn.template.links)
        return
    text = arn.text()
    for stack in arn.template.related:
        for logical_id, resource in resources_of(stack, "AWS::IAM::ManagedPolicy"):
            if text == stack.handle(logical_id):
                yield document_of(resource["Properties"]["PolicyDocument"], logical_id)
                return
    named = list(_policies_with_arn(arn.template, text))
    for logical_id, properties in named:
        yield document_of(properties["PolicyDocument"], logical_id)
    if not named:
        yield from managed_by_aws(text, arn.source, is_survey=arn.template.reading.is_survey)


def _managed_in(origins: list[Origin], arn: Node, links: Links) -> Iterator[Tree]:
    """Yield the managed policy of another stack."""
    stack, logical_id = origins[0]
    with _noting_failure(logical_id, stack, links):
        if len(origins) > 1:
            raise ValueError(f"several stacks export the policy {arn.text()}")
        document = document_of(stack.resources[logical_id]()["Properties"]["PolicyDocument"], logical_id)
        links.check(document)
        yield document


@contextmanager
def _noting_failure(policy: str, stack: Template, links: Links) -> Iterator[None]:
    """A failure in another stack is only a note, since that stack may never be deployed with this one."""
    try:
        yield
    except UNREADABLE as error:
        links.notes.append(f"{error}; the policy {policy} of {stack.source.name} is left out")


def _policies_with_arn(template: Template, arn: str) -> Iterator[tuple[str, Node]]:
    """A name is unique in its account, whatever the path. A survey may find several, since it ignores conditions."""
    if (of_customer := _OF_CUSTOMER.fullmatch(arn)) is None:
        return
    for logical_id, resource in resources_of(template, "AWS::IAM::ManagedPolicy"):
        with suppress(*UNREADABLE if template.reading.is_survey else (Unresolved,)):
            if resource["Properties"]["ManagedPolicyName"].evaluate() == of_customer[1]:
                yield logical_id, resource["Properties"]


def managed_by_aws(text: str, source: Source, *, is_survey: bool = False) -> Iterator[Tree]:
    """Yield the policy of AWS with this name or ARN, unless it is about other services. Raises `ValueError`."""
    of_aws = _OF_AWS.fullmatch(text)
    if of_aws is not None and of_aws[1] in aws_policies.MANAGED:
        yield allowing(of_aws[1], "*", (aws_policies.MANAGED[of_aws[1]], ("",)))
    elif is_survey:
        if of_aws is None or not aws_policies.WITHOUT_DYNAMODB.fullmatch(of_aws[1]):
            yield gap(f"the policy {text.rpartition('/')[2]} is only known on AWS")
    elif of_aws is None or re.search("dynamodb|deny", text, re.IGNORECASE):
        raise ValueError(f"{source}: the statements of the policy {text} are only known on AWS")


def attached(template: Template, role: str) -> Iterator[Tree]:
    """Yield the policies that name a role, given by its logical id."""
    handle = template.handle(role)
    for stack in template.related:
        for logical_id, properties, roles in attachments(stack):
            if handle in roles:
                yield document_of(properties["PolicyDocument"], logical_id)
    for stack in template.links.stacks if template.links else ():
        if stack is not template:
            yield from _attached_by(stack, Origin(template, role), template.links)


def _attached_by(stack: Template, role: Origin, links: Links) -> Iterator[Tree]:
    """Yield the policies of another stack."""
    for logical_id, resource in _declared(stack, *ATTACHED):
        with _noting_failure(logical_id, stack, links):
            for written, meant in _roles_meant(resource, links):
                if role in meant and _exists(resource):
                    if len(meant) > 1:
                        raise ValueError(f"several stacks have or export the role {written.text()}")
                    document = document_of(resource["Properties"]["PolicyDocument"], logical_id)
                    links.check(document)
                    yield document
                    break


def _roles_meant(policy: Node, links: Links) -> Iterator[tuple[Node, list[Origin]]]:
    """Yield each of a policy's roles that can be evaluated, with the resources that it may mean."""
    with suppress(*UNREADABLE):
        for written in _as_written(policy["Properties"][ATTACHED[policy["Type"].text()]]):
            with suppress(*UNREADABLE):
                if origins := links.origins(written):
                    yield written, origins
                    continue
                for name in _one_or_many(written):
                    if name.text() not in role_handles(policy.template):
                        yield name, _roles_with_name(name.text(), links)


def _roles_with_name(name: str, links: Links) -> list[Origin]:
    found = []
    for stack in links.stacks:
        with suppress(*UNREADABLE):
            role = role_handles(stack).get(name, "")  # it has logical ids too, which only their stack knows
            if role in stack.resources and stack.resources[role]()["Properties"]["RoleName"].text() == name:
                found.append(Origin(stack, role))
    return found


def _as_written(node: Node) -> list[Node]:
    """Return the elements of a list, or a single value. Only the condition of an `Fn::If` around them is evaluated."""
    node = node.branch()
    match node.value:
        case [*elements]:
            return [node.child(*each) for each in enumerate(elements)]
    return [node]


def attachments(template: Template) -> list[tuple[str, Node, set[str]]]:
    """Return the logical id and the properties of each policy, with the handles of its roles."""
    found: list[tuple[str, Node, set[str]]] = template.indexes.get("attachments", [])
    if not found:
        for logical_id, resource in resources_of(template, *ATTACHED):
            properties, roles, choices = resource["Properties"], {""}, template.reading.choices
            with suppress(*UNREADABLE if template.reading.is_survey else ()):
                roles = set(_role_ids(properties[ATTACHED[resource["Type"].text()]]))
            if choices != template.reading.choices:
                roles.add("")  # a role that is not known
            found.append((logical_id, properties, roles))
        template.indexes["attachments"] = found
    return found


def _role_ids(roles: Node) -> Iterator[str]:
    implicit, ids = _implicit_roles(roles.template), role_handles(roles.template)
    for written in _as_written(roles):
        match written.value:
            case {"Ref": str(name)} if name in implicit:
                yield ids[name]
            case _ if not _is_of_other_stack(written):
                yield from (ids.get(each.text(), each.text()) for each in _one_or_many(written))


def _is_of_other_stack(value: Node) -> bool:
    stack = value.template
    with suppress(*UNREADABLE):  # its evaluation has the error
        origins = stack.links.origins(value) if stack.links else []
        return bool(origins) and all(each.stack is not stack for each in origins)
    return False


def _of_sam(properties: Node, function: str) -> Iterator[Tree]:
    for policy in policies_in(properties["Policies"]):
        if isinstance(policy.value, str) or _is_of_other_stack(policy):
            yield from managed(policy)
        elif "Statement" in policy.value:
            yield document_of(policy, function)  # SAM adds no Version, so variables need one in the template
        else:
            place = {SOURCE: policy.source} if policy.template.reading.is_survey else {}
            yield from (each | place for each in _of_policy_templates(policy))
    if any(event()["Type"].value == "DynamoDB" for _, event in properties["Events"].entries()):
        yield allowing(
            aws_policies.STREAM_READER, "*", (aws_policies.MANAGED[aws_policies.STREAM_READER], ("",))
        )


def _of_policy_templates(policy: Node) -> Iterator[Tree]:
    for name, member in policy.entries():
        if name in aws_policies.POLICY_TEMPLATES:
            table = member()["TableName"]
            if table.value is None:
                raise ValueError(f"{member().source}: {name} needs a TableName")
            yield allowing(
                name, table_arn(policy.template.region, table.text()), *aws_policies.POLICY_TEMPLATES[name]
            )
        elif "dynamo" in name.lower() or not name.endswith(("Policy", "Policy_v2")):
            known = ", ".join(aws_policies.POLICY_TEMPLATES)
            raise ValueError(
                f"{member().source}: SAM has no policy template {name}; the DynamoDB policy templates are {known}"
            )


def _of_connectors(template: Template, function: str) -> Iterator[Tree]:
    tables = dict(resources_of(template, *TABLES))

    def table_of(end: Node) -> str | None:
        if (logical_id := end["Id"].value) is not None:
            return (
                table_arn(template.region, template.table_name(logical_id)) if logical_id in tables else None
            )
        return end["Arn"].text() if end["Type"].value in TABLES else None

    for name, source, properties in _all_connectors(template):
        if source == "None":  # without an Id, it may name any role
            template.reading.count_choice()
        permissions = [each.text() for each in properties["Permissions"].elements()]
        for destination in _one_or_many(properties["Destination"]):
            if source == function and (arn := table_of(destination)) is not None:
                yield allowing(name, arn, *(aws_policies.CONNECTORS[each] for each in permissions))
            elif source in tables and destination["Id"].value == function:
                yield allowing(
                    name,
                    table_arn(template.region, template.table_name(source)),
                    aws_policies.STREAM_CONNECTOR,
                )


def _all_connectors(template: Template) -> list[tuple[str, str, Node]]:
    if "connectors" not in template.indexes:
        template.indexes["connectors"] = list(_connectors(template))
    return list(template.indexes["connectors"])


def _connectors(template: Template) -> Iterator[tuple[str, str, Node]]:
    """Yield the name, the logical id of the source, and the properties of each connector."""
    for name, resource in resources_of(template, "AWS::Serverless::Connector"):
        yield name, str(resource["Properties"]["Source"]["Id"].value), resource["Properties"]
    for source, resource in resources_of(template, *FUNCTIONS, *TABLES):
        for name, connector in resource["Connectors"].entries():
            yield name, source, connector()["Properties"]
