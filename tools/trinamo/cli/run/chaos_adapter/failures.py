"""Says why a hidden execution has failed, by comparing it with the ordinary one."""

import re
from collections.abc import Collection, Iterator
from typing import Final

from trinamo.base.text import printable
from trinamo.bugs.findings.text import LISTED_MAX, counted
from trinamo.cli.run.execution import Execution
from trinamo.cli.run.summary import OUTPUT_HEADING, OUTPUT_MARK

EXPLAINED_MAX: Final = 3  # executions; later ones mostly fail for the same reason
OUTPUT_LINES_MAX: Final = 20
LINE_SIZE_MAX: Final = 300

_STYLES: Final = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]")


class Failures:
    """Collects lines for the summary."""

    def __init__(self, first: Execution) -> None:
        self.count = 0
        self._first = first
        self._lines: list[str] = []

    def lines(self) -> Iterator[str]:
        yield from self._lines
        if self.count > EXPLAINED_MAX:
            yield f"  {counted(self.count - EXPLAINED_MAX, 'more execution')} failed or timed out"

    def compare(
        self, number: int, execution: Execution, failed: Collection[str], *, is_harmless: bool = False
    ) -> None:
        """Add an execution if it has not ended like the ordinary one. `failed` are the tests that have failed only in it.

        A new exit status `is_harmless` if the caller knows its cause, and chaos has lost nothing by it.
        """
        has_new_status = execution.status not in (0, self._first.status)
        if execution.timed_out or failed or (has_new_status and not is_harmless):
            self.add(number, execution, failed)

    def add(self, number: int, execution: Execution, failed: Collection[str] = (), remark: str = "") -> None:
        """Explain the failure of the hidden execution `number`."""
        self.count += 1
        if self.count > EXPLAINED_MAX:
            return
        ending = f"exited with status {execution.status}"
        if execution.timed_out:
            ending = f"timed out after {execution.seconds:,.0f} s (--chaos-timeout)"
        self._lines.append(f"  chaos execution {number} {ending}{remark}")
        if failed:
            self._lines.append(f"    {counted(len(failed), 'test')} failed only there:")
            self._lines += (f"      {name}" for name in sorted(failed)[:LISTED_MAX])
        # If some tests have failed and others have passed, their names are enough. Otherwise show the output.
        has_survivor = any(report["outcome"] == "passed" for report in execution.reports)
        if execution.timed_out or not (failed and has_survivor):
            self._lines += _end_of(execution.output)


def with_outcome(execution: Execution, outcome: str) -> set[str]:
    return {each["test"] for each in execution.reports if each["test"] and each["outcome"] == outcome}


def have_passed(execution: Execution, tests: Collection[str]) -> bool:
    """Whether all chosen tests have passed, so that a failing status has cost chaos nothing.

    Such a status comes from the tests that were left out, as when a cleanup hook misses their tables.
    """
    return bool(tests) and with_outcome(execution, "passed").issuperset(tests)


def plain_lines(output: str) -> list[str]:
    """Return the lines that are not blank, without colors."""
    return [line.rstrip() for line in _STYLES.sub("", output).splitlines() if line.strip()]


def _end_of(output: str) -> Iterator[str]:
    lines = plain_lines(output)[-OUTPUT_LINES_MAX:]
    yield OUTPUT_HEADING if lines else "    it printed nothing"
    yield from (OUTPUT_MARK + printable(line.expandtabs(4)[:LINE_SIZE_MAX]) for line in lines)
