"""The options of a run of pytest that its `repeat` and `replay` commands need.

Other options are left out, because they could overwrite a report, or fail a run of one test.
"""

import os
import re
import shlex
import sys
from collections.abc import Iterator, Sequence
from itertools import takewhile
from pathlib import Path
from typing import Final

import pytest

from trinamo.reporting.commands import runner_command
from trinamo.reporting.redaction import HIDDEN, without_secrets, without_value
from trinamo.testing.patches.pytest import ungrouped_options

_SETTINGS: Final = ("dynamodb_", "trinamo", "python", "asyncio_", "anyio_", "trio_", "usefixtures", "addopts")
# Other settings may be the project's own, or hold its options. `runner_command` hides the values of parameters.
_SETTINGS_IN_FILES: Final = (
    r"(dynamodb_(tables|types|parameters|deployment|test_code)|trinamo|pythonpath|\w+_mode)="
)
_OPTIONS: Final = ("--rootdir", "--confcutdir", "--dynamodb-seed", "--asyncio-mode", "--ds", "--dc")


def pytest_command(
    item: pytest.Item, tests: Sequence[str], own: Sequence[str], *, for_file: bool = False
) -> str:
    """Return a command that runs `tests` with the options `own`, in the folder in which pytest was started."""
    config = item.config
    given = *_settings(config, for_file), *_arguments(config, for_file)
    options = without_secrets([*given, *_import_path(item), *own])
    if config.getoption("--runxfail", False):  # or pytest hides the failure
        options.append("--runxfail")
    return runner_command(["pytest", *tests, *options], config.invocation_params.dir, for_file=for_file)


def _settings(config: pytest.Config, for_file: bool) -> Iterator[str]:
    for flag, name in ("-c", "inifilename"), ("-m", "markexpr"):
        if value := config.getoption(name):
            yield from (flag, str(value))
    if config.getoption("--trinamo"):
        yield "--trinamo"
    for override in config.getoption("override_ini") or ():
        if override.startswith(_SETTINGS):
            hides = for_file and not re.match(_SETTINGS_IN_FILES, override)
            yield from ("-o", without_value(override) if hides else override)
    for name in _OPTIONS:
        if (value := config.getoption(name, None)) is not None:
            yield f"{name}={HIDDEN if for_file and name in ungrouped_options(config) else value}"


def _arguments(config: pytest.Config, for_file: bool) -> Iterator[str]:
    """These options have defaults, so only the command line shows whether they are given."""
    of_project = ungrouped_options(config)
    values_max = {"-p": 1, "--import-mode": 1, **of_project}
    words = [str(word) for word in config.invocation_params.args]
    for at, word in enumerate(words):
        if (name := word.partition("=")[0]) in values_max:
            values = takewhile(_is_value, words[at + 1 :][: values_max.get(word, 0)])
            hides = for_file and name in of_project
            yield without_value(word) if hides else word
            yield from (HIDDEN if hides else without_secrets([word, value])[1] for value in values)


def _is_value(word: str) -> bool:
    return not re.fullmatch(r"-[-a-zA-Z][\w-]*(=.*)?", word)


def _import_path(item: pytest.Item) -> list[str]:
    """Unlike `pytest`, `python -m pytest` lets tests import from the working directory."""
    config, start = item.config, item.config.invocation_params.dir
    program = getattr(config, "workerinput", {}).get("mainargv", sys.argv)[:1]
    can_set_path = config.inipath is not None or pytest.version_tuple >= (8, 1)
    if not (can_set_path and Path(*program).match("pytest/__main__.py")):
        return []
    paths = config.getini("pythonpath")
    if start in (*paths, item.path.parent):
        return []
    base = config.inipath.parent if config.inipath else start
    shown = (
        os.path.relpath(each, base) if each.anchor == base.anchor else str(each) for each in (*paths, start)
    )
    return ["-o", f"pythonpath={shlex.join(shown)}"]
