"""Builds every `repeat` and `replay` command. A command keeps the settings of its run, but not its secrets.

For a race that `trinamo run --chaos --init app.yaml --html out.html -- npm test` has found, the command is:

    trinamo run --chaos --init app.yaml --chaos-only race --chaos-test NAME -- npm test

If a finding may need another test's call or data, its command runs all the tests of the run.

A command `for_file` goes into a report that others may read, so it hides more values than one for the terminal.
"""

import json
import os
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from trinamo.base.shell import command_line
from trinamo.bugs.sources.redaction import without_arguments, without_parameters, without_secrets

RUN_VARIABLE: Final = "TRINAMO_RUN_WORDS"

_NOT_REPEATED: Final = {
    **dict.fromkeys(("--", "--update-baseline", "--advice", "--usage", "--policy"), False),
    **dict.fromkeys(("-v", "--verbose"), False),
    **dict.fromkeys(("--chaos-only", "--chaos-budget", "--html", "--sarif", "--baseline"), True),
    **dict.fromkeys(("--chaos-test", "--policy-file", "--control-token"), True),
}
"""The flags of `trinamo run` that a new command leaves out, each with whether it takes a value."""
_NOT_FOR_SERVER: Final = {
    **dict.fromkeys(("--chaos", "--chaos-allow-effects", "--fail-on-advice"), False),
    "--deployment": True,
}
"""The further flags that it leaves out if it needs `trinamo run` only for the server."""


def run_command(command: Sequence[str], kind: str, tests: Sequence[str], *, for_file: bool = False) -> str:
    """Return the `trinamo run` that tries one behavior on `tests`, or on all tests if none is named."""
    selection = ["--chaos-only", kind, *(word for test in tests if test for word in ("--chaos-test", test))]
    flags, command = _run_words(command, _NOT_REPEATED), without_secrets(command)
    if for_file:
        flags, command = list(without_parameters(flags)), list(without_arguments(command))
    return command_line([*flags, *selection, "--", *command], in_one_line=True)


def run_variable(command: Sequence[str]) -> str:
    """Return the value of `RUN_VARIABLE`, from which `command` learns how to start the same server."""
    return json.dumps([*_run_words(command, _NOT_REPEATED | _NOT_FOR_SERVER), "--"])


def runner_command(
    words: Sequence[str], folder: Path, variables: Mapping[str, str] | None = None, *, for_file: bool = False
) -> str:
    """Return the command of a test runner in `folder`. Under `trinamo run`, it needs the same tables and variables."""
    is_same_folder = Path(os.environ.get("TRINAMO_ROOT", "")) == folder  # the flags have relative paths
    server = json.loads(os.environ.get(RUN_VARIABLE, "[]")) if is_same_folder else []
    words = [*server, *words]
    return command_line(without_parameters(words) if for_file else words, variables, in_one_line=True)


def _run_words(command: Sequence[str], dropped: Mapping[str, bool]) -> list[str]:
    """Return this process's `trinamo run` with its flags, but without the `dropped` ones and without `command`."""
    arguments = sys.argv[1:]
    flags = iter(arguments[1 : len(arguments) - len(command)] if arguments[:1] == ["run"] else [])
    words = ["npx", "trinamo", "run"] if "TRINAMO_LAUNCHED" in os.environ else ["trinamo", "run"]
    for flag in flags:
        if flag.partition("=")[0] not in dropped:
            words.append(flag)
        elif dropped.get(flag):
            next(flags, None)
    return without_secrets(words)
