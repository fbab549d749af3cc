"""Names with parts that only a deployment knows, such as a parameter without a default. A stand-in takes the place of each part."""

import re
import zlib
from typing import Final

STAND_IN: Final = re.compile(r"unknown[0-9a-f]{8}")


def stand_in(cause: object) -> str:
    """Equal causes get the same text, so a policy and a table that use one parameter still match."""
    return f"unknown{zlib.crc32(ascii(cause).encode()):08x}"


def is_unknown(value: object) -> bool:
    return isinstance(value, str) and STAND_IN.fullmatch(value) is not None


def has_unknown(value: object) -> bool:
    if isinstance(value, list):
        return any(map(has_unknown, value))
    return isinstance(value, str) and STAND_IN.search(value) is not None


def may_match(pattern: str, name: str) -> bool:
    """Whether an IAM pattern matches a name for some values of their stand-ins. A stand-in never has a slash."""
    one, other = (STAND_IN.sub("\0", each) for each in (pattern, name))
    seen, waiting = set(), [(0, 0)]
    while waiting:
        i, j = position = waiting.pop()
        if position in seen:
            continue
        seen.add(position)
        left, right = one[i : i + 1], other[j : j + 1]
        repeats_left, repeats_right = left in ("*", "\0"), right == "\0"
        if repeats_left:
            waiting.append((i + 1, j))
        if repeats_right:
            waiting.append((i, j + 1))
        fills_stand_in = "\0" in (left, right) and "/" not in (left, right)
        if left and right and (left in ("*", "?", right) or fills_stand_in):
            waiting.append((i + (not repeats_left), j + (not repeats_right)))
    return (len(one), len(other)) in seen
