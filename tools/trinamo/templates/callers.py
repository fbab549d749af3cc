"""Who asks for a template to be read. Each caller takes parameters in its own way, and a message must name that way."""

import json
from collections.abc import Mapping
from enum import Enum, auto

from trinamo.base.shell import command_line


class Caller(Enum):
    COMMAND = auto()
    PYTEST_SETTINGS = auto()
    PYTHON = auto()
    """A marker or a function with the argument `parameters`."""
    NPM_PACKAGE = auto()

    @property
    def parameters(self) -> str:
        """The flag, setting or argument that takes parameters."""
        return {
            Caller.COMMAND: "--parameter",
            Caller.PYTEST_SETTINGS: "the setting dynamodb_parameters",
            Caller.PYTHON: "parameters=",
            Caller.NPM_PACKAGE: '"trinamo.parameters" in package.json',
        }[self]

    def advice(self, name: str) -> str:
        """Return how to give a parameter."""
        entry = json.dumps({name: "…"}, ensure_ascii=False)
        step = {
            Caller.COMMAND: f"--parameter {command_line([name])}=…",
            Caller.PYTEST_SETTINGS: f"add {name}=… to the setting dynamodb_parameters",
            Caller.PYTHON: f"parameters={entry}",
            Caller.NPM_PACKAGE: f'add "parameters": {entry} to "trinamo" in package.json',
        }[self]
        return f"give it as a parameter ({step})"

    def options(self, parameters: Mapping[str, str], region: str | None) -> str:
        """Return what a command or the npm package needs for these parameters and this Region."""
        if self is Caller.NPM_PACKAGE:
            fields = {"parameters": dict(parameters), "flags": [f"--region={region}"] if region else []}
            text = json.dumps({name: value for name, value in fields.items() if value}, ensure_ascii=False)
            return f'{text[1:-1]} to "trinamo" in package.json'
        flags = [word for each in parameters.items() for word in ("--parameter", "=".join(each))]
        return command_line([*flags, *(["--region", region] if region else [])])
