"""The cells of CSV files.

Cells are strings unless the column has another type: N, B (base64), BOOL (`true`, `false`), NULL (`null`), or a set, list
or map as in DynamoDB JSON (`["a", "b"]`). Reading also accepts what AWS's console writes: sets in braces, `true` for NULL,
`null` in a column of another type, and an apostrophe before a negative number.
"""

import base64
import re
from typing import Any, Final

import orjson

from trinamo.item_files.changes import rejection
from trinamo.item_files.values import AttributeValue, check_item, load_plain
from trinamo.model.values.numbers import NumberError, canonical

_FORMULA: Final = re.compile(r"'*(?:[\t\r]|\s*[=+\-@])")
"""What a spreadsheet would evaluate, behind any number of apostrophes, so that escaping can be undone."""
SIGNED_NUMBER: Final = re.compile(r"'*\s*[+-][0-9.]+(?:[eE][+-]?[0-9]+)?\Z")
"""The formulas that exports up to 0.19.0 did not escape. An export that escapes one shows that by its header."""
_SURELY_VALID: Final = re.compile(r"(?P<N>-?(?:0|[1-9][0-9]{0,18})(?:\.[0-9]{1,19})?)|(?P<BOOL>true|false)")
"""The usual cells. Validating each of them would take three times as long as reading the file."""
_LOOKS: Final = {
    "N": re.compile(r"(?:'?-)?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][+-]?[0-9]{1,2})?\Z"),
    "BOOL": re.compile(r"(?:true|false)\Z", re.IGNORECASE),
    "M": re.compile(r'\{\}\Z|\{\s*"[^"]*"\s*:\s*\{\s*"(?:[SNB]S?|BOOL|NULL|L|M)"\s*:'),
    "L": re.compile(r'\[\]\Z|\[\s*\{\s*"(?:[SNB]S?|BOOL|NULL|L|M)"\s*:'),
    "SS": re.compile(r'\{\s*"[^"]*"\s*[,}]'),
    "NS": re.compile(r"\{\s*-?[0-9.]+\s*[,}]"),
}


def value_of(cell: str, code: str) -> AttributeValue:
    """Return the value in a cell of a type other than S. Raises `ValueError`, perhaps with a cause."""
    cell = cell.strip()
    match code:
        case "B":
            base64.b64decode(cell, validate=True)
            return {"B": cell}
        case _ if cell == "null":
            return {"NULL": True}
        case "N":
            return {"N": _number(cell.removeprefix("'"))}
        case "BOOL" if cell.lower() in ("true", "false"):
            return {"BOOL": cell.lower() == "true"}
        case "NULL" if cell.lower() == "true":
            return {"NULL": True}
        case "SS" | "NS" | "BS" | "L" | "M":
            return {code: _document(cell, code)}
    raise ValueError


def _number(text: str) -> str:
    try:
        canonical(text)
    except NumberError:
        raise ValueError("a number must look like -1234.5, with up to 38 digits") from None
    return text


def _document(cell: str, code: str) -> Any:
    if code not in ("L", "M") and cell.startswith("{") and cell.endswith("}") and cell[1:-1].strip():
        cell = f"[{cell[1:-1]}]"
    held = load_plain(cell)
    if not isinstance(held, dict if code == "M" else list):
        raise ValueError
    if code in ("L", "M"):
        check_item(held if code == "M" else {f"element {at}": each for at, each in enumerate(held, start=1)})
    return held


def likely_type(cell: str) -> str:
    """Return the type of the value that AWS's console would write as this cell, or S if that value is not valid."""
    if usual := _SURELY_VALID.fullmatch(cell):
        return str(usual.lastgroup)
    code = next((code for code, pattern in _LOOKS.items() if pattern.match(cell)), "S")
    try:
        is_valid = code != "S" and rejection({"cell": value_of(cell, code)}) is None
    except ValueError:
        return "S"
    return code if is_valid else "S"


def cell_of(value: AttributeValue) -> str:
    """Return the cell that holds a value."""
    [(code, held)] = value.items()
    match code:
        case "S" | "N" | "B":
            return str(held)
        case "NULL":
            return "null"
    return orjson.dumps(held).decode()


def escape_formula(cell: str) -> str:
    """Return a cell that a spreadsheet takes for text."""
    return f"'{cell}" if _FORMULA.match(cell) else cell


def unescape_formula(cell: str) -> str:
    """Undo `escape_formula`."""
    return cell[1:] if cell.startswith("'") and _FORMULA.match(cell) else cell
