"""Finds numbers such as 1.500, which is fifteen hundred where a comma marks the decimals."""

import re
from collections.abc import Sequence
from typing import Final

_GROUPED: Final = re.compile(r"^ *'?[+-]?[1-9][0-9]{0,2}\.[0-9]{3} *$", re.MULTILINE)
_DECIMAL_POINT: Final = re.compile(rf"(?!{_GROUPED.pattern})^ *'?[+-]?[0-9]*\.[0-9]+ *$", re.MULTILINE)
_DECIMAL_COMMA: Final = re.compile(r"^ *[+-]?[0-9]+(?:\.[0-9]{3})*,[0-9]+ *$", re.MULTILINE)


class Points:
    """What the cells of one file say about the meaning of a point."""

    def __init__(self, delimiter: str) -> None:
        self._has_semicolons = delimiter == ";"  # a spreadsheet writes them where the comma is taken
        self._has_commas = False
        self._grouped: dict[str, tuple[int, str]] = {}
        self._decimal: set[str] = set()

    def observe(self, column: str, cells: Sequence[str], lines: Sequence[int]) -> None:
        """Look at some cells of a column, which are in these lines."""
        if column in self._decimal:
            return
        text = "\n".join(cells)
        if not self._has_commas and "," in text:
            self._has_commas = _DECIMAL_COMMA.search(text) is not None
        if "." not in text:
            return
        if _DECIMAL_POINT.search(text):
            self._decimal.add(column)
        elif column not in self._grouped and _GROUPED.search(text):
            for line, cell in zip(lines, cells, strict=True):
                if _GROUPED.fullmatch(cell):
                    self._grouped.setdefault(column, (line, cell))

    def ambiguous(self) -> dict[str, tuple[int, str]]:
        """Return the columns whose points may mean either, each with the first such line and cell."""
        if not (self._has_commas or (self._has_semicolons and not self._decimal)):
            return {}
        return {column: first for column, first in self._grouped.items() if column not in self._decimal}
