"""Prepares Ion text for the library: checks the limits, and turns the outermost lists into their elements."""

import re
from collections.abc import Iterator
from typing import Final

from trinamo.formats.ion_limits import BadIon, Expansion, check_number
from trinamo.formats.streams import LINE_SIZE_MAX

_TOKEN: Final = re.compile(
    r"""
      (?P<quoted> "(?>[^"\\]++|\\.)*+" | '''(?>[^'\\]++|\\.|'(?!''))*+''' | '(?!'')(?>[^'\\]++|\\.)*+' )
    | (?P<blob> \{\{(?!\s*+["'])[^}]*+\}\} )
    | (?P<comment> //[^\r\n]*+[\r\n] | /\*.*?\*/ )
    | (?P<cut> ["'] | /[/*] | \{\{(?!\s*+["']) )
    | (?P<open> [\[{] ) | (?P<close> [\]}] ) | (?P<comma> , ) | (?P<annotation> :: ) | (?P<sexp> \( )
    | (?P<number> (?<![\w$])[0-9][\w.+-]*+ )
    """,
    re.VERBOSE | re.DOTALL | re.ASCII,
)
_LIKE_SYMBOL_ID: Final = re.compile(r"""(?:"|''')(\$[0-9]+)(?:"|''')\s*:""")


def checked_text(pieces: Iterator[str], size_max: int = LINE_SIZE_MAX) -> Iterator[str]:
    """Yield the text with blanks for the brackets and commas of its outermost lists. Raises `BadIon`."""
    scanner, waiting, left = _Scanner(), "", 0
    for piece in pieces:
        waiting += piece
        if len(waiting) < 2 * left:  # so that a long token is not scanned often
            continue
        yield from scanner.scan(waiting)
        waiting = waiting[scanner.end :]
        left = len(waiting)
        if left > size_max:
            raise BadIon(f"more than {size_max >> 20} MB in one Ion value")
    waiting += "\n"
    yield from scanner.scan(waiting, is_last=True)
    if scanner.depth or scanner.in_list or scanner.is_cut:
        raise BadIon("this is not valid DynamoDB Ion: the file ends in the middle of a value")
    yield waiting[scanner.end :]


class _Scanner:
    """`end` is the position up to which the last text was passed on. `depth` does not count an outermost list."""

    def __init__(self) -> None:
        self.end = self.depth = 0
        self.in_list = self.is_cut = self._in_table = False
        self._expansion = Expansion()

    def scan(self, text: str, *, is_last: bool = False) -> Iterator[str]:
        """Yield the complete tokens. Before an error, these are the tokens that precede it."""
        parts: list[str] = []
        self.end, open_end = 0, -1 if is_last else len(text.rstrip())
        try:
            for token in _TOKEN.finditer(text):
                kind, (start, end) = token.lastgroup, token.span()
                self.is_cut = kind == "cut"
                if self.is_cut or (end == open_end and kind not in ("close", "comma")):
                    break  # the next piece may continue the token
                parts += text[self.end : start], self._checked(kind, token)
                self.end = end
        except BadIon:
            yield "".join(parts)
            raise
        yield "".join(parts)

    def _checked(self, kind: str | None, token: re.Match[str]) -> str:
        written, expansion = token[0], self._expansion
        if self.depth == 0 and written in ((",", "]") if self.in_list else ("[",)):
            self.in_list = written != "]"
            return " "
        match kind:
            case "open" | "comma" | "annotation":
                self._in_table |= kind == "annotation" and self.depth == 0
                self.depth += kind == "open"
                expansion.add_value(self.depth)
                expansion.add_references(2)  # a name and a value
            case "close":
                self.depth = max(self.depth - 1, 0)
                if self.depth == 0:
                    self._in_table = False
                    expansion.begin_record()
            case "number":
                check_number(len(written))
            case "sexp":
                raise BadIon("it has an S-expression, for which DynamoDB has no type")
            case "comment":
                return " "
            case "quoted" if self._in_table:
                if written.startswith("'''"):  # adjacent long strings make one symbol of any length
                    raise BadIon("a symbol table has a string in triple quotes")
                expansion.add_symbol(len(written))
            case "quoted" if name := _LIKE_SYMBOL_ID.match(token.string, token.start()):
                return (
                    f"'{name[1]}'"  # in other quotes, the library takes the name for the number of a symbol
                )
        return written
