"""Reads the templates and flags that a JavaScript project names in the field "trinamo" of its package.json.

The npm package passes the same settings to a server that it starts itself, so the tests get the same server either way.
"""

import json
from pathlib import Path
from typing import Any

import click


def with_flags(arguments: list[str], folder: Path) -> list[str]:
    """Return the arguments behind the flags of the folder's package.json, so that they take precedence. Raises `click.UsageError`."""
    path = folder / "package.json"
    try:
        flags = json.loads(path.read_bytes())["trinamo"]["flags"]
    except (OSError, ValueError, LookupError, TypeError):  # the file names no flags
        return arguments
    if not isinstance(flags, list) or not all(isinstance(each, str) for each in flags):
        raise click.UsageError(f'{path}: "trinamo.flags" must be a list of strings')
    own = arguments[: arguments.index("--")] if "--" in arguments else arguments
    # The npm package passes them itself, and some flags add up.
    is_given = any(own[start : start + len(flags)] == flags for start in range(len(own)))
    return arguments if is_given else [*flags, *arguments]


def with_templates(values: dict[str, Any], folder: Path) -> dict[str, Any]:
    """Return the values of the flags, with `--init` from the folder's package.json if none is given. Raises `click.UsageError`."""
    path = folder / "package.json"
    try:
        settings = json.loads(path.read_bytes())["trinamo"]
        init, parameters = settings["init"], settings.get("parameters", {})
    except (OSError, ValueError, LookupError, TypeError):  # the file names no templates
        return values
    if values["init"]:
        return values
    names = init if isinstance(init, list) else [init]
    for name in names:
        if not isinstance(name, str) or not (folder / name).exists():
            raise click.UsageError(f'{path}: "trinamo.init" names {name!r}, which is not a file or directory')
    if not isinstance(parameters, dict):
        raise click.UsageError(f'{path}: "trinamo.parameters" must be an object with strings')
    flags = values["parameters"]
    overridden = {flag.partition("=")[0] for flag in flags}
    defaults = [f"{name}={value}" for name, value in parameters.items() if name not in overridden]
    return values | {"init": tuple(folder / name for name in names), "parameters": (*defaults, *flags)}
