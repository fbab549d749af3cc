"""Turns what chaos has found into findings, which hold no live objects."""

import os
from collections.abc import Iterator

import attrs
import pytest

from trinamo.base.shell import command_line
from trinamo.findings import model


def finding_of(found: model.Finding, item: pytest.Item) -> model.Finding:
    """Return a finding of the engine for one of the tests that reach it.

    Its command works in the folder in which pytest was started.
    """
    first_lines = {step.caller: step.location for step in reversed(found.steps) if step.location is not None}
    # A second caller that begins at another line may come from another test.
    is_one_call = len(set(first_lines.values())) <= 1
    config = item.config
    tests = [_from_start(found.test, item)] if is_one_call else _named_tests(config)
    command = ["pytest", *tests, *_kept_options(config), f"--dynamodb-chaos-only={found.kind}"]
    return attrs.evolve(found, test=item.nodeid, repeat=command_line(command))


def _from_start(test: str, item: pytest.Item) -> str:
    """The path in a test's ID begins at pytest's root directory, unless the test is outside it."""
    file, separator, name = test.partition("::")
    path = item.path if file == item.nodeid.partition("::")[0] else item.config.rootpath / file
    start = item.config.invocation_params.dir
    shown = os.path.relpath(path, start) if path.anchor == start.anchor else str(path)
    return shown.replace(os.sep, "/") + separator + name


def _named_tests(config: pytest.Config) -> list[str]:
    return config.getoption("file_or_dir") or []


def _kept_options(config: pytest.Config) -> Iterator[str]:
    if settings := config.getoption("inifilename"):
        yield from ("-c", str(settings))
    if config.getoption("--trinamo"):
        yield "--trinamo"
