"""Prepares a finding of the engine for a test's report, by adding the command with which the user can repeat it."""

import os
from collections.abc import Sequence

import attrs
import pytest

from trinamo.bugs.findings import model
from trinamo.testing.pytest_hooks.kept_options import pytest_command
from trinamo.testing.pytest_hooks.marks import allows_all_effects


def finding_of(found: model.Finding, item: pytest.Item, earlier_writers: Sequence[str] = ()) -> model.Finding:
    """Return a finding of the engine for one of the tests that reach it.

    Its command works in the folder in which pytest was started. The test may need the data of `earlier_writers`.
    """
    config = item.config
    # If the finding's own test is not enough, as for a race with another test's call, the command selects the same tests as
    # this run.
    needs_others = earlier_writers or found.may_need_other_test
    tests = _named_tests(config) if needs_others else [_from_start(found.test, item)]
    flags = ["--dynamodb-chaos-allow-effects"] if allows_all_effects(config) else []
    if upstream := config.getoption("--dynamodb-upstream"):
        flags.append(f"--dynamodb-upstream={upstream}")
    if config.getoption("--dynamodb-allow-writes"):
        flags.append("--dynamodb-allow-writes")
    flags.append(f"--dynamodb-chaos-only={found.kind}")
    # The variant for report files leaves out the values of the project's options and parameters.
    command, in_files = pytest_command(item, tests, flags), pytest_command(item, tests, flags, for_file=True)
    others = (*earlier_writers, *found.other_tests)
    return attrs.evolve(
        found,
        test=item.nodeid,
        is_only_reached=found.test != item.nodeid,
        other_tests=others,
        repeat=command,
        repeat_in_files=in_files,
    )


def _from_start(test: str, item: pytest.Item) -> str:
    """Return a test's ID with its path relative to the folder in which pytest was started.

    The path in an ID begins at pytest's root directory, unless the test is outside it.
    """
    file, separator, name = test.partition("::")
    path = item.path if file == item.nodeid.partition("::")[0] else item.config.rootpath / file
    start = item.config.invocation_params.dir
    shown = os.path.relpath(path, start) if path.anchor == start.anchor else str(path)
    return shown.replace(os.sep, "/") + separator + name


def _named_tests(config: pytest.Config) -> list[str]:
    """Return the arguments with which the user has selected the tests of this run."""
    keyword = config.getoption("keyword")
    return [*(config.getoption("file_or_dir") or ()), *(["-k", keyword] if keyword else [])]
