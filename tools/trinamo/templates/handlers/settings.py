"""The variables, the name and the memory of a local handler.

A variable has the template's value, if that is known here or given by `--parameter`. Otherwise it has the shell's value.
The last resort is a stand-in, such as the logical ID of a topic. A setting that cannot be read never stops the start.
"""

import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, Final

import attrs

from trinamo.server.init.source import Source
from trinamo.server.init.tables import InitialTable
from trinamo.server.launch.child_environment import environment_of
from trinamo.server.launch.hints import SERVICE_IDS, endpoint_variable
from trinamo.server.triggers.functions import LocalHandler
from trinamo.templates.environments import names_and_arns
from trinamo.templates.reading import DeclaredFunction, text_of
from trinamo.templates.survey import UNREADABLE, cause_of

_TIME_ZONE: Final = {"TZ": "UTC"}  # Lambda's
_ROLE_ARN: Final = re.compile(r"arn:[\w-]+:iam::[0-9]{12}:role/.+")


def inherited_variables(declared: Mapping[str, str]) -> dict[str, str]:
    """Return the shell's variables, with those of the template above them."""
    variables = {**_TIME_ZONE, **os.environ, **declared}
    # The handler runs in its own folder. A relative entry is looked up there first, and then where the user wrote it.
    for name in filter(os.environ.get, ("PYTHONPATH", "NODE_PATH")):
        absolute = [os.path.abspath(each) for each in os.environ[name].split(os.pathsep) if each]
        entries = [*variables[name].split(os.pathsep), *absolute]
        variables[name] = os.pathsep.join(dict.fromkeys(entries))
    for signing_name in SERVICE_IDS:  # aws_redirect.cjs knows only the name in a signature
        if url := variables.get(endpoint_variable(signing_name)):
            variables.setdefault(f"AWS_ENDPOINT_URL_{signing_name.upper()}", url)
    return variables


def with_settings(
    handler: LocalHandler,
    function: DeclaredFunction,
    source: Source,
    tables: Sequence[InitialTable],
    notes: list[str],
) -> LocalHandler:
    """Return the handler with the settings of its function in the template, and add notes."""

    def setting(what: str, evaluate: Callable[[], Any]) -> str | None:
        try:
            value = evaluate()
            return None if value is None else text_of(value, source)
        except UNREADABLE as error:
            notes.append(f"{cause_of(error, source)}; {handler.name} runs with the default {what}")
            return None

    role = _role_of(function)
    of_reader = function.reading.found.notes
    told = len(of_reader)
    declared = _TIME_ZONE | dict(_variables(handler.name, function, source, names_and_arns(tables), notes))
    notes.extend(of_reader[told:])  # such as that on a random name of Terraform
    if level := setting("log level", function.log_level):
        declared["AWS_LAMBDA_LOG_LEVEL"] = level
    memory_mb = setting("memory size", function.memory_mb) or handler.memory_mb
    if not memory_mb.isdecimal():
        notes.append(
            f"{source}: {memory_mb} is not a number; {handler.name} runs with the default memory size"
        )
        memory_mb = handler.memory_mb
    return attrs.evolve(
        handler,
        timeout_s=function.timeout_s,
        environment=partial(environment_of, inherited_variables(declared)),
        declared_name=setting("name", function.name),
        memory_mb=memory_mb,
        role=role,
        variables=declared,
    )


def _role_of(function: DeclaredFunction) -> str | None:
    """No note is needed for a role that is unknown here, because no loaded policy can refer to it."""
    try:
        arn = str(function.role())
    except UNREADABLE:
        return None
    return arn if _ROLE_ARN.fullmatch(arn) else None


def _variables(
    name: str, function: DeclaredFunction, source: Source, of_tables: set[str], notes: list[str]
) -> Iterator[tuple[str, str]]:
    """Yield the template's variables. Each that is missing or has a stand-in gets a note."""
    try:
        variables = {str(variable): evaluate for variable, evaluate in function.variables()}
    except UNREADABLE as error:
        notes.append(f"{cause_of(error, source)}; {name} runs without its variables")
        return
    of_reader = function.reading.found.notes
    for variable, evaluate in variables.items():
        told, imports = len(of_reader), function.reading.service_imports
        try:
            with function.reading.catching_stand_ins() as unknown:
                value = evaluate()
            if value is None:
                continue
            text = text_of(value, source)
        except UNREADABLE as error:
            if variable in os.environ:
                yield variable, os.environ[variable]
            else:
                notes.append(f"{cause_of(error, source)}; {name} runs without the variable {variable}")
            continue
        is_stand_in = bool(unknown) and text not in of_tables
        if is_stand_in:
            del of_reader[told:]  # they would be wrong if the shell has the variable
        if is_stand_in and variable not in os.environ:
            # The value is not shown, because its other parts may be secrets.
            notes.append(
                f"{source}: the variable {variable} of {name} has a stand-in for {unknown[0]}, "
                f"which is only known on AWS: set {variable} in the shell, or {function.reading.advice(unknown[0])}"
            )
        # A service may export the URL of a deployed API, which projects replace in the shell.
        is_replaceable = is_stand_in or function.reading.service_imports > imports
        yield variable, os.environ.get(variable, text) if is_replaceable else text
