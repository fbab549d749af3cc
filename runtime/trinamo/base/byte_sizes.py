"""Sizes in bytes as people write them. All units are powers of 1,024, as in DynamoDB's own limits."""

import re
from typing import Final

_UNITS: Final = ("B", "KiB", "MiB", "GiB", "TiB")
_PREFIXES: Final = "kmgt"
_SIZE: Final = re.compile(rf"([0-9]{{1,30}})(?:\.([0-9]{{1,30}}))? ?(?:([{_PREFIXES}])i?)?b?")


def parse_size(text: str) -> int:
    """Return the bytes of `4096`, `256MiB`, `1.5 GB` or `64k`, rounded down. Raises `ValueError`."""
    found = _SIZE.fullmatch(text.strip().lower())
    if found is None or (found[2] and not found[3]):
        raise ValueError(f"{text!r} is not a size, such as 4096, 64KiB, 256MiB or 1.5GiB")
    whole, decimals, prefix = found.groups("")
    shift = 10 * (_PREFIXES.index(prefix) + 1) if prefix else 0
    return (int(whole + decimals) << shift) // int(10 ** len(decimals))


def size_text(size: int) -> str:
    """Return a size with at most one decimal, in a form that `parse_size` reads: `512B`, `1.5KiB`, `256MiB`."""
    power = 0
    while power < len(_UNITS) - 1 and round(size / 1024**power, 1) >= 1024:
        power += 1
    return f"{size / 1024**power:.1f}".removesuffix(".0") + _UNITS[power]
