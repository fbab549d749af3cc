"""The functions, roles and policies of a root module, for a survey and for `--function`."""

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

from trinamo.model.settings.policy_documents import listed
from trinamo.permissions.unknown_names import has_unknown, is_unknown
from trinamo.templates.reading import LAMBDA_TIMEOUT_S, DeclaredFunction, Request
from trinamo.templates.survey import UNREADABLE, Code, Holder, cause_of
from trinamo.templates.terraform.modules import Body, Lookup, Module, is_function_module, reference
from trinamo.templates.terraform.policy_documents import POLICY_DOCUMENT, policy_json
from trinamo.templates.terraform.resources import first_block, is_on, variables_of
from trinamo.templates.terraform.roles import (
    FUNCTION,
    INLINE,
    KINDS,
    NAMED,
    POLICY,
    ROLE,
    Resource,
    Roles,
    trusted_roles,
)
from trinamo.templates.terraform.values import known

_VARIABLE: Final = re.compile(r"\bvar\.[\w-]+")
_ARCHIVE: Final = "archive_file"
_POLICIES: Final = (POLICY, INLINE, "aws_iam_user_policy", "aws_iam_group_policy")


def holders_of(root: Module) -> Iterator[Holder]:
    problems: list[str] = []
    resources = list(_resources(root, problems))
    root.reading.found.skipped += problems
    roles = Roles(resources, is_survey=True, trusted=trusted_roles(resources))
    directory = root.files.directory
    archives = _archives(resources)
    loose = roles.without_role()
    is_incomplete = bool(problems or root.reading.has_skipped_files)

    def read(resource: Resource) -> Request:
        if is_incomplete:  # the missing part may attach a policy
            root.reading.count_choice()
        root.reading.spend(resource.source, len(resources) // 10)  # it looks through all of them
        return roles.read(resource)

    for each in resources:
        name = ".".join(filter(None, [each.module, each.label]))
        if each.kind == FUNCTION:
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


def declared_function(module: Module, name: str) -> DeclaredFunction | None:
    """Return the function with this `function_name`, from any module of the configuration."""
    if module.parent is not None:
        return declared_function(module.parent, name)
    resources = list(_resources(module, []))
    for each in resources:
        with suppress(*UNREADABLE):  # the name of another function may be known only on AWS
            if each.kind == FUNCTION and each.arguments.get("function_name") == name:
                code = _code(each, module.files.directory, _archives(resources))
                timeout_s = float(each.arguments.get("timeout") or LAMBDA_TIMEOUT_S)
                return DeclaredFunction(
                    code,
                    partial(variables_of, each.arguments),
                    timeout_s,
                    name=lambda: name,
                    memory_mb=partial(each.arguments.get, "memory_size"),
                    log_level=partial(_log_level, each),
                    reading=module.reading,
                )
    return None


def _log_level(function: Resource) -> Any:
    of_module = function.arguments.get("logging_application_log_level")
    return of_module or first_block(function.arguments, "logging_config").get("application_log_level")


def _resources(module: Module, problems: list[str]) -> Iterator[Resource]:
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
                    if kind == FUNCTION:
                        _note_unknown_functions(module, body)
                    yield Resource(
                        path,
                        kind,
                        label,
                        block.source,
                        body,
                        module.name_on_aws(body) if kind in NAMED else None,
                    )
                elif is_function_module(body):
                    if "handler" in body:
                        _note_unknown_functions(module, body)
                    yield from _of_function_module(module, body)
                elif (child := module.child(body)) is not None:
                    found = list(_resources(child, problems))
                    if any(map(_has_handler, found)):
                        _note_unknown_functions(module, body)
                    yield from found
                elif body.keys() & {"role", "roles", "role_name", "role_id"}:
                    raise ValueError(f"{block.source}: this module gets a role, and is not installed")
        except UNREADABLE as error:
            problems.append(cause_of(error, block.source))


def _has_handler(resource: Resource) -> bool:
    """The registry's module for functions also makes layers."""
    return resource.kind == FUNCTION and "handler" in list(resource.arguments)


def _note_unknown_functions(module: Module, body: Body) -> None:
    """Name the variable that lists the functions, as in `for_each = toset(var.lambdas)`, if it has no value."""
    written = reference(body.block.arguments.get("for_each")) or ""
    if has_unknown(module.label_of(body)) and (variables := _VARIABLE.findall(written)):
        module.reading.found.skipped.append(
            f"{body.block.source}: these functions need a value for {', '.join(variables)}; pass it as a parameter"
        )


def _policy(roles: Roles, resource: Resource) -> Request:
    if resource.kind == POLICY_DOCUMENT:
        return {"policy": [roles.document(policy_json(resource.arguments), resource)]}
    if resource.kind in _POLICIES:
        return {"policy": [roles.document(resource.arguments.get("policy"), resource)]}
    return {"policy": roles.attached_by(resource)}


def _of_function_module(module: Module, call: Body) -> Iterator[Resource]:
    """Yield the function and the role that the registry's usual module for functions makes of its inputs."""
    path, label, source = ".".join(module.path()), module.label_of(call), call.block.source

    def role() -> Any:
        return name if has_role else call.get("lambda_role")

    name = module.name_on_aws(call)
    has_role = "create_role" not in call or is_on(call, "create_role")
    function = Lookup(lambda each: role() if each == "role" else call[each], ("role", *call))
    yield Resource(path, FUNCTION, label, source, function, None)
    if has_role:
        policies = {"inline_policy": _inline_policies, "managed_policy_arns": _managed_policies}
        yield Resource(
            path, ROLE, label, source, Lookup(lambda each: policies[each](call), tuple(policies)), name
        )


def _attached(inputs: Body, *names: str) -> list[Any]:
    given = (name for name in names if inputs.get(f"attach_{name}"))
    return [known(each) for name in given for each in listed(inputs.get(name) or [])]


def _managed_policies(inputs: Body) -> list[Any]:
    return _attached(inputs, "policy", "policies")


def _inline_policies(inputs: Body) -> list[dict[str, Any]]:
    texts = _attached(inputs, "policy_json", "policy_jsons")
    for each in _attached(inputs, "policy_statements"):
        statements = [each] if is_unknown(each) or "actions" in each else list(each.values())
        texts += filter(is_unknown, statements)
        # A condition has another form here, and only its presence matters.
        usable = [
            {**one, "condition": None}
            for one in statements
            if not is_unknown(one) and (one.get("effect") != "Deny" or "condition" not in one)
        ]
        try:
            texts.append(policy_json({"statement": usable}))
        except KeyError as error:  # a caller would take this error for a role without inline policies
            raise ValueError(f"{inputs.block.source}: a statement lacks the field {error}") from None
    return [{"policy": each} for each in texts]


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
        if package := arguments.get("local_existing_package"):
            return Code(handler, archive=(root / package).resolve())
        if "filename" in arguments and arguments["filename"] not in archives:
            return Code(handler, archive=(root / arguments["filename"]).resolve())
        source = listed(arguments.get("source_path") or archives[arguments["filename"]])[0]
        path = root / (source["path"] if isinstance(source, Mapping) else source)
        return Code(handler, path.parent if path.is_file() else path)
    return Code(handler)
