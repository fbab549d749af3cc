"""The types of CSV columns that nothing declares, and the flag `--types`.

A column is text unless its form is unmistakable: lists and maps of DynamoDB JSON, or numbers of which one has the
apostrophe of AWS's console. Digits, `true` and `{1,2}` are often meant as text, so a note only suggests the flag.
A suggestion must work when it is pasted. So a type is suggested only if every cell that the flag reaches has that type.
"""

import re
import sys
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Final

import attrs

from trinamo.base.shell import command_line
from trinamo.base.text import printable
from trinamo.item_files.changes import listed
from trinamo.item_files.csv_cells import likely_type

BY_CELL: Final = "*"
"""In place of the type of a column that mixes lists and maps."""
_DOCUMENTS: Final = frozenset(("L", "M", BY_CELL))
_ESCAPE: Final = re.compile(r"\\(?:x[0-9a-f]{2}|u[0-9a-f]{4}|U00(?:0[0-9a-f]|10)[0-9a-f]{4}|[nrt])")
_SPECIAL: Final = re.compile(r"[,\\]|\A[ ~-]| \Z")
"""What `--types` or the parser of flags would interpret. An outer space would keep other headers from being trimmed."""
_SPECIAL_ON_WINDOWS: Final = re.compile(r'[%!$`"“”„]')  # cmd.exe or PowerShell interprets them within quotes


def escaped(column: str) -> str:
    """Return the name of a column in `--types`."""

    def escape(found: re.Match[str]) -> str:
        return f"\\u{ord(found[0]):04x}"

    name = _SPECIAL.sub(escape, column)
    return printable(_SPECIAL_ON_WINDOWS.sub(escape, name) if sys.platform == "win32" else name)


def unescaped(name: str) -> str:
    return _ESCAPE.sub(lambda found: found[0].encode().decode("unicode_escape"), name)


def types_flag(types: Mapping[str, str]) -> str:
    """Return the flag for these types of columns, quoted for the shell."""
    return command_line(["--types", ",".join(f"{escaped(name)}={code}" for name, code in types.items())])


def types_keyword(types: Mapping[str, str]) -> str:
    """Return the same for tests."""
    setting = ",".join(f"{escaped(name)}={code}" for name, code in types.items())
    return f"types={dict(types)!r}, or {setting} in dynamodb_types"


@attrs.define
class ColumnTypes:
    """The types that fit the columns of one file."""

    file: str
    declared: list[tuple[str, str | None]]
    """Each column, with the type that a key, the header or `--types` gives it, or that is certain."""
    unconfirmed: set[str] = attrs.field(factory=set, init=False)
    """The columns that have a value, and whose type neither `--types` nor TTL gives."""
    _likely: dict[str, str] = attrs.field(factory=dict, init=False)
    marked: set[str] = attrs.field(factory=set, init=False)
    """The columns with a cell that only the console writes. Any JSON text may be `[]`."""

    def observe(self, column: str, cells: Sequence[str]) -> None:
        """Look at some cells of a column without a declared type."""
        likely = self._likely.get(column)
        if likely == "S":
            return
        for cell in set(cells).difference(("", "null")):
            if (code := likely_type(cell)) != likely:
                likely = code if likely is None else BY_CELL if {likely, code} <= _DOCUMENTS else "S"
                self._likely[column] = likely
                if likely == "S":
                    return
            if cell[0] == "'" or (code in _DOCUMENTS and cell not in ("[]", "{}")):
                self.marked.add(column)

    def settle(self, key: Collection[str], doubtful: Collection[str]) -> None:
        """Declare the types that are certain, after the last cell. A key or a doubtful number gets no suggestion."""
        for at, (column, _) in enumerate(self.declared):
            code = self._likely.get(column)
            if column in self.marked and (code == "N" or (code in _DOCUMENTS and column not in key)):
                self.declared[at] = column, self._likely.pop(column)
            elif code is not None and (column in key or column in doubtful or code == BY_CELL):
                self._likely[column] = "S"

    def allows(self, column: str, code: str) -> bool:
        """Whether the type fits all values of the column, of which there may be none."""
        codes = {each for name, each in self.declared if name == column} | {self._likely.get(column)}
        return codes <= {code, None}

    def notes(
        self,
        name_for: Callable[[str, str], str | None],
        spell: Callable[[Mapping[str, str]], str] = types_flag,
        settled: Collection[str] = (),
    ) -> Iterator[str]:
        """Yield the advice. `name_for` returns how `--types` can give a column a type without harm to other files."""
        types, disputed = {}, []
        for column, code in self._likely.items():
            if code == "S" or column in settled:
                continue
            name = name_for(column, code)
            if name is None:
                disputed.append(column)
            else:
                types[name] = code
        subject = f"{self.file}: columns that look like other types were imported as strings"
        if types:
            yield f"{subject}; to change that, add {spell(types)}"
        if disputed:
            yield f"{subject}; other files differ in {listed(disputed)}, so give this file alone to `trinamo import`"
