"""The functions, roles and policies of a root module, for a survey."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

from trinamo.model.settings.policy_documents import listed
from trinamo.templates.reading import Request
from trinamo.templates.survey import UNREADABLE, Code, Holder
from trinamo.templates.terraform.modules import Module
from trinamo.templates.terraform.policy_documents import POLICY_DOCUMENT, policy_json
from trinamo.templates.terraform.resources import first_block, is_on, variables_of
from trinamo.templates.terraform.roles import FUNCTION, INLINE, KINDS, NAMED, POLICY, ROLE, Resource, Roles
from trinamo.templates.terraform.values import known

_FUNCTION_MODULE: Final = "terraform-aws-modules/lambda/aws"
_ARCHIVE: Final = "archive_file"
_POLICIES: Final = (POLICY, INLINE, "aws_iam_user_policy", "aws_iam_group_policy")


def holders_of(root: Module) -> Iterator[Holder]:
    problems: list[Exception] = []
    resources = list(_resources(root, problems))
    root.reading.found.skipped += map(str, problems)
    roles, directory = Roles(resources, is_survey=True), root.files.directory
    archives = _archives(resources)
    loose = roles.without_role()
    is_incomplete = bool(problems or root.reading.has_skipped_files)

    def read(resource: Resource) -> Request:
        if is_incomplete:  # the missing part may attach a policy
            root.reading.count_choice()
        return _role_of_module(roles, resource) if resource.kind == _FUNCTION_MODULE else roles.read(resource)

    for each in resources:
        name = ".".join(filter(None, [each.module, each.label]))
        if each.kind in (FUNCTION, _FUNCTION_MODULE):
            yield Holder(
                name,
                each.source,
                partial(read, each),
                partial(_code, each, directory, archives),
                partial(variables_of, each.arguments),
            )
        elif each.kind == ROLE:
            yield Holder(name, each.source, partial(read, each))
        elif id(each) in loose or each.kind in (*_POLICIES, POLICY_DOCUMENT):
            yield Holder(
                name,
                each.source,
                partial(_policy, roles, each),
                is_policy=True,
                has_unknown_role=id(each) in loose,
            )


def _resources(module: Module, problems: list[Exception]) -> Iterator[Resource]:
    path = ".".join(module.path())
    for block in module.files.named.values():
        kind = block.labels[0] if block.labels else ""
        wanted = {
            "resource": (*KINDS, *_POLICIES, _ARCHIVE),
            "data": (POLICY_DOCUMENT, _ARCHIVE),
            "module": (kind,),
        }
        if kind not in wanted.get(block.kind, ()):
            continue
        try:
            for body in module.instances(block).values():
                label = module.label_of(body)
                if block.kind != "module":
                    yield Resource(
                        path,
                        kind,
                        label,
                        block.source,
                        body,
                        module.name_on_aws(body) if kind in NAMED else None,
                    )
                elif str(body.get("source")).endswith(_FUNCTION_MODULE):
                    yield Resource(path, _FUNCTION_MODULE, label, block.source, body, None)
                elif (child := module.child(body)) is not None:
                    yield from _resources(child, problems)
                elif body.keys() & {"role", "roles", "role_name", "role_id"}:
                    raise ValueError(f"{block.source}: this module gets a role, and is not installed")
        except UNREADABLE as error:
            problems.append(error)


def _policy(roles: Roles, resource: Resource) -> Request:
    if resource.kind == POLICY_DOCUMENT:
        return {"policy": [roles.document(policy_json(resource.arguments), resource)]}
    if resource.kind in _POLICIES:
        return {"policy": [roles.document(resource.arguments.get("policy"), resource)]}
    return {"policy": roles.attached_by(resource)}


def _role_of_module(roles: Roles, call: Resource) -> Request:
    """Return the role that the registry's usual module for functions makes of its inputs."""
    inputs = call.arguments
    if "create_role" in inputs and not is_on(inputs, "create_role"):
        return roles.read(call._replace(kind=FUNCTION, arguments={"role": inputs.get("lambda_role")}))

    def attached(*names: str) -> list[Any]:
        given = (name for name in names if inputs.get(f"attach_{name}"))
        return [known(each) for name in given for each in listed(inputs.get(name) or [])]

    texts = attached("policy_json", "policy_jsons")
    for each in attached("policy_statements"):
        statements = [each] if "actions" in each else each.values()
        # A condition has another form here, and only its presence matters.
        usable = [
            {**one, "condition": None}
            for one in statements
            if one.get("effect") != "Deny" or "condition" not in one
        ]
        texts.append(policy_json({"statement": usable}))
    managed = [each for arn in attached("policy", "policies") for each in roles.managed(arn, call.source)]
    return {"policy": [*(roles.document(each, call) for each in texts), *managed]}


def _archives(resources: list[Resource]) -> dict[str, Path]:
    """Return the directory from which each zip file is made."""
    found = {}
    for each in resources:
        if each.kind == _ARCHIVE:
            with suppress(*UNREADABLE):
                arguments = each.arguments
                found[arguments["output_path"]] = Path(
                    arguments.get("source_dir") or Path(arguments["source_file"]).parent
                )
    return found


def _code(function: Resource, root: Path, archives: Mapping[str, Path]) -> Code:
    arguments = function.arguments
    handler = str(arguments.get("handler") or first_block(arguments, "image_config").get("command", [""])[0])
    with suppress(*UNREADABLE):
        if "filename" in arguments and arguments["filename"] not in archives:
            return Code(handler, archive=(root / arguments["filename"]).resolve())
        source = listed(arguments.get("source_path") or archives[arguments["filename"]])[0]
        path = root / (source["path"] if isinstance(source, Mapping) else source)
        return Code(handler, path.parent if path.is_file() else path)
    return Code(handler)
