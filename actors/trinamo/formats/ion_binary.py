"""Prepares binary Ion for the library: checks the limits and all lengths, and turns the outermost lists into their elements.

The library can loop forever on a damaged file, so it only gets complete values whose parts fit their containers.

A value begins with a byte whose halves are its type and its length. The length 14 means that a VarUInt follows with the
length, and 15 means null. In a struct, a VarUInt with the symbol of the name precedes each value.
"""

from collections.abc import Iterator
from typing import Final

from trinamo.formats.ion_limits import BadIon, Expansion, check_number

BINARY_ION: Final = b"\xe0\x01\x00\xea"
_BOOL, _SYMBOL, _STRING, _LIST, _SEXP, _STRUCT, _ANNOTATED, _RESERVED = 1, 7, 8, 11, 12, 13, 14, 15
_NUMBERS: Final = range(2, 8)  # integers, floats, decimals, timestamps and the numbers of symbols
_LONG, _NULL = 14, 15
_VAR_UINT_MAX: Final = 9
_DAMAGED: Final = "this is not valid DynamoDB Ion: a value is damaged or cut off"


def checked_binary(pieces: Iterator[bytes], size_max: int) -> Iterator[bytes]:
    """Yield the values of the top level, and the elements of those that are lists. Raises `BadIon`."""
    waiting, expansion, left_in_list = bytearray(), Expansion(), 0

    def fill(size: int) -> bool:
        while len(waiting) < size and (piece := next(pieces, b"")):
            waiting.extend(piece)
        return bool(waiting)

    while fill(1 + _VAR_UINT_MAX):
        if not left_in_list and waiting.startswith(BINARY_ION):
            expansion.forget_symbols()
            kind, start, end = 0, len(BINARY_ION), len(BINARY_ION)
        else:
            kind, start, end = _header(waiting, 0)
        if kind == _LIST and not left_in_list:
            left_in_list = end - start
            del waiting[:start]
            yield b"\x00"  # padding, so that empty lists count toward the size of the next record
            continue
        if end > size_max:
            raise BadIon(f"more than {size_max >> 20} MB in one Ion value")
        fill(end)
        if len(waiting) < end or 0 < left_in_list < end:
            raise BadIon(_DAMAGED)
        value = bytes(waiting[:end])
        del waiting[:end]
        left_in_list = max(left_in_list - end, 0)
        expansion.begin_record()
        if value != BINARY_ION:
            _check(value, 0, end, 0, expansion, in_table=kind == _ANNOTATED)
        yield value
    if left_in_list:
        raise BadIon(_DAMAGED)


def _check(content: bytes, at: int, limit: int, depth: int, expansion: Expansion, *, in_table: bool) -> int:
    """Check the value at a position, which must end by `limit`. Return its end."""
    kind, at, end = _header(content, at)
    if end > limit:
        raise BadIon(_DAMAGED)
    expansion.add_value(depth)
    if kind in _NUMBERS:
        check_number(end - at)
        expansion.add_references(kind == _SYMBOL)
    elif kind == _STRING and in_table:
        expansion.add_symbol(end - at)
    elif kind == _ANNOTATED:
        size, at = _var_uint(content, at)
        expansion.add_references(size)
        at += size
        if not size or at >= end or content[at - 1] < 0x80:
            raise BadIon(_DAMAGED)
        if _check(content, at, end, depth + 1, expansion, in_table=in_table) != end:
            raise BadIon(_DAMAGED)
    elif kind in (_LIST, _SEXP, _STRUCT):
        while at < end:
            if kind == _STRUCT:
                _, at = _var_uint(content, at)
                expansion.add_references(1)
            at = _check(content, at, end, depth + 1, expansion, in_table=in_table)
    return end


def _header(content: bytes | bytearray, at: int) -> tuple[int, int, int]:
    """Return the type of the value at a position, and the start and end of its content."""
    if at >= len(content) or content[at] >> 4 == _RESERVED:
        raise BadIon(_DAMAGED)
    kind, size = divmod(content[at], 16)
    if kind == _BOOL and size not in (0, 1, _NULL):
        raise BadIon(_DAMAGED)
    at += 1
    if size == _NULL or kind == _BOOL:
        size = 0
    elif size == _LONG or (kind, size) == (_STRUCT, 1):  # the second is a struct with sorted names
        size, at = _var_uint(content, at)
    return kind, at, at + size


def _var_uint(content: bytes | bytearray, at: int) -> tuple[int, int]:
    """Return a number with seven bits in each byte, and its end. The last byte has the highest bit set."""
    number = 0
    for end, byte in enumerate(content[at : at + _VAR_UINT_MAX], at + 1):
        number = number << 7 | byte & 0x7F
        if byte & 0x80:
            return number, end
    raise BadIon(_DAMAGED)
