"""Finds numbers such as 1.500, which is fifteen hundred where a comma marks the decimals."""

import re
from collections.abc import Sequence
from typing import Final

GROUPED: Final = re.compile(r"^ *'?[+-]?[1-9][0-9]{0,2}\.[0-9]{3} *$", re.MULTILINE)
_DECIMAL_POINT: Final = re.compile(rf"(?!{GROUPED.pattern})^ *'?[+-]?[0-9]*\.[0-9]+ *$", re.MULTILINE)
_DECIMAL_COMMA: Final = re.compile(r"^ *[+-]?[0-9]+(?:\.[0-9]{3})*,[0-9]+ *$", re.MULTILINE)


class Points:
    """What the cells of one file say about the meaning of a point."""

    def __init__(self, delimiter: str) -> None:
        self._has_semicolons = delimiter == ";"  # a spreadsheet writes them where the comma is taken
        self._has_commas = False
        self._grouped: set[str] = set()
        self._decimal: set[str] = set()

    def observe(self, column: str, cells: Sequence[str]) -> None:
        text = "\n".join(cells)
        self._has_commas |= _DECIMAL_COMMA.search(text) is not None
        if _DECIMAL_POINT.search(text):
            self._decimal.add(column)
        elif GROUPED.search(text):
            self._grouped.add(column)

    def ambiguous(self) -> set[str]:
        """Return the columns whose points may mean either."""
        is_in_doubt = self._has_commas or (self._has_semicolons and not self._decimal)
        return self._grouped - self._decimal if is_in_doubt else set()
