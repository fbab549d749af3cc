"""The findings that a team already knows, so that only new ones fail a run.

An entry has no line number, so it survives edits elsewhere in the file. It names the direct caller, because otherwise one
known finding in a shared wrapper would hide the bugs of all its future callers.
"""

import json
from collections.abc import Iterable
from typing import Final, NamedTuple, Self

from trinamo.findings.model import Finding

VERSION: Final = 1


class Identity(NamedTuple):
    """For a finding without a line, `path` is the name of its table."""

    path: str
    function: str
    code: str
    occurrence: int
    kind: str
    caller: str
    """Empty if a test calls the function itself."""

    @classmethod
    def of(cls, finding: Finding) -> Self:
        if not finding.lines:
            return cls(finding.table, "", "", 0, finding.id, "")
        line, *callers = finding.lines
        caller = f"{callers[0].path} {callers[0].function}" if callers and not callers[0].in_test else ""
        code = " ".join(line.code.split())
        return cls(line.path, line.function, code, line.occurrence, finding.id, caller)


class Baseline:
    def __init__(self, entries: Iterable[Identity] = ()) -> None:
        self._entries = frozenset(entries)
        # A new test of a function with a known bug adds no new bug.
        self._known = self._entries | {each._replace(caller="") for each in self._entries}

    def __contains__(self, finding: Finding) -> bool:
        return Identity.of(finding) in self._known

    def dump(self) -> str:
        """Return the text of the file. It is sorted, so that it changes only when the findings do."""
        entries = [each._asdict() for each in sorted(self._entries)]
        return json.dumps({"version": VERSION, "findings": entries}, indent=2) + "\n"

    @classmethod
    def parse(cls, text: str) -> Self:
        """Raises `ValueError`."""
        try:
            tree = json.loads(text)
        except json.JSONDecodeError as error:
            raise ValueError(f"line {error.lineno} is not valid JSON") from None
        try:
            if tree["version"] == VERSION:
                return cls(Identity(**each) for each in tree["findings"])
        except (KeyError, TypeError):
            pass
        raise ValueError(f"the file is not a baseline of version {VERSION}")
