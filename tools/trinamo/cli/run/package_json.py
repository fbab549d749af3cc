"""Reads the templates, functions, flags, nodes, keys and servers that a JavaScript project names in the field "trinamo" of its package.json.

The npm package passes the same settings to a server that it starts itself, so the tests get the same server either way.
"""

import json
import re
from pathlib import Path
from typing import Any, Final

import click
from click.core import ParameterSource

from trinamo.base.aws_variables import read_test_keys
from trinamo.base.run_mark import is_server_url
from trinamo.cli.serve.csv_seeds import InitPath, remedy_if_missing

_NO_SETTING: Final = (OSError, ValueError, RecursionError, LookupError, TypeError)
"""The errors for a file that is missing or invalid, or that lacks the field. `report_unreadable` names an invalid file once."""
_DECIDE_NODES: Final = ("nodes", "replicas", "processes", "spread_leaders", "data", "upstream")
"""These flags take precedence over the field `nodes`. A data directory would keep its one node for good."""


def report_unreadable(folder: Path) -> None:
    """Say so if the folder's package.json cannot be read. Raises `click.UsageError` if the run would lose its settings."""
    path = folder / "package.json"
    try:
        json.loads(content := path.read_bytes())
    except FileNotFoundError:
        pass
    except OSError as error:
        click.echo(f"trinamo: {path} is ignored, because it cannot be read: {error.strerror}", err=True)
    except (ValueError, RecursionError) as error:
        if re.search(rb'"trinamo"\s*:\s*\{', content):
            raise click.UsageError(f"{path} is not valid JSON, so correct it: {error}") from None
        click.echo(f"trinamo: {path} is ignored, because it is not valid JSON: {error}", err=True)


def with_flags(arguments: list[str], folder: Path) -> list[str]:
    """Return the arguments behind the flags of the folder's package.json, so that they take precedence. Raises `click.UsageError`."""
    path = folder / "package.json"
    try:
        flags = json.loads(path.read_bytes())["trinamo"]["flags"]
    except _NO_SETTING:  # the file names no flags
        return arguments
    if not isinstance(flags, list) or not all(isinstance(each, str) for each in flags):
        raise click.UsageError(f'{path}: "trinamo.flags" must be a list of strings')
    before_command = arguments[: arguments.index("--")] if "--" in arguments else arguments
    # The npm package passes these flags itself. They must not be added again, because some flags add up.
    is_given = any(
        before_command[start : start + len(flags)] == flags for start in range(len(before_command))
    )
    return arguments if is_given else [*flags, *arguments]


def with_nodes(values: dict[str, Any], folder: Path, context: click.Context) -> dict[str, Any]:
    """Return the values of the flags, with one node if package.json asks for it and they allow it. Raises `click.UsageError`."""
    path = folder / "package.json"
    try:
        nodes = json.loads(path.read_bytes())["trinamo"]["nodes"]
    except _NO_SETTING:  # the file names no nodes
        return values
    if isinstance(nodes, bool) or nodes not in (1, 3):
        raise click.UsageError(f'{path}: "trinamo.nodes" must be the number 1 or 3')
    is_decided = ParameterSource.COMMANDLINE in map(context.get_parameter_source, _DECIDE_NODES)
    reads_from_followers = values["mode"] == "realistic"
    # Three nodes are the default. Realistic mode needs them, because its stale reads come from the other replicas.
    if nodes == 3 or is_decided or reads_from_followers:
        return values
    # The server quotes `one_node_reason` when it rejects a fault that needs several nodes.
    return values | {"nodes": 1, "one_node_reason": '"trinamo.nodes" is 1 in package.json: set it to 3'}


def with_test_keys(values: dict[str, Any], folder: Path) -> dict[str, Any]:
    """Return the values of the flags, with the keys of package.json if none are given. Raises `click.UsageError`."""
    path = folder / "package.json"
    try:
        keys = json.loads(path.read_bytes())["trinamo"]["testKeys"]
    except _NO_SETTING:  # the file names no keys
        return values
    try:
        read_test_keys(keys if isinstance(keys, str) else "")
    except ValueError as error:
        raise click.UsageError(f'{path}: "trinamo.testKeys" {error}') from None
    return values if values["test_keys"] is not None else values | {"test_keys": keys}


def with_other_endpoints(values: dict[str, Any], folder: Path) -> dict[str, Any]:
    """Return the values of the flags, with an `--other-endpoint` for each server of `passThrough`. Raises `click.UsageError`."""
    path = folder / "package.json"
    try:
        hosts = json.loads(path.read_bytes())["trinamo"]["passThrough"]
    except _NO_SETTING:  # the file names no hosts
        return values
    if not isinstance(hosts, list) or not all(isinstance(each, str) for each in hosts):
        raise click.UsageError(f'{path}: "trinamo.passThrough" must be a list of hosts or URLs')
    urls = (each if "://" in each else f"http://{each}" for each in hosts)
    return values | {"other_endpoints": (*values["other_endpoints"], *filter(is_server_url, urls))}


def with_functions(values: dict[str, Any], folder: Path) -> dict[str, Any]:
    """Return the values of the flags, with a `--function` for each function of package.json. Raises `click.UsageError`."""
    path = folder / "package.json"
    try:
        functions = json.loads(path.read_bytes())["trinamo"]["functions"]
    except _NO_SETTING:  # the file names no functions
        return values
    if not isinstance(functions, list) or not all(isinstance(each, str) for each in functions):
        raise click.UsageError(f'{path}: "trinamo.functions" must be a list of names, such as ["Totals"]')
    # A flag for the same function takes precedence.
    given = {each.partition("=")[0] for each in values["functions"]}
    defaults = [each for each in functions if each.partition("=")[0] not in given]
    return values | {"functions": (*defaults, *values["functions"])}


def with_templates(values: dict[str, Any], folder: Path) -> dict[str, Any]:
    """Return the values of the flags, with `--init` from the folder's package.json if none is given. Raises `click.UsageError`."""
    path = folder / "package.json"
    try:
        settings = json.loads(path.read_bytes())["trinamo"]
        init, parameters = settings["init"], settings.get("parameters", {})
    except _NO_SETTING:  # the file names no templates
        return values
    if values["init"]:
        return values
    names = init if isinstance(init, list) else [init]
    for name in names:
        # A name is a path, or TABLE=FILE for a CSV file with items.
        if not isinstance(name, str) or not any(
            (folder / each).exists() for each in (name, name.split("=", 1)[-1])
        ):
            remedy = remedy_if_missing(Path(str(name)))
            raise click.UsageError(
                f'{path}: "trinamo.init" names {name!r}, which is not a file or directory{remedy}'
            )
    if not isinstance(parameters, dict):
        raise click.UsageError(f'{path}: "trinamo.parameters" must be an object with strings')
    flags = values["parameters"]
    overridden = {flag.partition("=")[0] for flag in flags}
    defaults = [f"{name}={value}" for name, value in parameters.items() if name not in overridden]
    paths = tuple(InitPath().convert(_within(folder, name), None, None) for name in names)
    return values | {"init": paths, "parameters": (*defaults, *flags)}


def _within(folder: Path, name: str) -> str:
    """Return a value of `--init` whose path is relative to the folder."""
    table, equals, file = name.partition("=")
    if equals and not (folder / name).exists():
        return f"{table}={folder / file}"
    return str(folder / name)
