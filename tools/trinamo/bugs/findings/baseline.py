"""The findings that a team already knows, so that only new ones fail a run.

An entry has no line number, so it survives edits elsewhere in the file. It names the direct caller, because otherwise one
known finding in a shared wrapper would hide the bugs of all its future callers. It has a level, because advice often remains at the
line of a fixed bug, and must not hide that bug's return.

The direct caller may be a wrapper too. So an entry also has its request and all its functions. They count only if a new
function sends another request or drops the response, because most new paths to a known bug add no bug.

A formatter gives many requests the same line, such as `await db.send(`. So an entry may also have a digest of its statement.
It follows that statement. If the function no longer has the statement, as after an edit of an argument, the line decides.

An entry identifies a finding by its kind, file and function, the text of its line, and the calling function. A finding can
have several entries, for its lines and callers. The digest ignores spaces, commas, semicolons, parentheses and quotation
marks. For chaos findings with a line, races, stale reads and lags of one read count as one kind. So do `short_pages` and
`empty_pages`, and `duplicate_records` and `lost_answer`.

If the line is unknown, the entry has only the kind and the table. In a baseline without `"strict_tables": true`, such an
entry also hides findings that have a line, because version 0.14 did not know the lines of some clients.
"""

import hashlib
import json
import re
from collections.abc import Iterable, Iterator
from typing import Any, Final, NamedTuple, Self

import attrs

from trinamo.base.nesting import TooDeep, load_json
from trinamo.bugs.findings.blame import (
    READS,
    StackLines,
    depth_of,
    earlier_depths,
    family_of,
    fork_of,
    own,
    passing_helpers,
    read_and_write,
    request_form,
)
from trinamo.bugs.findings.model import Finding, Location

VERSION: Final = 1

_STRICT_TABLES: Final = "strict_tables"
_INVALID: Final = f"the file is not a baseline of version {VERSION}"
_FORMATTING: Final = re.compile(r"""[\s,;()'"]""")


def statement_digest(statement: str, earlier: str) -> str:
    """Identify a statement, apart from what formatters change. `earlier` is the code above it in its function."""
    bare = _FORMATTING.sub("", statement)
    return _digest(bare, _FORMATTING.sub("", earlier).count(bare))


def _digest(bare: str, occurrence: int) -> str:
    return hashlib.sha256(ascii((bare, occurrence)).encode()).hexdigest()[:12]


class Identity(NamedTuple):
    """What identifies a finding from run to run. For a finding without a line, `path` is the name of its table."""

    path: str
    function: str
    code: str
    occurrence: int
    kind: str
    caller: str
    """The calling function. Empty if a test calls the function itself, and for the handler of an error."""

    @classmethod
    def of(cls, finding: Finding) -> Self:
        return cls.at(_stack_of(finding), finding.id) if finding.lines else cls.of_table(finding)

    @classmethod
    def of_table(cls, finding: Finding) -> Self:
        return cls(finding.table, "", "", 0, finding.id, "")

    @classmethod
    def at(cls, stack: StackLines, kind: str) -> Self:
        line, *callers = stack
        caller = _function_of(callers[0]) if callers and not callers[0].in_test else ""
        code = " ".join(line.code.split())
        return cls(line.path, line.function, code, line.occurrence, kind, caller)

    @property
    def digest(self) -> str:
        """The digest of the line's statement, if the line is all of it."""
        return _digest(_FORMATTING.sub("", self.code), self.occurrence)

    def covers(self, found: Identity) -> bool:
        """Whether this entry stands for an identity whose paths begin at the project."""
        # A new test of a function with a known bug adds no new bug.
        has_caller = not found.caller or _is_same_path(self.caller, found.caller)
        is_same_line = self._replace(path=found.path, caller=found.caller) == found
        return is_same_line and has_caller and _is_same_path(self.path, found.path)


class KnownFinding(NamedTuple):
    """One known finding in a baseline."""

    identity: Identity
    functions: tuple[str, ...] = ()
    """The functions that led to the request. Empty if the identity alone decides, as in version 0.4."""
    request: str = ""
    statement: str = ""
    """The digest of the statement. Empty if it follows from the line, for Python, and up to version 0.16."""

    @classmethod
    def of(cls, finding: Finding) -> Self:
        identity = Identity.of(finding)
        digest = _stack_of(finding)[0].digest if finding.lines else ""
        statement = "" if digest == identity.digest else digest
        if not identity.caller or finding.kind in READS:  # those are identified above their helpers
            return cls(identity, statement=statement)
        return cls(identity, tuple(map(_function_of, own(finding.lines))), request_form(finding), statement)

    @property
    def digest(self) -> str:
        return self.statement or self.identity.digest

    def covers(self, found: Identity, line: Location) -> bool:
        """Whether this entry stands for an identity at a line."""
        if line.digest == self.digest:
            return self.identity.covers(
                found._replace(code=self.identity.code, occurrence=self.identity.occurrence)
            )
        return self.statement not in line.other_digests and self.identity.covers(found)

    def has_author_of(self, finding: Finding) -> bool:
        """Whether the function that made a finding's mistake is among the recorded ones."""
        if not self.functions:
            return True
        suspects, request = own(finding.lines), request_form(finding)
        if request == self.request or not (request and self.request):
            above_caller = depth_of(finding) + 2
            suspects = suspects[above_caller : passing_helpers(finding) + 1]
        return all(
            any(_is_same_path(recorded, _function_of(line)) for recorded in self.functions)
            for line in suspects
        )

    def tree(self) -> dict[str, Any]:
        wrapped = {"functions": self.functions, "request": self.request} if self.functions else {}
        return self.identity._asdict() | ({"statement": self.statement} if self.statement else {}) | wrapped


class Baseline:
    def __init__(
        self, entries: Iterable[tuple[KnownFinding, bool]] = (), *, has_strict_tables: bool = True
    ) -> None:
        """Each entry comes with whether its finding was confirmed.

        Without `has_strict_tables`, the entries may be those of version 0.14, which knew only the table of some clients' findings.
        """
        self._has_strict_tables = has_strict_tables
        self._is_confirmed: dict[KnownFinding, bool] = {}
        for entry, is_confirmed in entries:
            self._is_confirmed[entry] = is_confirmed or self._is_confirmed.get(entry, False)
        self._by_code: dict[str, list[KnownFinding]] = {}
        self._by_digest: dict[str, list[KnownFinding]] = {}
        for entry in self._is_confirmed:
            self._by_code.setdefault(entry.identity.code, []).append(entry)
            self._by_digest.setdefault(entry.digest, []).append(entry)

    def __contains__(self, finding: Finding) -> bool:
        if self._has_entry_for(finding):
            return True
        if not self._has_strict_tables and self._has_entry_for_table_of(finding):
            return True
        if finding.earlier_catch and self._has_entry_for(attrs.evolve(finding, catch=finding.earlier_catch)):
            return True
        if (
            finding.earlier_lines
            and attrs.evolve(finding, lines=finding.earlier_lines, earlier_lines=()) in self
        ):
            return True
        # Up to version 0.6, the last read decided the place of a race.
        return bool(finding.last_read) and self._has_entry_for(
            attrs.evolve(finding, origin=finding.last_read)
        )

    def _has_entry_for_table_of(self, finding: Finding) -> bool:
        is_confirmed = self._is_confirmed.get(KnownFinding(Identity.of_table(finding)))
        return is_confirmed is not None and (is_confirmed or not finding.confirmed)

    def _has_entry_for(self, finding: Finding) -> bool:
        return any(
            entry.covers(each, line)
            and entry.has_author_of(finding)
            and (self._is_confirmed[entry] or not finding.confirmed)
            for each, line in _identities(finding)
            for entry in (*self._by_code.get(each.code, ()), *self._by_digest.get(line.digest, ()))
        )

    def dump(self) -> str:
        """Return the text of the file. It is sorted, so that it changes only when the findings do."""
        entries = [
            entry.tree() | {"level": "confirmed" if is_confirmed else "advice"}
            for entry, is_confirmed in sorted(self._is_confirmed.items())
        ]
        tree = {"version": VERSION, "findings": entries}
        if any(not (entry.identity.function or entry.identity.code) for entry in self._is_confirmed):
            tree[_STRICT_TABLES] = self._has_strict_tables
        return json.dumps(tree, indent=2) + "\n"

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read the text of a baseline file. Raises `ValueError`."""
        try:
            tree = load_json(text, json.loads)
        except TooDeep:
            raise ValueError(_INVALID) from None
        except json.JSONDecodeError as error:
            raise ValueError(f"line {error.lineno} is not valid JSON") from None
        try:
            if tree["version"] == VERSION:
                return cls(_entries(tree["findings"]), has_strict_tables=_flag(tree, _STRICT_TABLES))
        except KeyError, TypeError:
            pass
        raise ValueError(_INVALID)


def _flag(tree: dict[str, Any], name: str) -> bool:
    value = tree.get(name, False)
    if not isinstance(value, bool):
        raise ValueError(f"{_INVALID}: {name} must be true or false")
    return value


def _entries(findings: Iterable[Any]) -> Iterator[tuple[KnownFinding, bool]]:
    for number, fields in enumerate(findings, 1):
        try:
            yield _entry(fields)
        except KeyError, TypeError:
            raise ValueError(f"{_INVALID}: entry {number} has a missing, unknown or invalid field") from None


def _entry(fields: dict[str, Any]) -> tuple[KnownFinding, bool]:
    """Return an entry, and whether it is confirmed. An entry of version 0.4 has no level, and hides findings of both levels."""
    fields = {"level": "confirmed", **fields}
    is_confirmed = {"confirmed": True, "advice": False}[fields.pop("level")]
    functions, request = fields.pop("functions", []), fields.pop("request", "")
    statement = fields.pop("statement", "")
    identity = Identity(**fields)
    texts = identity.path, identity.code, identity.caller, request, statement, *functions
    if not isinstance(functions, list) or not all(isinstance(each, str) for each in texts):
        raise TypeError
    return KnownFinding(identity, tuple(functions), request, statement), is_confirmed


def _function_of(line: Location) -> str:
    return f"{line.path} {line.function}"


def _stack_of(finding: Finding) -> StackLines:
    """Return the line that identifies a finding, with its callers."""
    # A handler is one bug, whatever calls it and whatever it calls.
    return finding.catch[:1] or finding.lines[depth_of(finding) :]


def _identities(finding: Finding) -> Iterator[tuple[Identity, Location]]:
    """Yield each identity under which a baseline may have the bug of a finding, with its line."""
    yield Identity.of(finding), _stack_of(finding)[0] if finding.lines else Location(finding.table, 0)
    family = family_of(finding.kind)
    kinds = {finding.id, *family}  # chaos may have recorded the bug that the adviser reports
    for depth in {depth_of(finding), *earlier_depths(finding)}:
        if stack := finding.lines[depth:]:
            yield from ((Identity.at(stack, kind), stack[0]) for kind in kinds)
    stacks = read_and_write(finding)
    if family == READS and (fork := fork_of(*stacks)):  # another kind blames the other request
        for stack, depth in zip(stacks, fork, strict=True):
            yield from (
                (Identity.at(stack[each:], kind), stack[each])
                for each in {depth, max(depth - 1, 0)}
                for kind in family
            )


def _is_same_path(recorded: str, found: str) -> bool:
    """A recorded path begins at the repository. In version 0.4 it began at the project, or was absolute."""
    return ("/" + recorded.replace("\\", "/")).endswith("/" + re.sub(r"^(\.\./)+", "", found))
