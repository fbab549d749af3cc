"""The public surface: everything that a user's program may name, one line for each.

    PYTHONPATH=tests python -m project.public_surface    writes public_surface.txt

A line is a name, for a function with its parameters: `Table.get(key, *, consistent=)`, where `=` marks a default. Commands have
their arguments in the same form.
"""

import ast
import enum
import importlib
import inspect
import re
import sys
import typing
from collections.abc import Iterable, Iterator
from inspect import Parameter
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import click
import pytest
import trio

RECORD = Path(__file__).with_suffix(".txt")
PACKAGES = ("trinamo.client", "trinamo.testing")
PROTOCOLS = re.compile(
    r"__(init|call|a?iter|a?next|a?enter|a?exit|await|[gs]etitem|len|r?(and|or|add|sub)|invert|[lg][te])__"
)
"""The special methods that programs use. `__eq__` and `__repr__` exist always."""


def present_lines() -> set[str]:
    """Return the surface of the code that is imported."""
    return {*_python(), *_plugin(), *_commands(), *_routes(), *_variables()}


def recorded_lines() -> set[str]:
    return set(RECORD.read_text().splitlines())


# -- Python -------------------------------------------------------------------------------------------------------


def _python() -> Iterator[str]:
    """Yield the exported names, and the members of exported classes and of those that their results have."""
    pending: list[tuple[type, bool]] = []
    for package in (*PACKAGES, "trinamo.client.formats"):
        module = importlib.import_module(package)
        for name in module.__all__:
            value = getattr(module, name)
            if inspect.isclass(value):
                yield f"{package}.{name}"
                pending.append((value, True))
            elif not callable(value):
                yield f"{package}.{name}"
            else:
                yield _function(f"{package}.{name}", value)
                pending += [(each, False) for each in _results(value)]
    pending.append((importlib.import_module("trinamo.model.requests.errors").ApiError, False))
    seen: set[tuple[type, bool]] = set()
    while pending:
        kind, exported = found = pending.pop()
        if found in seen:
            continue
        seen.add(found)
        for base in kind.__mro__[1:]:
            if issubclass(base, Exception):
                yield f"{kind.__name__} is a {base.__name__}"
        for name, value in _members(kind):
            if name == "__init__" and not exported:
                continue  # programs only receive these
            if inspect.isfunction(value):
                yield _function(f"{kind.__name__}.{name}", value, skip=1)
            else:
                yield f"{kind.__name__}.{name}"
            pending += [(each, False) for each in _results(value)]


def _members(kind: type) -> Iterator[tuple[str, Any]]:
    """Yield the public members: functions, and for an attribute its property or its type, if that is known."""
    members: dict[str, Any] = {}
    for base in reversed([each for each in kind.__mro__ if each.__module__.startswith("trinamo.")]):
        members |= dict(_assigned(base)) | vars(base)
        members |= {name: _resolved(hint, base) for name, hint in inspect.get_annotations(base).items()}
    for name, value in members.items():
        if not name.startswith("_") or PROTOCOLS.fullmatch(name):
            yield name, value.__func__ if isinstance(value, classmethod) else value


def _assigned(kind: type) -> Iterator[tuple[str, Any]]:
    """Yield the attributes that `__init__` sets, with their class if the line names it."""
    try:
        source = inspect.getsource(vars(kind)["__init__"])
    except KeyError, OSError, TypeError:
        return
    for name, made in re.findall(r"^ +self\.(\w+)(?::.+?)? = (\w*)", source, re.MULTILINE):
        value = vars(sys.modules[kind.__module__]).get(made)
        yield name, value if inspect.isclass(value) else None


def _resolved(hint: Any, owner: Any) -> Any:
    if isinstance(hint, typing.ForwardRef):
        hint = hint.__forward_arg__
    if not isinstance(hint, str):
        return hint
    names = vars(sys.modules[owner.__module__])
    return [names.get(word) for word in re.findall(r"\w+", hint)]


def _results(value: Any, owner: Any = None) -> Iterator[type]:
    """Yield Trinamo's classes in the result of a function or property, or in a type."""
    if isinstance(value, property):
        value = value.fget
    if inspect.isfunction(value):
        owner = inspect.unwrap(value)
        value = owner.__annotations__.get("return")
    if owner is not None:
        value = _resolved(value, owner)
    kind = typing.get_origin(value) or value
    if inspect.isclass(kind) and kind.__module__.startswith("trinamo.") and not kind.__name__.startswith("_"):
        yield kind
    for each in value if isinstance(value, list) else typing.get_args(value):
        yield from _results(each, owner)


def _function(name: str, function: Any, skip: int = 0) -> str:
    parameters: list[Parameter] = []
    for each in list(inspect.signature(function).parameters.values())[skip:]:
        if typing.get_origin(each.annotation) is typing.Unpack:
            keys = typing.get_type_hints(*typing.get_args(each.annotation))
            parameters += [Parameter(key, Parameter.KEYWORD_ONLY, default=None) for key in keys]
        elif not each.name.startswith("_") or each.kind is not Parameter.KEYWORD_ONLY:
            parameters.append(each)
    prefix = "async " if inspect.iscoroutinefunction(function) else ""
    return prefix + name + _written(parameters)


def _written(parameters: Iterable[Parameter]) -> str:
    bare = [
        Parameter(each.name, each.kind, default=each.empty if each.default is each.empty else None)
        for each in parameters
    ]
    return str(inspect.Signature(bare)).replace("=None", "=")


# -- pytest, the command line, the control API ----------------------------------------------------------------------


def _plugin() -> Iterator[str]:
    plugin = importlib.import_module("trinamo.testing.plugin")
    for name, value in vars(plugin).items():
        marker = getattr(value, "_fixture_function_marker", None)
        if marker is not None and not name.startswith("_"):
            yield f"fixture {name}, scope {marker.scope}"
    parser, config = (
        Mock(),
        Mock(stash=pytest.Stash(), option=object()),
    )  # they only note what the plugin declares
    plugin.pytest_addoption(parser)
    for call in parser.getgroup.return_value.addoption.call_args_list:
        yield from (f"pytest {option}" for option in call.args)
    yield from (f"setting {call.args[0]}" for call in parser.addini.call_args_list)
    plugin.pytest_configure(config)
    for call in config.addinivalue_line.call_args_list:
        mark, keywords = re.findall(r"^(\w+)\((.*?)\)", call.args[1])[0]
        yield from (f"mark {mark} takes {keyword}" for keyword in keywords.split(", "))


def _commands() -> Iterator[str]:
    main = importlib.import_module("trinamo.cli.main")
    yield from _command("trinamo", main.trinamo)


def _command(path: str, command: click.Command) -> Iterator[str]:
    """Yield a command with its arguments and required options, each option, and each choice."""
    context = click.Context(command)
    needs: list[Parameter] = []
    for number, argument in enumerate(each for each in command.params if isinstance(each, click.Argument)):
        if argument.nargs == -1:
            needs += [Parameter(f"a{number}", Parameter.POSITIONAL_ONLY)] if argument.required else []
            needs.append(Parameter("more", Parameter.VAR_POSITIONAL))
            break
        default = Parameter.empty if argument.required else None
        needs.append(Parameter(f"a{number}", Parameter.POSITIONAL_ONLY, default=default))
    for each in command.params:
        names = [*each.opts, *each.secondary_opts] if isinstance(each, click.Option) else ["ARGUMENT"]
        if isinstance(each, click.Option):
            value = "" if each.is_flag or each.count else " VALUE" * each.nargs
            yield from (f"{path} {name}{value}" for name in names)
            if each.multiple:
                yield from (f"{path} {name} may be repeated" for name in names)
            for variable in [each.envvar] if isinstance(each.envvar, str) else each.envvar or ():
                yield from (f"{path} {name} is read from {variable}" for name in names)
            if each.required:
                needs.append(Parameter(names[0].strip("-").replace("-", "_") + "_", Parameter.KEYWORD_ONLY))
        for choice in getattr(each.type, "choices", ()):
            yield f"{path} {names[0]} {choice.value if isinstance(choice, enum.Enum) else choice}"
    yield path + _written(needs)
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            subcommand = command.get_command(context, name)
            assert subcommand is not None
            yield from _command(f"{path} {name}", subcommand)


def control_routes() -> list[Any]:
    """Return the table of routes that a server has."""
    from trinamo.gateway.control_router import ControlPolicy
    from trinamo.server.config import Config
    from trinamo.server.launch.clusters import open_cluster
    from trinamo.server.service.control_api import make_router

    async def read() -> list[Any]:
        return list(make_router(open_cluster(Config()), ControlPolicy(), Mock()).routes)

    return trio.run(read)


def _routes() -> Iterator[str]:
    """Yield the control requests and the verbs of faults."""
    for route in control_routes():
        yield f"{route.method} /_trinamo/{route.path}"
    verbs = importlib.import_module("trinamo.faults.verbs")
    yield from (f"fault {alias}" for alias in verbs.ALIASES)
    for name, verb in verbs.VERBS.items():
        yield f"fault {name}"
        yield from (f"fault {name} takes {field}" for field in verb.fields)


def _variables() -> Iterator[str]:
    """Yield the environment variables that the client, the command and the plugin name. A prefix is no variable."""
    handlers = "trinamo.server.launch", "trinamo.templates.handlers"
    for package in (*PACKAGES, "trinamo.cli", "trinamo.bugs.sources", *handlers):
        for file in Path(next(iter(importlib.import_module(package).__path__))).rglob("*.py"):
            for node in ast.walk(ast.parse(file.read_text())):
                if isinstance(node, ast.Constant) and re.fullmatch(
                    r"(AWS|TRINAMO)_\w*[^\W_]", str(node.value)
                ):
                    yield f"variable {node.value!s}"


def record() -> None:
    RECORD.write_text("".join(f"{line}\n" for line in sorted(present_lines())))


if __name__ == "__main__":
    record()
