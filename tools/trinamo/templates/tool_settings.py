"""Settings beside a template that its deployment tool would apply: those of `samconfig.toml`, and Terraform's workspace.

They are only named in a note, because applying them would rename the tables that users already have.
"""

import shlex
import tomllib
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from trinamo.templates.reading import Given


class ToolSettings(NamedTuple):
    """`subject` names them in a note."""

    subject: str
    parameters: dict[str, str]
    region: str | None = None


def settings_beside(paths: list[Path], given: Given) -> Iterator[ToolSettings]:
    """Yield the settings in the directories of files, without the parameters that the user has given."""
    for directory in dict.fromkeys(path if path.is_dir() else path.parent for path in paths):
        for found in (*_of_sam(directory / "samconfig.toml"), *_of_terraform(directory, given)):
            unused = {name: value for name, value in found.parameters.items() if name not in given.parameters}
            if unused or found.region:
                yield found._replace(parameters=unused)


def _of_sam(path: Path) -> Iterator[ToolSettings]:
    # A file that SAM would reject changes no deployment.
    with suppress(ValueError, TypeError, AttributeError, RecursionError):
        sections = tomllib.loads(_text_of(path)).get("default", {})
        values: dict[str, Any] = {}
        for command in ("global", "deploy"):
            values |= sections.get(command, {}).get("parameters", {})
        overrides = values.get("parameter_overrides", [])
        words = shlex.split(overrides if isinstance(overrides, str) else " ".join(overrides))
        pairs = (each.removeprefix("ParameterKey=").replace(",ParameterValue=", "=") for each in words)
        parameters = dict(each.partition("=")[::2] for each in pairs)
        if isinstance(values.get("stack_name"), str):
            parameters["AWS::StackName"] = values["stack_name"]
        region = values.get("region")
        yield ToolSettings(str(path), parameters, region if isinstance(region, str) else None)


def _of_terraform(directory: Path, given: Given) -> Iterator[ToolSettings]:
    selected = given.environment.get("TF_WORKSPACE") or _text_of(directory / ".terraform" / "environment")
    if (name := selected.strip()) not in ("", "default"):
        yield ToolSettings(f"{directory}: the workspace {name}", {"terraform.workspace": name})


def _text_of(path: Path) -> str:
    with suppress(OSError, UnicodeDecodeError):
        if path.is_file():  # a pipe would block
            return path.read_text(encoding="utf-8-sig")
    return ""
