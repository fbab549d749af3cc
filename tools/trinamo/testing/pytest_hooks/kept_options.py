"""Builds the pytest command with which a user can run one test again, as the `repeat` and `replay` lines of a report show it.

The command keeps those options of the present run that the test may need, such as `-c`, `--trinamo` and the options that the
project declares in conftest.py. Other options are left out, because they could overwrite a report, or fail a run of one test.

The value of an option may be a secret. Known forms of secrets are always hidden. A command `for_file` goes into a report file,
which others may read, so it also hides the values of the project's own options.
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

from trinamo.bugs.sources.commands import runner_command
from trinamo.bugs.sources.redaction import HIDDEN, without_secrets, without_value
from trinamo.testing.patches.pytest import ungrouped_options

_SETTINGS: Final = ("dynamodb_", "trinamo", "python", "asyncio_", "anyio_", "trio_", "usefixtures", "addopts")
"""The prefixes of the settings whose `-o NAME=VALUE` is kept."""
_SETTINGS_IN_FILES: Final = (
    r"(dynamodb_(tables|types|parameters|deployment|test_code)|trinamo|pythonpath|\w+_mode)="
)
"""The settings whose values a file may show. The others may be the project's own, or hold its options.

`runner_command` hides the values in `dynamodb_parameters`.
"""
_OPTIONS: Final = ("--rootdir", "--confcutdir", "--dynamodb-seed", "--asyncio-mode", "--ds", "--dc")
"""These options are kept if they have a value. The last two belong to pytest-django."""


def pytest_command(
    item: pytest.Item, tests: Sequence[str], own: Sequence[str], *, for_file: bool = False
) -> str:
    """Return a command that runs `tests` with the kept options and with `own`, in the folder in which pytest was started."""
    config = item.config
    given = *_settings(config, for_file), *_arguments(config, for_file)
    options = without_secrets([*given, *_import_path(item), *own])
    if config.getoption("--runxfail", False):  # or pytest hides the failure
        options.append("--runxfail")
    return runner_command(["pytest", *tests, *options], config.invocation_params.dir, for_file=for_file)


def _settings(config: pytest.Config, for_file: bool) -> Iterator[str]:
    """Yield the kept options that can be read from pytest's parsed configuration."""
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
    """Yield `-p`, `--import-mode` and the project's own options, with their values, as the command line has them.

    These options have defaults, so the parsed configuration does not show whether they were given.
    """
    project_options = ungrouped_options(config)
    values_max = {"-p": 1, "--import-mode": 1, **project_options}
    words = [str(word) for word in config.invocation_params.args]
    for position, word in enumerate(words):
        if (name := word.partition("=")[0]) in values_max:
            # A word of the form --name=value is no key of `values_max`, so it takes no further words.
            values = takewhile(_is_value, words[position + 1 :][: values_max.get(word, 0)])
            hides = for_file and name in project_options
            yield without_value(word) if hides else word
            yield from (HIDDEN if hides else without_secrets([word, value])[1] for value in values)


def _is_value(word: str) -> bool:
    """Whether a word of the command line does not look like an option."""
    return not re.fullmatch(r"-[-a-zA-Z][\w-]*(=.*)?", word)


def _import_path(item: pytest.Item) -> list[str]:
    """Return an option that adds the working directory to the import path, if the test may need that.

    `python -m pytest` lets tests import from the working directory. The command that we print begins with `pytest`, which does not.
    """
    config, working_dir = item.config, item.config.invocation_params.dir
    # A worker of pytest-xdist has the controller's command line in `mainargv`.
    program = getattr(config, "workerinput", {}).get("mainargv", sys.argv)[:1]
    can_set_path = config.inipath is not None or pytest.version_tuple >= (8, 1)
    if not (can_set_path and Path(*program).match("pytest/__main__.py")):
        return []
    paths = config.getini("pythonpath")
    if working_dir in (*paths, item.path.parent):
        return []
    base = config.inipath.parent if config.inipath else working_dir
    shown = (
        os.path.relpath(path, base) if path.anchor == base.anchor else str(path)
        for path in (*paths, working_dir)
    )
    return ["-o", f"pythonpath={shlex.join(shown)}"]
