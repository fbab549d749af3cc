"""Reads the templates that a JavaScript project names in the field "trinamo" of its package.json.

The npm package passes the same settings to a server that it starts itself, so the tests get the same tables either way.
"""

import json
from pathlib import Path
from typing import Any

import click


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
