"""The command line that makes chaos find one finding again."""

import os
import sys
from collections.abc import Sequence
from typing import Final

from trinamo.base.shell import command_line
from trinamo.findings.model import Finding

_SWITCHES_NOT_REPEATED: Final = ("--", "--update-baseline", "--advice", "--usage", "--policy")
_NOT_REPEATED: Final = (
    "--chaos-only",
    "--chaos-test",
    "--chaos-budget",
    "--html",
    "--sarif",
    "--baseline",
    "--policy-file",
    "--control-token",
)


def repeat_command(finding: Finding, command: Sequence[str]) -> str:
    arguments = sys.argv[1:]
    flags = arguments[1 : len(arguments) - len(command)] if arguments[:1] == ["run"] else ["--chaos"]
    kept, skips_value = [], False
    for each in flags:
        is_dropped = each.partition("=")[0] in _NOT_REPEATED
        if not (is_dropped or skips_value or each in _SWITCHES_NOT_REPEATED):
            kept.append(each)
        skips_value = is_dropped and "=" not in each
    own = ["--chaos-only", finding.kind, *(["--chaos-test", finding.test] if finding.test else [])]
    program = ["npx", "trinamo"] if "TRINAMO_LAUNCHED" in os.environ else ["trinamo"]
    return command_line([*program, "run", *kept, *own, "--", *command])
